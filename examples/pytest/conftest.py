"""Gives each test a happybase connection to an empty HBase. Needs `npm install cellardb`, no Java."""
import json
import os
import shlex
import subprocess
import urllib.request

import happybase
import pytest

CELLAR = shlex.split(os.environ.get("CELLAR", "npx --no -- cellardb"))


@pytest.fixture(scope="session")
def cellar():
    command = [*CELLAR, "serve", "--json", "--port", "0", "--stop-with-input"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield json.loads(process.stdout.readline())


@pytest.fixture
def hbase(cellar):
    urllib.request.urlopen(cellar["http"] + "/api/admin/reset", data=b"").close()
    host, port = cellar["thrift"].rsplit(":", 1)
    connection = happybase.Connection(host, int(port))
    yield connection
    connection.close()
