"""Measures one happybase connection to each server. They take turns, so that noise hits all alike."""
import argparse
import itertools
import os
import random
import statistics
import time

import happybase

from rows import COLUMNS, PAGE_ROWS, TABLE, key

LOADED_ROWS = 20_000
BATCH_ROWS = 100
SCAN_ROWS = 5 * PAGE_ROWS

parser = argparse.ArgumentParser(description=__doc__)
for server in ("cellar", "hbase", "canned"):
    parser.add_argument(f"--{server}", type=int, required=True, metavar="PORT")
parser.add_argument("--seconds", type=float, default=0.5, help="of one turn")
parser.add_argument("--rounds", type=int, default=7, help="measured turns of each server and workload")
parser.add_argument("--warm", type=float, default=6, help="seconds for each store and workload before that")
options = parser.parse_args()


class Workloads:
    """Each workload makes one call or scan, and returns its number of rows."""

    def __init__(self, table):
        self.table = table
        self.fresh = itertools.count()
        self.random = random.Random(1)

    def put(self):
        self.table.put(key(next(self.fresh)), COLUMNS)
        return 1

    def batch(self):
        with self.table.batch() as batch:
            for _ in range(BATCH_ROWS):
                batch.put(key(next(self.fresh)), COLUMNS)
        return BATCH_ROWS

    def get(self):
        assert self.table.row(key(self.random.randrange(LOADED_ROWS))) == COLUMNS
        return 1

    def scan(self):
        start = key(self.random.randrange(LOADED_ROWS - SCAN_ROWS))
        count = sum(1 for _ in self.table.scan(row_start=start, limit=SCAN_ROWS, batch_size=PAGE_ROWS))
        assert count == SCAN_ROWS
        return count


def rate(work, seconds):
    start, rows = time.perf_counter(), 0
    while (elapsed := time.perf_counter() - start) < seconds:
        rows += work()
    return rows / elapsed


def measure(subjects, workload):
    rates = {name: [] for name in subjects}
    for name in stores:
        rate(getattr(subjects[name], workload), options.warm)
    for _ in range(options.rounds):
        for name, subject in subjects.items():
            rates[name].append(rate(getattr(subject, workload), options.seconds))
    return [statistics.median(rates[name]) for name in subjects]


connections = {name: happybase.Connection("127.0.0.1", getattr(options, name)) for name in ("cellar", "hbase", "canned")}
stores = ("cellar", "hbase")
subjects = {name: Workloads(connection.table(TABLE)) for name, connection in connections.items()}
for name in stores:
    # The defaults of HBase's shell. Those of Thrift 1 turn the block cache off.
    family = {"max_versions": 1, "block_cache_enabled": True, "bloom_filter_type": "ROW"}
    connections[name].create_table(TABLE, {"f": family})
try:
    for name in stores:
        for _ in range(LOADED_ROWS // BATCH_ROWS):
            subjects[name].batch()
    print(f"Rows a second, median of {options.rounds} turns; {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}\n")
    print("| workload | Cellar | HBase | canned | of HBase | of canned | goal (2 or 0.9) |")
    print("| --- | ---: | ---: | ---: | ---: | ---: | --- |")
    for workload in ("get", "scan", "put", "batch"):
        cellar, hbase, canned = measure(subjects, workload)
        goal = "met" if cellar >= 2 * hbase or cellar >= 0.9 * canned else "missed"
        ratios = f"{cellar / hbase:.2f} | {cellar / canned:.2f}"
        print(f"| {workload} | {cellar:,.0f} | {hbase:,.0f} | {canned:,.0f} | {ratios} | {goal} |", flush=True)
finally:
    for name in stores:
        connections[name].delete_table(TABLE, disable=True)
