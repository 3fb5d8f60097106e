"""A process of `cellar serve`."""

from __future__ import annotations

import json
import logging
import os
import queue
import re
import subprocess
import threading
from collections import deque
from collections.abc import Sequence
from typing import Any

from cellardb.command import SOURCES, commands

_SERVE = ("serve", "--json", "--stop-with-input", "--input-commands", "--port", "0")
_START_SECONDS_MAX = 120
_STOP_SECONDS_MAX = 10
_OUTPUT_LINES_MAX = 200
# Starts the line with which Cellar refuses to start. Any other command would refuse too.
_OWN_ERROR = '\n{"error":'
# These describe the developer's own store, which tests must not open or reset.
_HIDDEN_VARIABLES = ("CELLAR_DATA", "CELLAR_CONFIG")
# A log line of level warn or above. Slow requests are left out: a test machine has many.
_WARNING = re.compile(r'\{"level":[456]0,(?!.*"msg":"slow request")')
_LOG = logging.getLogger("cellardb")


class CellarError(RuntimeError):
    """The server did not start, refused a request, or did not answer."""


class ServerProcess:
    """A server that stops when its standard input ends, and so ends with tests that are killed."""

    ready: dict[str, Any]
    """The server's ready line, which has its addresses."""

    is_stopped: bool
    """Whether `stop` was called."""

    @classmethod
    def start(cls, arguments: Sequence[str]) -> ServerProcess:
        """Starts the first command that runs here. The CellarError has each attempt's output."""
        failures = []
        for command in commands():
            try:
                return cls([*command, *_SERVE, *arguments])
            except (OSError, CellarError) as error:
                if _OWN_ERROR in str(error):
                    raise CellarError(f"cannot start Cellar: {error}") from None
                failures.append(str(error))
        raise CellarError("\n".join(["cannot start Cellar:", *failures, SOURCES]))

    def __init__(self, command: list[str]) -> None:
        self.ready = {}
        self.is_stopped = False
        self._output: deque[str] = deque(maxlen=_OUTPUT_LINES_MAX)
        self._ready_or_ended = threading.Event()
        self._errors: queue.SimpleQueue[str | None] = queue.SimpleQueue()
        # Above one only after a caller was interrupted, or gave up, before its outcome arrived.
        self._outcomes_due = 0
        self._command_lock = threading.Lock()
        variables = {**os.environ, "CELLAR_KIT": "python"}
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            # A buffer's lock could be held in a forked child for ever.
            bufsize=0,
            env={k: v for k, v in variables.items() if k not in _HIDDEN_VARIABLES},
            # Ctrl-C is for the tests: their teardown, or a debugger, still needs the server.
            start_new_session=True,
        )
        if hasattr(os, "register_at_fork"):
            # A forked child's copy of the pipe would keep the server alive.
            os.register_at_fork(after_in_child=self._close_input)
        threading.Thread(target=self._read_output, name="cellar-output", daemon=True).start()
        is_in_time = False
        try:
            is_in_time = self._ready_or_ended.wait(_START_SECONDS_MAX)
        finally:
            if not self.ready:
                self.stop()
        if not self.ready:
            outcome = (
                f"ended with status {self._process.returncode}"
                if is_in_time
                else f"was not ready after {_START_SECONDS_MAX} s"
            )
            raise CellarError(f"{' '.join(command)} {outcome}:\n{self.output()}")

    def output(self) -> str:
        """Returns the last lines that the server has printed."""
        return "".join(self._output.copy())

    def command(self, command: str) -> None:
        """Sends one of the server's input commands and waits for it. Raises CellarError."""
        assert self._process.stdin is not None
        with self._command_lock:
            try:
                self._process.stdin.write(f"{command}\n".encode())
                self._outcomes_due += 1
                while self._outcomes_due > 0:
                    error = self._errors.get(timeout=_START_SECONDS_MAX)
                    self._outcomes_due -= 1
            except ValueError:
                error = "this server has been closed"
            except OSError:
                error = "it has ended"
            except queue.Empty:
                error = f"no response after {_START_SECONDS_MAX} s"
        if error is not None:
            raise CellarError(
                f"Cellar's command '{command}' failed: {error}; its output:\n{self.output()}"
            )

    def stop(self) -> None:
        """Stops the server and waits until its ports are free. Kills one that does not stop."""
        self.is_stopped = True
        self._close_input()
        try:
            self._process.wait(_STOP_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _close_input(self) -> None:
        assert self._process.stdin is not None
        self._process.stdin.close()

    def _read_output(self) -> None:
        """Reads to the end, because a full pipe would block the server."""
        assert self._process.stdout is not None
        try:
            with self._process.stdout as lines:
                for line in lines:
                    if not self.ready and line.startswith(b'{"ready":true'):
                        self.ready = json.loads(line)
                        self._ready_or_ended.set()
                    elif line.startswith(b'{"command":'):
                        self._errors.put(json.loads(line)["error"])
                    else:
                        self._record(line.decode(errors="replace"))
        finally:
            self._errors.put("it has ended")
            self._ready_or_ended.set()

    def _record(self, line: str) -> None:
        self._output.append(line)
        if _WARNING.match(line):
            _LOG.warning("%s", line.rstrip())
