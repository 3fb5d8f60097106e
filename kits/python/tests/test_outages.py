"""Stops and starts of a server that keeps its rows."""

import socket
from contextlib import closing

import pytest
from thriftpy2.transport import TTransportException

from cellardb import CellarError, Server


@pytest.mark.parametrize("take_down", [Server.stop, Server.kill])
def test_an_outage_keeps_rows_and_fixtures(cellar, hbase, take_down):
    hbase.create_table("t", {"d": {}})
    cellar.keep_fixture("no rows")
    hbase.table("t").put(b"r", {b"d:q": b"v"})
    take_down(cellar)
    take_down(cellar)
    with pytest.raises((TTransportException, ConnectionError)):
        hbase.tables()
    with pytest.raises(TTransportException):
        cellar.connect()
    with pytest.raises(CellarError, match="is stopped"):
        cellar.keep_fixture("other")
    cellar.start()
    cellar.start()
    with closing(cellar.connect()) as db:
        assert db.table("t").row(b"r") == {b"d:q": b"v"}
    take_down(cellar)
    cellar.reset("no rows")
    with closing(cellar.connect()) as db:
        assert db.table("t").row(b"r") == {}


def test_a_start_on_a_taken_port_can_be_repeated():
    with Server() as server:
        server.stop()
        port = int(server.rpc.rsplit(":", 1)[1])
        with socket.create_server(("127.0.0.1", port)), pytest.raises(CellarError, match="in use"):
            server.start()
        server.start()
        server.keep_fixture("served again")
    with pytest.raises(CellarError, match="has been closed"):
        server.start()
