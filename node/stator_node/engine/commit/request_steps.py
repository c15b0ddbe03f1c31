"""Runs a heavy request in steps, so that other requests are served in between.

The request is a generator that returns its answer. It yields None to go on in a later slice of the
scheduler, or a `Pending` to go on as soon as that has ended. A light request never yields, and is
answered at once. After a yield, it must check again whatever may have changed meanwhile.

These steps can hold the loop for over 10 ms. A large transaction in one process must be one batch.
A request is validated as a whole, and a stored item is parsed in one call. A large TransactGetItems
or search is read at one moment, and a partition's 16 MB answer is joined in one step. Steps are
sized by the request, not by the stored items. With twenty indexes, several short steps can meet in
one iteration. RocksDB cannot pause in a run of tombstones.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from typing import Any

from stator_core.engine.scheduling import WorkClass
from stator_node.pending import Pending
from stator_node.scheduler import running_scheduler

type RequestSteps[T] = Generator[Pending[Any] | None, None, T]

STEP_BYTES = 256 * 1024  # of items that a step reads, and perhaps parses


class MoreSteps(Exception):
    """A partition has done part of an idempotent request, and must handle the request again."""


def in_steps[T](steps: RequestSteps[T]) -> T | Pending[T]:
    """Return the generator's result, at once or later. Raises, or fails with, what it raises."""
    try:
        first = next(steps)
    except StopIteration as end:
        result: T = end.value
        return result
    later: Pending[T] = Pending()
    _resume_after(first, steps, later)
    return later


def _resume_after[T](
    awaited: Pending[Any] | None, steps: RequestSteps[T], later: Pending[T]
) -> None:
    def resume(_ended: object = None) -> None:
        try:
            following = next(steps)
        except StopIteration as end:
            later.resolve(end.value)
        except Exception as error:  # noqa: BLE001  # The listener answers it.
            later.fail(error)
        else:
            _resume_after(following, steps, later)

    if awaited is None:
        running_scheduler().call_in_slice(WorkClass.PAGES, resume)
    else:
        awaited.listen(resume)


def portions(weights: Iterable[int], weight_max: int = STEP_BYTES) -> list[slice]:
    """Cut a list into runs of at most `weight_max`. A heavier element is a run of its own."""
    found, start, total = [], 0, 0
    for at, weight in enumerate(weights):
        total += weight
        if total > weight_max and at > start:
            found.append(slice(start, at))
            start, total = at, weight
    return [*found, slice(start, None)]
