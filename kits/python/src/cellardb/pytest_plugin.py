"""Fixtures for pytest. Each pytest-xdist worker is a session, so each has its own server."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from cellardb.server import Server

if TYPE_CHECKING:
    import happybase


def pytest_addoption(parser: pytest.Parser) -> None:
    """Registers the setting `cellar_args`."""
    parser.addini("cellar_args", "further options of `cellar serve`", type="args")


@pytest.fixture(scope="session")
def cellar_server(pytestconfig: pytest.Config) -> Iterator[Server]:
    """The session's server, without a reset. It starts when a test first needs it."""
    with Server(*pytestconfig.getini("cellar_args")) as server:
        yield server


@pytest.fixture(scope="session")
def cellar_fixture() -> str | None:
    """The name of the content that each test starts with; None is an empty store. Override it."""
    return None


@pytest.fixture
def cellar(cellar_server: Server, cellar_fixture: str | None) -> Server:
    """The server and its addresses, reset for this test."""
    cellar_server.reset(cellar_fixture)
    return cellar_server


@pytest.fixture
def hbase(cellar: Server) -> Iterator[happybase.Connection]:
    """A happybase connection to the server, which is reset for this test."""
    connection = cellar.connect()
    yield connection
    connection.close()
