"""A Thrift 1 server that does no work: the limit that the client and the socket set. Prints its port."""
import socket

import happybase  # noqa: F401 (it makes Hbase_thrift importable)
from Hbase_thrift import Hbase, TCell, TRowResult
from thriftpy2.utils import serialize

from rows import COLUMNS, PAGE_ROWS, key

# A batch may arrive in several chunks. It ends with its empty map of attributes.
END_OF_BATCH = b"\x0b\x0b\0\0\0\0\0"


def row(number):
    return TRowResult(key(number), {name: TCell(value, 1_700_000_000_000) for name, value in COLUMNS.items()})


def response(method, **result):
    """happybase's sequence id is always 0."""
    header = b"\x80\x01\0\x02" + len(method).to_bytes(4, "big") + method.encode() + bytes(4)
    return method.encode(), header + serialize(getattr(Hbase, method + "_result")(**result))


RESPONSES = dict(
    [
        response("mutateRows"),
        response("getRowWithColumns", success=[row(0)]),
        response("scannerOpenWithScan", success=1),
        response("scannerGetList", success=[row(number) for number in range(PAGE_ROWS)]),
        response("scannerClose"),
    ]
)

with socket.create_server(("127.0.0.1", 0)) as server:
    print(server.getsockname()[1], flush=True)
    client, _ = server.accept()
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while request := client.recv(65536):
        method = request[8 : 8 + request[7]]
        while method == b"mutateRows" and not request.endswith(END_OF_BATCH):
            request = request[-8:] + client.recv(65536)
        client.sendall(RESPONSES[method])
