"""Moves of the server's clock."""

import time
from datetime import timedelta

import pytest

from cellardb import CellarError

DAY_SECONDS = 86_400


def days_ahead(table):
    table.put(b"new", {b"d:q": b"v"})
    _, timestamp = table.row(b"new", include_timestamp=True)[b"d:q"]
    return round((timestamp / 1000 - time.time()) / DAY_SECONDS)


def test_a_reset_undoes_a_move_for_an_open_connection(cellar, hbase):
    hbase.create_table("t", {"d": {"time_to_live": 3600}})
    table = hbase.table("t")
    table.put(b"old", {b"d:q": b"v"})
    cellar.keep_fixture("one row")
    for step in (timedelta(days=30), 30 * DAY_SECONDS):
        cellar.advance_clock(step)
        assert table.row(b"old") == {}
        assert days_ahead(table) == 30
        cellar.reset("one row")
        assert [key for key, _ in table.scan()] == [b"old"]
        assert days_ahead(table) == 0


def test_the_clock_does_not_go_back(cellar):
    with pytest.raises(CellarError, match="only forward"):
        cellar.advance_clock(-1)
