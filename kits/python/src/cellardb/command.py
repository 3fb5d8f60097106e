"""The `cellar` command, and where the program behind it comes from."""

from __future__ import annotations

import os
import platform
import signal
import subprocess
import sys
from pathlib import Path

_CARRIED = Path(__file__).parent / "_server"
_NODE_PROCESSORS = {"x86_64": "x64", "amd64": "x64", "aarch64": "arm64"}

SOURCES = (
    "The server is the program that CELLAR_BIN names, else this package's executable, "
    "else its script under Node 26 or newer."
)


def commands() -> list[list[str]]:
    """Returns the ways to run the program, in the order to try them.

    The script follows the executable, which may not run with this machine's C library. A program
    that the user names has no fallback.
    """
    named = os.environ.get("CELLAR_BIN")
    if named:
        return [["node", named] if named.endswith((".js", ".cjs", ".mjs")) else [named]]
    processor = platform.machine().lower()
    folder = _CARRIED / f"{sys.platform}-{_NODE_PROCESSORS.get(processor, processor)}"
    executable = folder / ("cellar.exe" if os.name == "nt" else "cellar")
    script = ["node", str(_CARRIED / "main.cjs")]
    return [[str(executable)], script] if executable.exists() else [script]


def main() -> int:
    """Runs the program with this process's arguments, and returns its exit status."""
    # CELLAR_BIN may name this very command, which would then run itself for ever.
    variables = {name: value for name, value in os.environ.items() if name != "CELLAR_BIN"}
    failures = []
    for command in commands():
        arguments = [*command, *sys.argv[1:]]
        try:
            if os.name != "nt":
                os.execvpe(command[0], arguments, variables)
            # Windows has no exec. The child gets Ctrl-C too, and decides when to end.
            signal.signal(signal.SIGINT, lambda *_: None)
            return subprocess.call(arguments, env=variables)
        except OSError as error:
            failures.append(f"cannot run {command[0]}: {error.strerror}")
    print("cellar:", "; ".join(failures) + ".", SOURCES, file=sys.stderr)
    return 1
