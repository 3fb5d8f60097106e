"""Where the server comes from, and when it ends."""

import os
import shutil
import socket
import subprocess
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from importlib.metadata import version
from pathlib import Path

import pytest

from cellardb import CellarError, Server, command

COMMAND = str(Path(sys.executable).parent / "cellar")

HOLD_AND_FORK = """
import os, sys, cellardb
server = cellardb.Server()
if os.fork():
    print(server.rpc, flush=True)
sys.stdin.read()
"""


def listens(address):
    host, port = address.rsplit(":", 1)
    with socket.socket() as client:
        return client.connect_ex((host, int(port))) == 0


def test_close_stops_the_server():
    with Server("--rest-port", "0") as server:
        assert listens(server.zookeeper)
        assert server.address("rest").startswith("http://")
        with pytest.raises(CellarError, match="--thrift2-port"):
            server.address("thrift2")
        with pytest.raises(CellarError, match="no fixture 'other'"):
            server.reset("other")
    server.close()
    assert not listens(server.rpc)


def test_a_closed_server_does_not_reset_the_next_one_on_its_port():
    closed = Server()
    closed.close()
    with Server("--port", closed.rpc.rsplit(":", 1)[1]) as server, closing(server.connect()) as db:
        db.create_table("kept", {"d": {}})
        with pytest.raises(CellarError, match="has been closed"):
            closed.reset()
        assert db.tables() == [b"kept"]


def test_the_server_ends_with_a_killed_parent_whose_fork_lives_on():
    arguments = [sys.executable, "-c", HOLD_AND_FORK]
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        address = holder.stdout.readline().decode().strip()
        assert listens(address)
        holder.kill()
        for _ in range(1200):
            if not listens(address):
                break
            time.sleep(0.05)
        assert not listens(address)


def test_the_developers_store_is_ignored(monkeypatch, tmp_path):
    monkeypatch.setenv("CELLAR_DATA", str(tmp_path / "store"))
    monkeypatch.setenv("CELLAR_CONFIG", str(tmp_path / "absent"))
    with Server() as server:
        server.reset()
    assert list(tmp_path.iterdir()) == []


def test_the_servers_warnings_are_logged(caplog):
    with Server("--durability", "SYNC_WAL"):
        assert "--durability has no effect" in caplog.text


@pytest.mark.parametrize("arguments", [[], ["--accept-coprocessors"]])
def test_a_coprocessor_is_refused_unless_accepted(arguments):
    schema = '{"coprocessor$1": "|org.example.Observer|1|", "ColumnSchema": [{"name": "d"}]}'
    with Server("--rest-port", "0", *arguments) as server:
        with closing(HTTPConnection(server.address("rest").removeprefix("http://"))) as rest:
            rest.request("PUT", "/t/schema", schema, {"Content-Type": "application/json"})
            assert (b"org.example.Observer" in rest.getresponse().read()) == (not arguments)
        with closing(server.connect()) as db:
            assert db.tables() == ([b"t"] if arguments else [])


def test_cellar_bin_comes_first_and_has_no_fallback(monkeypatch, tmp_path):
    script = tmp_path / "mine"
    script.write_text("#!/bin/sh\necho no luck >&2\nexit 3\n")
    script.chmod(0o755)
    monkeypatch.setenv("CELLAR_BIN", str(script))
    with pytest.raises(CellarError, match="status 3:\nno luck"):
        Server()
    assert subprocess.run([COMMAND]).returncode == 3


def test_a_port_in_use_is_not_blamed_on_node(monkeypatch):
    monkeypatch.setenv("PATH", "")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        with pytest.raises(CellarError, match=f'"message":.*{port}') as failure:
            Server("--port", port)
    assert "main.cjs" not in str(failure.value)
    assert "'node'" not in str(failure.value)


def test_another_platform_runs_the_script_with_node(monkeypatch):
    monkeypatch.setattr("platform.machine", lambda: "sparc")
    with Server() as server:
        assert listens(server.rpc)
    monkeypatch.setenv("PATH", "")
    with pytest.raises(CellarError, match="No such file or directory: 'node'"):
        Server()


def test_the_script_follows_an_executable_that_does_not_run(monkeypatch, tmp_path):
    [executable], [_, script] = command.commands()
    broken = tmp_path / Path(executable).parent.name / "cellar"
    broken.parent.mkdir()
    broken.write_bytes(b"\x7fELF")
    broken.chmod(0o755)
    shutil.copy(script, tmp_path)
    monkeypatch.setattr(command, "_CARRIED", tmp_path)
    with Server() as server:
        assert listens(server.rpc)


@pytest.mark.parametrize("variables", [{}, {"CELLAR_BIN": COMMAND}])
def test_the_command_needs_no_node(variables):
    env = {**os.environ, "PATH": "", **variables}
    printed = subprocess.check_output([COMMAND, "--version"], env=env, text=True, timeout=60)
    assert printed.strip() == version("cellardb")
