"""Offers CloudWatch's operations by name, and runs the evaluation of alarms.

Invariants: an operation that reads sees what every storage node has counted until then; only a few
read at a time, so that dashboards cannot take the process' memory.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.features.monitoring.cloudwatch import metric_operations
from stator_core.features.monitoring.cloudwatch.computing import Work
from stator_core.json_types import Members
from stator_core.services import MONITORING, ServiceError
from stator_node import maintenance, periodic
from stator_node.engine.storage.records import Records
from stator_node.engine.usage.deltas import ROUND_SECONDS
from stator_node.features.monitoring.cloudwatch.alarms import KIND, Alarms
from stator_node.features.monitoring.cloudwatch.reading import done
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import ApiOperation, Caller, Clock, ItemStore, StorageFailed
from stator_node.pending import Pending, Tasks
from stator_node.scheduler import running_scheduler

READING_MAX: Final = 2
WAITING_MAX: Final = 100

Reading = Callable[[Members], Awaitable[Members]]


class Monitoring:
    def __init__(
        self,
        store: ItemStore,
        storage_failed: Callable[[StorageFailed], None],
        history: History,
        gather: Callable[[], Awaitable[None]],
        clock: Clock,
    ) -> None:
        """`gather` brings the history up to date."""
        self.alarms = Alarms(Records(store, KIND, storage_failed), history, clock)
        self._history = history
        self._gather = gather
        self._clock = clock
        self._tasks = Tasks()
        self._turns = asyncio.Semaphore(READING_MAX)
        self._readers = 0

    def operations(self) -> dict[str, ApiOperation]:
        alarms = self.alarms
        reading: dict[str, Reading] = {
            "GetMetricData": partial(self._compute, metric_operations.get_metric_data),
            "GetMetricStatistics": partial(self._compute, metric_operations.get_metric_statistics),
            "ListMetrics": partial(self._compute, metric_operations.list_metrics),
            "DescribeAlarms": alarms.describe,
            "DescribeAlarmsForMetric": alarms.describe_for_metric,
        }
        at_once: dict[str, Callable[[Members, Caller], Members]] = {
            "PutMetricAlarm": alarms.put,
            "DeleteAlarms": alarms.delete,
            "EnableAlarmActions": partial(alarms.switch_actions, True),
            "DisableAlarmActions": partial(alarms.switch_actions, False),
            "SetAlarmState": alarms.set_state,
            "TagResource": alarms.tag,
            "UntagResource": alarms.untag,
            "ListTagsForResource": alarms.list_tags,
        }
        operations: dict[str, ApiOperation] = {
            **{name: partial(self._start, each) for name, each in reading.items()},
            **{name: partial(_answer, each) for name, each in at_once.items()},
        }
        return {f"{MONITORING}:{name}": each for name, each in operations.items()}

    async def run(self) -> None:
        """Evaluate alarms until cancelled, and then cancel the reads under way too."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self.alarms.stop()
            self._tasks.cancel()

    async def _run_rounds(self) -> None:
        while True:
            await maintenance.sleep(ROUND_SECONDS)
            self.alarms.evaluate_if_due()

    def _start(self, read: Reading, body: Members, _: Caller) -> Pending[bytes]:
        if self._readers >= READING_MAX + WAITING_MAX:
            raise ServiceError("ThrottlingException", "Rate exceeded", "Throttling")
        self._readers += 1
        return self._tasks.start(self._read(read, body))

    async def _read(self, read: Reading, body: Members) -> bytes:
        try:
            await self._gather()
            await running_scheduler().next_slice(WorkClass.PAGES)
            async with self._turns:
                return orjson.dumps(await read(body))
        finally:
            self._readers -= 1

    async def _compute(
        self, operation: Callable[[Members, float], Work[Members]], body: Members
    ) -> Members:
        return await done(operation(body, self._clock.now()), self._history)


def _answer(operation: Callable[[Members, Caller], Members], body: Members, by: Caller) -> bytes:
    return orjson.dumps(operation(body, by))
