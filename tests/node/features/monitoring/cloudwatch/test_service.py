"""Which of CloudWatch's operations there are, and their limits."""

import asyncio

from stator_core.features.monitoring.cloudwatch.alarms import ALARMS_MAX
from stator_node.engine.storage.records import Records
from stator_node.features.monitoring.cloudwatch.service import READING_MAX, WAITING_MAX
from stator_node.features.monitoring.feature import ALARMS, METRICS
from support.monitoring.cloudwatch_world import in_a_world
from support.monitoring.past_minutes import alarm


def test_gateways_know_every_operation(world):
    assert world.service.operations().keys() == {*METRICS, *ALARMS}


@in_a_world
async def test_there_is_a_limit_to_alarms_and_to_readers(world):
    Records(world.store, "alarm", print).save({f"a{n:04}": {} for n in range(ALARMS_MAX - 1)})
    world.start()
    await world.put("Last", "Last")
    readers = [world.begin("ListMetrics") for _ in range(READING_MAX + WAITING_MAX)]

    assert await world.refusal("PutMetricAlarm", **alarm()) == "LimitExceededFault"
    assert await world.refusal("ListMetrics") == "ThrottlingException"
    await asyncio.gather(*readers)
    assert await world.ask("ListMetrics") == {"Metrics": []}
