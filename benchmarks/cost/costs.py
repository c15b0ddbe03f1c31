"""Turns the counts of periods into the cost of one request, and costs into rows of a table."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from cost.callgrind import ROLES, Dump

CALLS = ("writes", "callbacks", "threads")  # to sockets; of the event loop; calls in another thread
COLUMNS = ("case", "request", *ROLES, "all", "before", "ratio", *CALLS)
Request = tuple[str, str]  # the case, and the kind of request


@dataclass(frozen=True)
class Cost:
    by_role: dict[str, float]
    by_function: Counter[str]
    calls: dict[str, float]

    @property
    def instructions(self) -> float:
        return sum(self.by_role.values())


def of_requests(of_few: Sequence[Dump], of_many: Sequence[Dump]) -> dict[Request, Cost]:
    """Compare the periods of a run with few requests and those of a run with many."""
    costs = {}
    for few, many in zip(of_few, of_many, strict=True):
        more = many.label["requests"] - few.label["requests"]
        functions = many.by_function - few.by_function
        costs[many.label["case"], many.label["kind"]] = Cost(
            {role: (many.by_role[role] - few.by_role[role]) / more for role in ROLES},
            Counter({name: count // more for name, count in functions.items()}),
            {name: (many.label.get(name, 0) - few.label.get(name, 0)) / more for name in CALLS},
        )
    return costs


def rows(costs: Mapping[Request, Cost], before: Mapping[Request, Cost]) -> Iterator[list[str]]:
    for request, cost in costs.items():
        counts = [f"{round(each):,}" for each in (*cost.by_role.values(), cost.instructions)]
        compared = ["", ""]
        if other := before.get(request):
            compared = [
                f"{other.instructions:,.0f}",
                f"{cost.instructions / other.instructions:.3f}",
            ]
        yield [*request, *counts, *compared, *(f"{each:.1f}" for each in cost.calls.values())]


def python_name(function: str) -> str:
    """Turn mypyc's name of a C function back into `module.Class.method`."""
    return re.sub(r"^CPyDef_|_____mypyc_generator_helper__", "", function).replace("___", ".")
