"""A server for tests: its addresses, resets and fixtures."""

from __future__ import annotations

from contextlib import closing
from datetime import timedelta
from http.client import HTTPConnection, HTTPException
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode, urlsplit

from cellardb.process import CellarError, ServerProcess

if TYPE_CHECKING:
    import happybase

# The server's own reset to nothing would also remove the fixtures that later tests need.
_EMPTY = "cellar-empty"
_REQUEST_SECONDS_MAX = 120


class Server:
    """An empty HBase in memory, on a free port. Close it, or use it in a `with` statement."""

    def __init__(self, *arguments: str) -> None:
        """Starts `cellar serve` with these further options. Raises CellarError with its output."""
        self._process = ServerProcess.start(arguments)
        self._is_down = False
        try:
            self.keep_fixture(_EMPTY)
        except BaseException:
            self.close()
            raise

    @property
    def rpc(self) -> str:
        """`host:port` of HBase's RPC."""
        return self.address("rpc")

    @property
    def zookeeper(self) -> str:
        """`host:port` of ZooKeeper."""
        return self.address("zookeeper")

    @property
    def thrift(self) -> str:
        """`host:port` of Thrift 1."""
        return self.address("thrift")

    @property
    def http(self) -> str:
        """The URL of the HTTP API and the console."""
        return self.address("http")

    def address(self, listener: str) -> str:
        """Returns the address of a listener, such as "rest". Raises CellarError if it is off."""
        address = self._process.ready.get(listener)
        if not isinstance(address, str):
            raise CellarError(
                f"Cellar has no listener {listener}; start it with --{listener}-port 0"
            )
        return address

    def connect(self, **options: Any) -> happybase.Connection:
        """Returns a new happybase connection with these options. The caller closes it."""
        try:
            import happybase
        except ImportError as error:
            raise CellarError(
                f"cannot connect to Cellar: {error}; run `pip install happybase`"
            ) from error
        host, port = self.thrift.rsplit(":", 1)
        return happybase.Connection(host, int(port), **options)

    def advance_clock(self, step: timedelta | float) -> None:
        """Moves the server's clock forward until the next reset. A number is in seconds.

        Cells expire and get their timestamps by that clock, which keeps running. Raises CellarError
        if the step is negative, or the clock would be over 100 years ahead.
        """
        seconds = step.total_seconds() if isinstance(step, timedelta) else step
        self._process.command(f"advance-clock {round(seconds * 1000)}")

    def keep_fixture(self, name: str) -> None:
        """Names the current content and clock for `reset`. A name may be used again."""
        self._post("fixture", name)

    def reset(self, fixture: str | None = None) -> None:
        """Ends an outage, and returns the store to a fixture or empties it.

        Raises CellarError for an unknown name.
        """
        if self._is_down:
            self.start()
        self._post("reset", _EMPTY if fixture is None else fixture)

    def stop(self) -> None:
        """Closes the ports after the running requests have finished. Rows and fixtures are kept."""
        self._is_down = True
        self._process.command("stop")

    def kill(self) -> None:
        """As `stop`, but running requests get no response. They may still take effect."""
        self._is_down = True
        self._process.command("kill")

    def start(self) -> None:
        """Serves again on the same ports, if stopped. Raises CellarError if one is taken."""
        self._process.command("start")
        self._is_down = False

    def output(self) -> str:
        """Returns the last lines that the server has logged."""
        return self._process.output()

    def close(self) -> None:
        """Stops the server, which discards the store. A second call does nothing."""
        self._process.stop()

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _post(self, call: str, fixture: str) -> None:
        path = f"/api/admin/{call}?{urlencode({'fixture': fixture})}"
        # Another server may have the port by now, and a reset would destroy its content.
        if self._process.is_stopped:
            raise CellarError(f"cannot POST {path}: this server has been closed; start a new one")
        if self._is_down:
            raise CellarError(f"cannot POST {path}: this server is stopped; call start()")
        # Not urllib, which would send the request to the proxy that the environment names.
        connection = HTTPConnection(urlsplit(self.http).netloc, timeout=_REQUEST_SECONDS_MAX)
        try:
            with closing(connection):
                connection.request("POST", path)
                response = connection.getresponse()
                body = response.read().decode(errors="replace")
        except (OSError, HTTPException) as error:
            raise CellarError(
                f"Cellar did not answer POST {path}: {error}; its output:\n{self.output()}"
            ) from error
        if response.status != 200:
            raise CellarError(f"Cellar refused POST {path}: {response.status} {body}")
