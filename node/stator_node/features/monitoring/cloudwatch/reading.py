"""Runs the core's `Work` on the history, a step in each iteration of the loop."""

from __future__ import annotations

from typing import Any

from stator_core.engine.scheduling import WorkClass
from stator_core.features.monitoring.cloudwatch import history_format
from stator_core.features.monitoring.cloudwatch.computing import Find, Read, Work
from stator_core.model.samples import Series
from stator_node.features.monitoring.usage.history import History
from stator_node.scheduler import running_scheduler


async def done[T](work: Work[T], history: History, work_class: WorkClass = WorkClass.PAGES) -> T:
    """Run the work to its end, and return its result. Raises its errors, and StorageFailed."""
    answer: Any = None
    while True:
        try:
            asked = work.send(answer)
        except StopIteration as end:
            result: T = end.value
            return result
        await running_scheduler().next_slice(work_class)
        if isinstance(asked, Read):
            answer = history.minutes(*asked)
        else:
            answer = None if asked is None else await _found(asked, history)


async def _found(asked: Find, history: History) -> list[Series]:
    metric, found = asked.search.metric, []
    prefix = b"" if metric is None else history_format.metric_prefix(metric)
    async for _, series in history.listed(asked.since, prefix, asked.after.encode()):
        if asked.search.finds(series):
            found.append(series)
            if len(found) == asked.most:
                break
    return found
