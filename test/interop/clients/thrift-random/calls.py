"""The seeded calls. They avoid what docs/gateways.md lists as different from HBase's gateways."""
import re
import struct

NAMESPACE = "thrift_random"
DATA, OTHER, MISSING = b"thrift_random_data", b"thrift_random_other", b"thrift_random_missing"
WRITES = re.compile("mutate|delete|put|check|append|increment|atomic")
VARYING = {
    "TRegionInfo": ["id", "name", "serverName", "port"],
    "THRegionInfo": ["regionId"],
    "THRegionLocation": ["serverName"],
}
ROWS = [b"a", b"ab", b"b", b"b\x00", b"c", b"m", b"mm", b"z", b"\xff\xfe"]
QUALIFIERS = [b"", b"q", b"r", b"q:x", b"\x00\xff"]
VALUES = [b"", b"1", b"2", b"value", b"\x00\xff\x80", b"x" * 300]
FILTERS = [
    b"KeyOnlyFilter()",
    b"FirstKeyOnlyFilter()",
    b"PrefixFilter('m')",
    b"ColumnPrefixFilter('q')",
    b"ValueFilter(>=, 'binary:2')",
    b"QualifierFilter(!=, 'binary:q') AND RowFilter(<, 'binary:mm')",
    b"SingleColumnValueFilter('f', 'q', =, 'binary:1', true, true)",
    b"TimestampsFilter(10, 20)",
    b"ColumnPaginationFilter(2, 1)",
]


def is_private(key):
    """Whether a key of a map belongs to the server's configuration, not to the calls."""
    return key == b"hbase.store.file-tracker.impl"


def ignored(_):
    return None


class Script:
    def __init__(self, random, call, one, two):
        self.random, self.call, self.one, self.two = random, call, one, two

    def pick(self, *options):
        return self.random.choice(options)

    def chance(self, share):
        return self.random.random() < share

    def maybe(self, make, share=0.3):
        return make() if self.chance(share) else None

    def some(self, make, least=1, most=3):
        return [make() for _ in range(self.random.randint(least, most))]

    def table(self):
        return MISSING if self.chance(0.01) else DATA

    def row(self):
        return self.pick(*ROWS)

    def family(self):
        return b"none" if self.chance(0.01) else self.pick(b"f", b"f", b"g")

    def qualifier(self):
        return self.pick(*QUALIFIERS)

    def value(self):
        return self.pick(*VALUES)

    def ts(self):
        return self.pick(0, 10, 11, 20, 30, 2**32 + 5, 2**39)

    def bound(self):
        return self.pick(0, 11, 21, 2**33, 2**62, 2**63 - 1)

    def amount(self):
        return self.pick(1, -1, 7, 2**40, -(2**63), 2**63 - 1)

    def column(self):
        return self.family() + b":" + self.qualifier()

    def column_or_family(self):
        return self.family() if self.chance(0.25) else self.column()

    def run(self, count):
        column = self.one.ColumnDescriptor
        self.drop(DATA, OTHER, NAMESPACE.encode() + b":t")
        self.call(2, "deleteNamespace", NAMESPACE, shown=None)
        families = [self.two.TColumnFamilyDescriptor(name, maxVersions=versions) for name, versions in ((b"f", 1000), (b"g", 2))]
        self.call(2, "createTable", self.two.TTableDescriptor(self.two.TTableName(None, DATA), families), [b"m"])
        for _ in range(count):
            self.pick(self.read1, self.read1, self.scan1, self.write1, self.read2, self.scan2, self.write2)()
        self.call(2, "getScannerResults", DATA, self.two.TScan(maxVersions=1000), 100)
        self.admin1(column)
        self.admin2()
        self.drop(DATA)

    def drop(self, *tables):
        """An interrupted run may have left the tables, so these calls are not compared."""
        for table in tables:
            self.call(1, "disableTable", table, shown=None)
            self.call(1, "deleteTable", table, shown=None)

    def read1(self):
        table, row, rows = self.table(), self.row(), self.some(self.row, 1, 4)
        column, columns = self.column_or_family(), self.maybe(lambda: self.some(self.column_or_family, 0), 0.9)
        bound, versions = self.bound(), self.pick(1, 2, 100)
        method, *args = self.pick(
            ("get", row, column),
            ("getVer", row, column, versions),
            ("getVerTs", row, column, bound, versions),
            ("getRow", row),
            ("getRowTs", row, bound),
            ("getRowWithColumns", row, columns),
            ("getRowWithColumnsTs", row, columns, bound),
            ("getRows", rows),
            ("getRowsTs", rows, bound),
            ("getRowsWithColumns", rows, columns),
            ("getRowsWithColumnsTs", rows, columns, bound),
        )
        self.call(1, method, table, *args, self.pick({}, None))

    def range(self, is_reversed):
        """HBase's client fails on bounds in the wrong order."""
        start, stop = sorted(self.some(self.row, 2, 2), reverse=bool(is_reversed))
        return self.pick(start, start, b""), self.pick(stop, b"")

    def filter(self, is_reversed):
        """HBase fails on a reversed scan whose filter lets it load families on demand."""
        text = self.pick(*FILTERS)
        return FILTERS[0] if is_reversed and text.startswith(b"SingleColumn") else text

    def scan1(self):
        is_reversed = self.maybe(lambda: True)
        (start, stop), columns, bound = self.range(False), self.some(self.column_or_family, 0), self.bound()
        filter_text = self.maybe(lambda: self.filter(is_reversed))
        scan = self.one.TScan(
            *self.range(is_reversed), self.maybe(self.bound), columns, self.maybe(lambda: 2), filter_text,
            None if filter_text else self.maybe(lambda: self.pick(1, 2)), self.maybe(lambda: True), is_reversed,
        )
        method, *args = self.pick(
            *[("scannerOpenWithScan", scan)] * 4,
            ("scannerOpen", start, columns),
            ("scannerOpenTs", start, columns, bound),
            ("scannerOpenWithStop", start, stop, columns),
            ("scannerOpenWithStopTs", start, stop, columns, bound),
            ("scannerOpenWithPrefix", self.pick(b"a", b"m", b"\xff", b""), columns),
        )
        scanner, size = self.call(1, method, self.table(), *args, {}, shown=ignored), self.pick(1, 3, 100)
        while self.call(1, "scannerGet", scanner) if size == 1 else self.call(1, "scannerGetList", scanner, size):
            pass
        self.call(1, "scannerClose", scanner)
        if self.chance(0.1):
            self.call(1, self.pick("scannerGet", "scannerClose"), scanner)

    def mutation1(self):
        if self.chance(0.15):
            return self.one.Mutation(True, self.pick(b"f", b"g", b"f:q", b"g:", b"f:r"))
        return self.one.Mutation(False, self.pick(b"f:", b"g:") + self.qualifier(), self.maybe(self.value, 0.95))

    def write1(self):
        one, table, row, ts = self.one, self.table(), self.row(), self.ts()
        mutations = self.some(self.mutation1, 0)
        # Without a timestamp, the fate of a put beside a delete depends on the clock.
        alike = [m for m in mutations if m.isDelete == mutations[0].isDelete]
        rows = self.random.sample(ROWS, 3)
        counters = [one.TIncrement(table, key, self.pick(b"f:n", b"g:n"), self.amount()) for key in rows]
        method, *args = self.pick(
            *[("mutateRow", table, row, alike, {})] * 2,
            *[("mutateRowTs", table, row, mutations, ts, {})] * 3,
            ("mutateRow", table, row, [one.Mutation(False, self.column(), b"v", False)], {}),
            ("mutateRows", table, [one.BatchMutation(key, alike) for key in rows], {}),
            *[("mutateRowsTs", table, [one.BatchMutation(key, self.some(self.mutation1)) for key in rows], ts, {})] * 2,
            ("deleteAll", table, row, self.column(), {}),
            ("deleteAllTs", table, row, self.column_or_family(), self.pick(0, 10, 11), {}),
            self.pick(("deleteAllRow", table, b"z", {}), ("deleteAllRowTs", table, row, self.pick(0, 10), {})),
            ("atomicIncrement", table, row, self.pick(b"f:n", b"g:n", b"f:q", b"g"), self.amount()),
            self.pick(("increment", counters[0]), ("incrementRows", counters)),
            ("append", one.TAppend(table, row, [b"g:r", self.family() + b":q"], [self.value(), b"+"])),
            ("checkAndPut", table, row, self.column(), self.maybe(self.value, 0.7), one.Mutation(False, b"f:q", self.value()), {}),
        )
        self.call(1, method, *args)

    def columns2(self):
        return self.some(lambda: self.two.TColumn(self.family(), self.maybe(self.qualifier, 0.7)), 0)

    def time_range(self):
        return self.two.TTimeRange(*sorted(self.some(self.bound, 2, 2)))

    def get2(self):
        return self.two.TGet(
            self.row(), self.maybe(self.columns2, 0.5), self.maybe(self.ts, 0.15), self.maybe(self.time_range),
            self.maybe(lambda: self.pick(1, 2, 100), 0.6), self.maybe(lambda: self.pick(*FILTERS)),
            storeLimit=self.maybe(lambda: self.pick(-1, 1, 2), 0.15), storeOffset=self.maybe(lambda: self.pick(0, 1), 0.15),
            cacheBlocks=self.maybe(lambda: False, 0.05),
        )

    def read2(self):
        method = self.pick("get", "get", "exists", "getMultiple", "existsAll")
        self.call(2, method, self.table(), self.get2() if method in ("get", "exists") else self.some(self.get2))

    def scan2(self):
        is_reversed, is_raw = self.maybe(lambda: True), self.chance(0.15)
        filter_text = None if is_raw else self.maybe(lambda: self.filter(is_reversed))
        batch = None if filter_text else self.maybe(lambda: self.pick(-1, 1, 2))
        scan = self.two.TScan(
            *self.range(is_reversed), [self.two.TColumn(b"f")] if is_raw else self.maybe(self.columns2, 0.5), None,
            self.pick(1, 2, 100), self.maybe(self.time_range), filter_text, batch, {b"_raw_": b"\xff"} if is_raw else None,
            reversed=is_reversed, colFamTimeRangeMap=self.maybe(lambda: {b"f": self.time_range()}, 0.15),
            limit=None if batch else self.maybe(lambda: self.pick(-1, 1, 3)),
        )
        size = self.pick(1, 3, 100)
        if self.chance(0.5):
            self.call(2, "getScannerResults", self.table(), scan, size, shown=self.without_partial)
            return
        scanner = self.call(2, "openScanner", self.table(), scan, shown=ignored)
        while self.call(2, "getScannerRows", scanner, size, shown=self.without_partial):
            pass
        self.call(2, "closeScanner", scanner)
        if self.chance(0.1):
            self.call(2, self.pick("getScannerRows", "closeScanner"), scanner)

    @staticmethod
    def without_partial(results):
        """`partial` says only that more cells may follow; HBase sets it at the end of a full batch."""
        clock = lambda ts: "now" if 1e12 < ts < 1e13 else ts
        return [(r.row, [(c.family, c.qualifier, c.value, clock(c.timestamp), c.type) for c in r.columnValues]) for r in results]

    def put2(self, row):
        cell = lambda: self.two.TColumnValue(self.pick(b"f", b"g"), self.qualifier(), self.value(), self.maybe(self.ts))
        ttl = self.maybe(lambda: {b"_ttl": struct.pack(">q", 2**45)}, 0.1)
        return self.two.TPut(row, self.some(cell), self.maybe(self.ts, 0.5), ttl, self.maybe(lambda: self.pick(0, 1, 3)))

    def delete2(self, row):
        kind = self.pick(0, 0, 1, 1, 2, 3)
        ts = self.ts if kind == 3 else lambda: self.maybe(lambda: self.pick(0, 10, 11), 0.9 if kind == 2 else 0.6)
        column = lambda: self.two.TColumn(self.pick(b"f", b"g"), self.maybe(self.qualifier, 0.9), ts())
        return self.two.TDelete(row, self.maybe(lambda: self.some(column), 0.9), self.pick(0, 10), kind)

    def write2(self):
        two, row, rows = self.two, self.row(), self.random.sample(ROWS, 3)
        either = lambda: two.TMutation(self.put2(row)) if self.chance(0.7) else two.TMutation(None, self.delete2(row))
        mutations = two.TRowMutations(row, self.some(either))
        check = (row, self.family(), self.qualifier())
        amounts = [two.TColumnIncrement(family, b"n", self.amount()) for family in self.pick([b"f"], [b"f", b"g"])]
        method, *args = self.pick(
            *[("put", self.put2(row))] * 3,
            ("put", two.TPut(self.pick(row, b""), self.pick([], [two.TColumnValue(b"none", b"q", b"v")]))),
            ("putMultiple", [self.put2(key) for key in rows]),
            ("deleteSingle", self.delete2(row)),
            ("deleteMultiple", [self.delete2(key) for key in rows]),
            ("mutateRow", mutations),
            ("increment", two.TIncrement(row, amounts, returnResults=self.maybe(lambda: False))),
            ("append", two.TAppend(row, [two.TColumnValue(self.family(), b"r", self.value(), self.maybe(self.ts))])),
            ("checkAndPut", *check, self.maybe(self.value, 0.6), self.put2(row)),
            ("checkAndDelete", *check, self.maybe(self.value, 0.6), self.delete2(row)),
            *[("checkAndMutate", *check, self.pick(0, 1, 2, 3, 4, 5), self.value(), mutations)] * 2,
        )
        self.call(2, method, self.table(), *args)

    def admin1(self, column):
        ours = lambda names: sorted(name for name in names if name in (DATA, OTHER))
        families = [
            column(b"a:"),
            column(b"b", self.pick(1, 5), self.pick("NONE", "gz"), self.chance(0.5), self.pick("ROW", "ROWCOL"), 0, 0, True, self.pick(-1, 86400)),
        ]
        for bad in ([], [column(b"")], [column(b"a", 0)], [column(b"a", compression="none such")]):
            self.call(1, "createTable", OTHER, bad)
        for _ in range(2):
            self.call(1, "createTable", OTHER, families)
        for method in ("deleteTable", "enableTable", "disableTable", "disableTable", "isTableEnabled", "getColumnDescriptors"):
            for table in (OTHER, MISSING):
                self.call(1, method, table)
        self.call(1, "getRow", OTHER, b"a", {})
        self.call(1, "getTableNames", shown=ours)
        self.call(1, "getTableNamesWithIsTableEnabled", shown=lambda names: [names[name] for name in ours(names)])
        self.call(1, "enableTable", OTHER)
        for method in ("getTableRegions", "compact", "majorCompact"):
            for table in (DATA, MISSING):
                self.call(1, method, table)
        self.call(1, "getRegionInfo", DATA + b"," + self.row() + b",99999999999999")
        for version in (1, 2):
            self.call(version, "getThriftServerType")
            self.call(version, "getClusterId", shown=len)
        self.call(2, "getTableDescriptor", self.two.TTableName(b"default", OTHER))
        self.drop(OTHER)

    def family2(self, name):
        maybe, pick = self.maybe, self.pick
        return self.two.TColumnFamilyDescriptor(
            name, maybe(lambda: {b"own": b"1", b"VERSIONS": b"4"}), maybe(lambda: {"own.key": "2"}), maybe(lambda: 8192),
            maybe(lambda: pick(0, 1, 2)), maybe(lambda: pick(1, 2)), None, maybe(lambda: pick(0, 2, 3, 4, 7)),
            maybe(lambda: pick(0, 1, 2)), maybe(lambda: pick(1, 7)), None, None, maybe(lambda: 3600),
            *[maybe(lambda: self.chance(0.5)) for _ in range(7)],
        )

    def admin2(self):
        two = self.two
        call = lambda method, *args, **options: self.call(2, method, *args, **options)
        name, missing = two.TTableName(NAMESPACE.encode(), b"t"), two.TTableName(None, MISSING)
        describe = lambda: two.TTableDescriptor(
            name, [self.family2(family) for family in self.random.sample([b"a", b"b", b"c"], 2)],
            self.maybe(lambda: {b"own": b"3"}, 0.5), self.maybe(lambda: self.pick(0, 2, 3), 0.5),
        )
        call("createTable", describe(), None)
        for method in ("getNamespaceDescriptor", "getTableNamesByNamespace", "deleteNamespace"):
            call(method, NAMESPACE)
        for method in ("modifyNamespace", "createNamespace", "createNamespace", "modifyNamespace"):
            call(method, two.TNamespaceDescriptor(NAMESPACE, self.pick(None, {"a": "1"}, {"b": "2"})))
            call("getNamespaceDescriptor", NAMESPACE)
        call("listNamespaces", shown=lambda names: NAMESPACE.encode() in names)
        call("listNamespaceDescriptors", shown=lambda all_: [n.configuration for n in all_ if n.name == NAMESPACE.encode()])
        for _ in range(2):
            call("createTable", describe(), [b"k", b"\x80"])
        call("getTableDescriptors", [name, missing])
        for kind in ("Descriptors", "Names"):
            call(f"getTable{kind}ByNamespace", NAMESPACE)
            call(f"getTable{kind}ByPattern", NAMESPACE + ":.*", False)
        for keys in ([b"k", b"\x80"], [b"k"], [b"k", b"l"], None):
            call("isTableAvailableWithSplit", name, keys)
        call("getRegionLocation", DATA, self.row(), False)
        for method, argument in (
            ("addColumnFamily", self.family2(b"d")),
            ("addColumnFamily", self.family2(b"d")),
            ("modifyColumnFamily", self.family2(b"d")),
            ("modifyColumnFamily", self.family2(b"e")),
            ("deleteColumnFamily", b"d"),
            ("deleteColumnFamily", b"d"),
        ):
            call(method, name, argument)
            call("getTableDescriptor", name)
        call("modifyTable", describe())
        call("getTableDescriptor", name)
        call("deleteNamespace", NAMESPACE)
        call("truncateTable", name, True)
        call("disableTable", name)
        for method in ("tableExists", "isTableEnabled", "isTableDisabled", "isTableAvailable", "enableTable", "disableTable"):
            for table in (name, missing):
                call(method, table)
        call("truncateTable", name, self.chance(0.5))
        call("getAllRegionLocations", NAMESPACE.encode() + b":t")
        call("disableTable", name)
        call("deleteTable", name)
        call("deleteNamespace", NAMESPACE)
