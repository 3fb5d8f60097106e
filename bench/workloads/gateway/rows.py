"""The rows of the benchmark: three columns of 100 bytes."""
import random

TABLE = "gateway_bench"
PAGE_ROWS = 1000
COLUMNS = {b"f:column%d" % n: random.Random(n).randbytes(50).hex().encode() for n in range(3)}


def key(number):
    return b"row%012d" % number
