def test_reads_what_it_wrote(hbase):
    hbase.create_table("people", {"info": {}})
    people = hbase.table("people")
    people.put(b"alice", {b"info:name": b"Alice"})
    assert people.row(b"alice") == {b"info:name": b"Alice"}


def test_starts_without_tables(hbase):
    assert hbase.tables() == []
