"""Whether a SELECT reads by key, and by which: its WHERE, split into branches.

IN on a key gives a branch for each value, and an OR with a key under it one for each side. The
statement reads by key if every branch has `=` on the partition key and at most one condition on the
sort key. Otherwise it is one Scan. Called by `select.py`. Branches multiply, so no more than
`_KEPT_MAX` are ever made.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice, product
from typing import Final

from stator_core.limits import IN_OPERANDS_MAX
from stator_core.model.expressions.syntax import And, Comparison, ConditionTree, In, Or, Path
from stator_core.requests.partiql.key_tests import KeyTest, key_test, paths_in
from stator_core.requests.partiql.operands import Values

_KEPT_MAX: Final = IN_OPERANDS_MAX  # more than a statement may have


@dataclass(frozen=True, slots=True)
class Branch:
    """Conditions that hold together."""

    partition: KeyTest | None = None
    sort: KeyTest | None = None
    filters: tuple[ConditionTree, ...] = ()


class _NeedsScan(Exception):
    """Some branch cannot be read by key."""


class Splitting:
    """One WHERE under one key, whose attributes are given by their placeholders.

    `branches` is None for a Scan. `by_value`: two conditions on one key have met, which are one if
    their values are equal; so the outcome holds for these values only.
    """

    def __init__(self, where: ConditionTree | None, key_names: list[str], values: Values) -> None:
        self._key_names = key_names
        self._values = values
        self.by_value = False
        self.branches: list[Branch] | None
        try:
            branches = [Branch()] if where is None else self._split(where)
        except _NeedsScan:
            branches = [Branch()]
        self.branches = branches if all(each.partition for each in branches) else None

    def _split(self, tree: ConditionTree) -> list[Branch]:
        if isinstance(tree, And | Or):
            sides = list(map(self._split, tree.conditions))
            if not any(each.partition or each.sort for side in sides for each in side):
                return [Branch(filters=(tree,))]
            if isinstance(tree, And):
                return self._all(sides)
            return _kept([each for side in sides for each in side])
        if not any(path.elements[0] in self._key_names for path in paths_in(tree)):
            return [Branch(filters=(tree,))]
        if isinstance(tree, In) and isinstance(tree.operand, Path):
            return [self._keyed(Comparison("=", tree.operand, each)) for each in tree.candidates]
        return [self._keyed(tree)]

    def _keyed(self, tree: ConditionTree) -> Branch:
        test = key_test(tree)
        if test is not None and test.name in self._key_names[1:]:
            return Branch(sort=test)
        if test is not None and test.name == self._key_names[0] and test.operator == "=":
            return Branch(partition=test)
        raise _NeedsScan

    def _all(self, sides: list[list[Branch]]) -> list[Branch]:
        joined = [Branch()]
        for position, side in enumerate(sides):
            if len(side) > 1 and any(self._repeats(side, each) for each in sides[:position]):
                continue
            pairs = list(islice(product(joined, side), _KEPT_MAX))
            if len(pairs) == _KEPT_MAX:
                pairs += product(_kinds(joined), _kinds(side))
            joined = _kept([self._both(*pair) for pair in pairs])
        return joined

    def _both(self, one: Branch, other: Branch) -> Branch:
        for first, second in ((one.partition, other.partition), (one.sort, other.sort)):
            if first and second and not self._same(first, second):
                raise _NeedsScan
        filters = one.filters + other.filters
        return Branch(one.partition or other.partition, one.sort or other.sort, filters)

    def _repeats(self, side: list[Branch], earlier: list[Branch]) -> bool:
        return len(side) == len(earlier) and all(
            not (one.filters or other.filters)
            and self._same(one.partition, other.partition)
            and self._same(one.sort, other.sort)
            for one, other in zip(side, earlier, strict=True)
        )

    def _same(self, one: KeyTest | None, other: KeyTest | None) -> bool:
        if one is None or other is None or one.operator != other.operator:
            return one is other
        self.by_value = True
        pairs = zip(one.operands, other.operands, strict=True)
        return all(self._values[first] == self._values[second] for first, second in pairs)


def _kept(branches: list[Branch]) -> list[Branch]:
    """Bound the branches. Too many are never read, so it only matters whether one needs a Scan."""
    return branches[:_KEPT_MAX] + _kinds(branches[_KEPT_MAX:])


def _kinds(branches: list[Branch]) -> list[Branch]:
    """Return the last branch with, and the last without, a condition on each key."""
    return list({(not each.partition, not each.sort): each for each in branches}.values())
