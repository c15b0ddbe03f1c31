"""Puts and deletes numbered keys in a real database, and counts what that costs."""

import random
import re


def key(table, number):
    return bytes([table]) + number.to_bytes(4, "big")


def put(store, table, numbers, size=1, family="items"):
    filler = random.Random(table).randbytes
    store.write([(family, key(table, each), filler(size)) for each in numbers], sync=False)


def delete(store, table, numbers, family="items"):
    store.write([(family, key(table, each), None) for each in numbers], sync=False)


def counted(store, name="number.iter.skip"):
    """Return one of RocksDB's counters. A cursor adds its skipped keys when it is freed."""
    return int(re.search(rf"rocksdb\.{name} COUNT : (\d+)", store.statistics())[1])


def disk_bytes(store):
    return sum(it.stat().st_size for it in store.path.iterdir() if it.suffix in (".sst", ".log"))
