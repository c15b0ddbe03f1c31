"""An encrypted store of one table, and its scrubs by a worker's path and by the event loop's."""

from functools import partial

from xxhash import xxh3_64_digest

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from stator_node.engine.replicas.scrub_sums.buckets import RECORD
from stator_node.engine.replicas.scrub_sums.scan import summing_job
from stator_node.engine.storage.worker.worker_process import folded
from stator_node.engine.tables.range_count import CountedRange, Counting
from support.storage.worker_jobs import result_of

BOUNDS = place_key(7, 0), place_key(7, 2**64)


def key_of(customer, order=0):
    name = b"customer%d\x00\x01" % customer
    return (7).to_bytes(4, "big") + xxh3_64_digest(b"S" + name) + name + b"%03d" % order


def put(key, size=10, family="items"):
    return family, key, item_format.encode(key, b"x" * size, size, 1)


def zeros(buckets):
    return bytes(buckets * RECORD.size)


def job_of(memory, bounds=BOUNDS):
    sides = {"items": partial(Counting, CountedRange("items", *bounds, may_be_cut_at_keys=True))}
    return summing_job([("items", *bounds), ("indexes", *bounds)], 1 << 30, sides, memory)


def scrub(store, memory=b"", bounds=BOUNDS, old=None):
    """Return what is digested, and the count. Without a memory it runs the event loop's fold."""
    digested, counts = result_of(folded(job_of(memory, bounds), old or {}, None, store))
    return digested, counts["items"]
