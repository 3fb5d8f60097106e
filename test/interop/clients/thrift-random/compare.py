"""compare.py JAR FIRST_SEED SEEDS CALLS NAME=PORT1,PORT2…: the first named gateways are the reference.

The clients are built at run time from the interface definitions in HBase's jar.
"""
import io
import random
import re
import sys
import time
import zipfile

import thriftpy2
from thriftpy2.protocol import TBinaryProtocol, TCompactProtocol
from thriftpy2.thrift import TApplicationException, TClient, TException
from thriftpy2.transport import TBufferedTransport, TFramedTransport, TSocket

import calls

jar, first, seeds, count, *named = sys.argv[1:]
sides = {name: [int(port) for port in ports.split(",")] for name, ports in (one.split("=") for one in named)}
FORMATS = [(t, p) for t in (TBufferedTransport, TFramedTransport) for p in (TBinaryProtocol, TCompactProtocol)]
# Errors that clients recognise by the name in their text.
KNOWN = "TableNotFound|TableNotEnabled|TableNotDisabled|NoSuchColumnFamily"


def load(path, name):
    text = zipfile.ZipFile(jar).read("org/apache/hadoop/hbase/" + path).decode()
    return thriftpy2.load_fp(io.StringIO(text), name)


one, two = load("thrift/Hbase.thrift", "one_thrift"), load("thrift2/hbase.thrift", "two_thrift")


def plain(value):
    """Returns lists and dicts without what differs between two runs: the clock and addresses."""
    if isinstance(value, list):
        return [plain(item) for item in value]
    if isinstance(value, dict):
        return {key: plain(item) for key, item in sorted(value.items()) if not calls.is_private(key)}
    if not hasattr(value, "thrift_spec"):
        return value
    fields = dict(vars(value))
    if 1e12 < (fields.get("timestamp") or 0) < 1e13:
        fields["timestamp"] = "now"
    for name in calls.VARYING.get(type(value).__name__, []):
        del fields[name]
    return plain(fields)


class Side:
    """The two clients of one pair of gateways, and the transcript of their calls."""

    def __init__(self, ports, transport, protocol):
        self.transcript = []
        self.sockets = [transport(TSocket("127.0.0.1", port, socket_timeout=120_000)) for port in ports]
        for socket in self.sockets:
            socket.open()
        services = zip((one.Hbase, two.THBaseService), self.sockets)
        self.clients = [TClient(service, protocol(socket, decode_response=False)) for service, socket in services]

    def call(self, version, method, *args, shown=plain):
        """Records a call, and returns its result or None. `shown` picks what is compared; None: nothing."""
        result = None
        try:
            result = getattr(self.clients[version - 1], method)(*args)
            outcome = ("ok", shown and shown(result))
        except TApplicationException as error:
            outcome = ("error", "undeclared", error.type)
        except TException as error:
            if not hasattr(error, "thrift_spec") or type(error).__name__.startswith("TTransport"):
                raise
            known = re.search(KNOWN, str(error.message))
            outcome = ("error", type(error).__name__, known and known[0])
        if shown:
            self.transcript.append((f"{version}.{method}", args, outcome))
        # Two writes in one millisecond would share a timestamp.
        if calls.WRITES.match(method):
            time.sleep(0.003)
        return result


def agree(wanted, got):
    if wanted[0] != "error" or got[0] != "error":
        return wanted == got
    # HBase lets runtime exceptions escape as "internal error", and Thrift 2 often omits the class.
    return wanted[1] == "undeclared" or (wanted[1] == got[1] and wanted[2] in (None, got[2]))


def record(seed, ports, format_index):
    side = Side(ports, *FORMATS[format_index % 4])
    calls.Script(random.Random(seed), side.call, one, two).run(int(count))
    for socket in side.sockets:
        socket.close()
    return side.transcript


differences, called, errors, total = 0, set(), 0, 0
(_, reference_ports), *others = sides.items()
for seed in range(int(first), int(first) + int(seeds)):
    reference = record(seed, reference_ports, 0)
    called.update(method for method, _, _ in reference)
    errors += sum(outcome[0] == "error" for _, _, outcome in reference)
    total += len(reference)
    for index, (name, ports) in enumerate(others):
        transcript = record(seed, ports, seed + index)
        pairs = zip(reference, transcript)
        wrong = [(i, a, b) for i, (a, b) in enumerate(pairs) if a[0] != b[0] or not agree(a[2], b[2])]
        differences += len(wrong) + (len(reference) != len(transcript))
        for i, wanted, got in wrong[:5]:
            print(f"call {i}: {wanted[0]}{wanted[1]}\n  wanted {wanted[2]}\n  got    {got[2]}")
        print(f"seed {seed}, {name}: {len(wrong)} of {len(transcript)} calls differ", flush=True)

declared = {f"1.{m}" for m in one.Hbase.thrift_services} | {f"2.{m}" for m in two.THBaseService.thrift_services}
print(f"{total} calls of {len(called)} methods on each side, {errors} refused; {differences} differences")
print("not called:", ", ".join(sorted(declared - called)) or "none")
sys.exit(1 if differences else 0)
