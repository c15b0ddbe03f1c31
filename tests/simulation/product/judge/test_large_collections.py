"""The product's own report of a large collection passes only if a disk has shown one."""

from collections import Counter
from types import SimpleNamespace

import pytest

from simulation.product.judge.large_collections import LargeCollections
from stator_core.engine.partitions.state import place_key
from stator_core.engine.placement.types import Unsplittable
from stator_node.engine.supervisor.unsplittable_keys import UnsplittableKeys
from support.virtual_hosts import in_virtual_time

PARTITION = SimpleNamespace(table_name="Music", partition_id=7)


def run_with(hashes):
    state = SimpleNamespace(descriptor=PARTITION, owned_ranges=lambda: [()])
    node = SimpleNamespace(
        replicas=[SimpleNamespace(state=state, raft=SimpleNamespace(leads=True))],
        store=SimpleNamespace(cursor=lambda: [(place_key(1, it), bytes(600)) for it in hashes]),
    )
    plan = SimpleNamespace(limits={"split_bytes": 1_000})
    regions = [SimpleNamespace(processes=lambda _: [node])]
    return SimpleNamespace(plan=plan, regions=regions, kept=[], now=0, counts=Counter())


@pytest.mark.parametrize(
    "hashes, seconds, is_true", [((1, 1), 60, True), ((1, 2), 0, False), ((1, 1), 90, False)]
)
@in_virtual_time
async def test_a_report_needs_a_recent_collection_of_that_size(hashes, seconds, is_true):
    report = UnsplittableKeys(None, None)._detail(Unsplittable(PARTITION, None, 1_200, 0))
    collections = LargeCollections(run := run_with(hashes))

    collections.watch()
    run.now += seconds

    assert (collections.fault_of(report) == "") is is_true
