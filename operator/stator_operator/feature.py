"""What a directory of `FEATURES` (`resources/custom_resources.py`) adds to the operator."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from stator_operator.each_pool import Doing
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key, Reconcile


@dataclass(frozen=True, slots=True)
class Feature:
    """A further kind of object.

    `of_pool` and `of_child` return its objects that a change of a pool or a child concerns.
    """

    kind: str
    reconcile: Reconcile
    of_pool: Callable[[Object], Iterable[Key]]
    of_child: Callable[[Object], Iterable[Key]]
    for_each_pool: Doing
