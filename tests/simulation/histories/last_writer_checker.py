"""The last writer wins, checked by what clients did and saw. It knows nothing of versions.

A write is *surely later* than another of its item if it returned the other's value, or began after
the other's answer in the same Region, or after it by every clock. An item must end as a write left
it that has no surely later one, and no stream may show two values against that order.
"""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from math import inf

from simulation.promise import PromiseBroken


@dataclass(slots=True)
class Write:
    """No two have the same `value`; a deletion has none. One that `is_kept` must not be lost.

    `began` and `ended` are true times. No clock stood below `earliest` since it began, and none
    above `latest` until it was answered.
    """

    region: str
    value: str | None
    began: float
    earliest: float
    expires: bool = False
    ended: float = inf
    latest: float = inf
    replaced: str | None = None
    is_kept: bool = False

    def is_later_than(self, other: Write) -> bool:
        return (
            (self.replaced is not None and self.replaced == other.value)
            or (self.region == other.region and self.began > other.ended)
            or self.earliest > other.latest
        )


def check_item(name, writes, value, streams) -> None:
    """`value` is the item's at the end. `streams` has each Region's (old, new) values of it."""
    shown = {new for records in streams.values() for _, new in records if new}
    kept = [each for each in writes if each.is_kept or each.value in shown]
    last = [each for each in writes if not any(other.is_later_than(each) for other in kept)]
    allowed = {None if each.expires else each.value for each in last}
    if value not in allowed and (kept or value):
        harm = "is resurrected" if allowed == {None} else "has lost its winner"
        raise PromiseBroken(f"item {name} {harm}: it is {value} after {writes}")
    by_value = {each.value: each for each in writes}
    for region, records in streams.items():
        if fault := _fault_of(records, by_value, value):
            raise PromiseBroken(f"the stream of {region} {fault}, item {name}: {records}")


def _fault_of(records, by_value, value) -> str:
    values = [new for _, new in records if new]
    if len(set(values)) < len(values) or any(old == new for old, new in records):
        return "has a double"
    if not set(values) <= by_value.keys():
        return "has what nobody wrote"
    if any(by_value[a].is_later_than(by_value[b]) for a, b in itertools.combinations(values, 2)):
        return "is out of order"
    if [None, *(new for _, new in records)] != [*(old for old, _ in records), value]:
        return "has a gap"
    return ""
