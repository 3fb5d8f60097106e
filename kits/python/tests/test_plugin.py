"""The installed plugin, in sessions of their own."""

EMPTY_EACH_TIME = """
import os, pathlib, pytest

@pytest.mark.parametrize("round", range(8))
def test_empty(hbase, cellar, round):
    assert hbase.tables() == []
    hbase.create_table("t", {"d": {}})
    pathlib.Path(os.environ["PYTEST_XDIST_WORKER"] + ".address").write_text(cellar.rpc)
"""

FROM_A_FIXTURE = """
import pytest

@pytest.fixture(scope="module")
def cellar_fixture(cellar_server):
    cellar_server.reset()
    connection = cellar_server.connect()
    connection.create_table("t", {"d": {}})
    connection.table("t").put(b"kept", {b"d:a": b"1"})
    connection.close()
    cellar_server.keep_fixture("start")
    return "start"

@pytest.mark.parametrize("round", range(3))
def test_from_fixture(hbase, cellar, round):
    assert [key for key, _ in hbase.table("t").scan()] == [b"kept"]
    hbase.table("t").put(b"added", {b"d:a": b"1"})
    if round == 1:
        cellar.reset()
"""


def test_each_xdist_worker_has_its_own_server(pytester):
    pytester.makepyfile(EMPTY_EACH_TIME)
    pytester.runpytest_subprocess("-n", "2").assert_outcomes(passed=8)
    assert len({file.read_text() for file in pytester.path.glob("*.address")}) == 2


def test_a_module_starts_from_its_fixture_and_others_empty(pytester):
    pytester.makepyfile(test_a=FROM_A_FIXTURE, test_b="def test(hbase): assert not hbase.tables()")
    pytester.runpytest_subprocess("-W", "error::ResourceWarning").assert_outcomes(passed=4)


def test_only_hbase_needs_happybase(pytester):
    pytester.makeconftest("import sys; sys.modules['happybase'] = None")
    pytester.makepyfile("def test_a(cellar): assert cellar.thrift\ndef test_b(hbase): pass")
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(["E *pip install happybase*"])


def test_a_failed_start_shows_the_output_and_spares_other_tests(pytester):
    pytester.makeini("[pytest]\ncellar_args = --no-such-flag")
    pytester.makepyfile("def test_a(cellar): pass\ndef test_b(): pass")
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(["E *unknown option '--no-such-flag'*"])
