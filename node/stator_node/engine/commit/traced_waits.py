"""The spans of what a traced request waits for: a quorum, and the disk.

A `group_commit.WaitObserver`, given to a commit only where tracing is on. Invariants: a request has
one span for each group, however many of its writes are in it; nothing is kept once a group is
answered.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from stator_core.errors import DynamoDBError
from stator_node.engine.commit.group_commit import Group
from stator_node.pending import Pending
from stator_node.telemetry import spans
from stator_node.telemetry.spans import Step

DISK: Final = "disk sync"
QUORUM: Final = "quorum"


class TracedWaits:
    """Traces waits for the disk of one process or, with `after_sync`, for a leader's quorum."""

    def __init__(self, after_sync: Callable[[Callable[[], None]], None] | None = None) -> None:
        """`after_sync` calls back when what is written in this iteration is durable on this pod."""
        self._after_sync = after_sync
        self._name = DISK if after_sync is None else QUORUM
        self._waits: dict[Group, dict[Step, Step]] = {}  # by the request's step

    def waits[T](self, group: Group | None, answer: Pending[T]) -> Pending[T]:
        step = spans.current()
        if step is None:
            return answer
        if group is None:
            return step.carry(answer, step.begin(self._name).end)
        waits = self._waits.setdefault(group, {})
        if step not in waits:
            waits[step] = step.begin(self._name)
        return step.carry(answer, partial(self._answered, group))

    def proposed(self, group: Group) -> None:
        if self._after_sync is not None and group in self._waits:
            for wait in self._waits[group].values():
                self._after_sync(wait.begin(DISK).end)

    def _answered(self, group: Group, error: BaseException | None) -> None:
        if isinstance(error, DynamoDBError) and error.http_status < 500:
            error = None  # It is the request's answer, which was held back until now.
        for wait in self._waits.pop(group, {}).values():
            wait.span.set_attribute("stator.group.answers", len(group.waiters))
            wait.end(error)
