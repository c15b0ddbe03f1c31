"""A busy minute raises a table's warm throughput, which its allowance follows."""

import asyncio

from stator_core.model import samples
from stator_node.features.capacity.throttling.warm_throughput import WarmThroughputRaiser
from support import virtual_time
from support.table_bodies import active, create_body


def test_each_minute_counts_by_itself_and_a_deleted_table_is_left_alone() -> None:
    tables = {"Music": active(create_body())}
    warming = WarmThroughputRaiser(tables, lambda table: tables.update({table.name: table}))

    def wrote(table, rate):
        series = samples.of_table("ConsumedWriteCapacityUnits", table)
        warming.take([(series, samples.value(30 * rate))] * 2)

    async def story():
        running, allowed = asyncio.create_task(warming.run()), []
        for rate in (1_500, 1_500, 3_500):
            wrote("Music", rate)
            wrote("Gone", rate)
            await asyncio.sleep(61)
            allowed.append([units for _, units in next(warming.families()).samples])
        running.cancel()
        return allowed

    assert virtual_time.run(story()) == [[12_000, 4_000], [12_000, 4_000], [12_000, 7_000]]
    assert list(tables) == ["Music"]
