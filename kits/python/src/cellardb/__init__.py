"""An HBase for tests. With pytest, use the fixtures `cellar` and `hbase`; else start a `Server`."""

from cellardb.process import CellarError
from cellardb.server import Server

__all__ = ["CellarError", "Server"]
