"""The Kubernetes API gets no writes while tables and partitions rest, however many there are."""

from __future__ import annotations

import asyncio

import pytest

from real_supervisor import NAMESPACE, NOON, POOL, Kept, play
from stator_operator.kubernetes.work_queue import Key
from stator_operator.partitions.objects import WRITES_MAX
from stator_operator.partitions.publishing import PartitionPublisher
from stator_operator.tables.adoption import TableAdoption

# More than one round publishes, and than one page of a list holds.
NAMES = [f"table-{number}" for number in range(WRITES_MAX + 2)]


def publisher_of(kept: Kept) -> PartitionPublisher:
    return PartitionPublisher(kept.api, kept.pools, lambda: NOON)


async def writes_of_a_round(kept: Kept, publisher: PartitionPublisher) -> int:
    """All that an operator does again and again for tables."""
    kept.server.asked.clear()
    for name in NAMES:
        await kept.reconcile(Key("Table", NAMESPACE, name))
    await publisher.once(NAMESPACE, POOL)
    adoption = TableAdoption(kept.observer)
    await adoption.once(NAMESPACE, POOL)
    await asyncio.sleep(2)
    return len(kept.server.writes)


@pytest.mark.long
def test_tables_and_partitions_at_rest_are_not_written_nor_by_the_next_operator() -> None:
    async def scene(kept: Kept) -> None:
        for name in NAMES:
            kept.put_table(name, tableName=name)
        publisher = publisher_of(kept)
        arriving = [await writes_of_a_round(kept, publisher) for _ in range(8)]
        assert sum(arriving) > 3 * len(NAMES)
        assert len(kept.server.of("Partition")) == len(NAMES)
        assert {kept.condition("Ready", name)[0] for name in NAMES} == {"True"}

        resting = [await writes_of_a_round(kept, publisher) for _ in range(3)]
        await kept.close()
        kept.begin()
        resting.append(await writes_of_a_round(kept, publisher_of(kept)))
        assert resting == [0] * 4

    play(scene)
