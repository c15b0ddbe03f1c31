"""Computes the functions of metric math on numbers, lines (time series) and arrays of lines.

AWS: "Using math expressions with CloudWatch metrics". All lines of one expression have the same
periods. In arithmetic a missing point counts as 0; a result that is not finite is dropped.
"""

from __future__ import annotations

import math
import operator
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import accumulate, pairwise
from typing import Final

from stator_core.features.monitoring.cloudwatch.formulas import ARRAY, NEGATE


@dataclass(frozen=True, slots=True)
class Line:
    """A time series. Its `points` are keyed by the start of their period, oldest first."""

    points: dict[int, float]
    label: str = ""
    properties: tuple[tuple[str, str], ...] = ()  # Dynamic labels can name these.


Value = float | str | Line | list[Line]
Points = Iterable[tuple[int, float | None]]

_OF_EACH: Final[dict[str, Callable[[float], float]]] = {
    NEGATE: operator.neg,
    "ABS": abs,
    "CEIL": math.ceil,
    "FLOOR": math.floor,
    "LOG": math.log,
    "LOG10": math.log10,
}
_OF_TWO: Final[dict[str, Callable[[float, float], float]]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": operator.truediv,
    "^": math.pow,
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "AND": lambda left, right: bool(left and right),
    "OR": lambda left, right: bool(left or right),
}


def _mean(values: Sequence[float]) -> float:
    return sum(values) / len(values)


def _deviation(values: Sequence[float]) -> float:
    mean = _mean(values)
    return math.sqrt(_mean([(each - mean) ** 2 for each in values]))


# These reduce a line to a number, and an array to a line.
_OF_ALL: Final[dict[str, Callable[[Sequence[float]], float]]] = {
    "SUM": sum,
    "AVG": _mean,
    "MIN": min,
    "MAX": max,
    "STDDEV": _deviation,
    "DATAPOINT_COUNT": len,
}
# These take the seconds and the difference between a point and the one before it.
_OF_STEPS: Final[dict[str, Callable[[int, float], float]]] = {
    "DIFF": lambda _, change: change,
    "DIFF_TIME": lambda seconds, _: seconds,
    "RATE": lambda seconds, change: change / seconds,
}
FILLING: Final = ("FILL", "TIME_SERIES")  # These make a point for every period.
NAMES: Final = frozenset(
    {*_OF_EACH, *_OF_TWO, *_OF_ALL, *_OF_STEPS, *FILLING, ARRAY}
    | {"IF", "METRIC_COUNT", "PERIOD", "REMOVE_EMPTY", "RUNNING_SUM"}
)


def call(name: str, operands: list[Value], periods: range) -> Generator[None, None, Value]:
    """Apply a function, and pause after each line of an array. An undefined number is NaN.

    Raises ValueError for operands that the function does not take.
    """
    if name == ARRAY:
        return [line for each in operands for line in lines_of(each)]
    match name, operands:
        case _, [list(lines)] if name in _OF_ALL:
            return _across(_OF_ALL[name], lines)
        case "METRIC_COUNT", [list(lines)]:
            return float(len(lines))
        case "REMOVE_EMPTY", [list(lines)]:
            return [line for line in lines if line.points]
    arrays = [each for each in operands if isinstance(each, list)]
    if len(arrays) > 1 or (arrays and name == "PERIOD"):
        raise _not_taken(name)
    if not arrays:
        return _of_single(name, operands, periods)
    results: list[Line] = []
    for line in arrays[0]:
        own = [line if isinstance(each, list) else each for each in operands]
        results += (
            replace(line, points=each.points) for each in lines_of(_of_single(name, own, periods))
        )
        yield
    return results


def lines_of(value: Value) -> list[Line]:
    if isinstance(value, float | str):
        raise ValueError("a time series is needed here; TIME_SERIES makes one of a number")
    return value if isinstance(value, list) else [value]


def _of_single(name: str, operands: Sequence[Value], periods: range) -> Value:
    match name, operands:
        case _, [float() | Line()] if name in _OF_EACH:
            return _pointwise(_OF_EACH[name], operands)
        case _, [float() | Line(), float() | Line()] if name in _OF_TWO:
            return _pointwise(_OF_TWO[name], operands)
        case _, [Line(points)] if name in _OF_ALL:
            return _tried(_OF_ALL[name], list(points.values()))
        case _, [Line(points)] if name in _OF_STEPS:
            steps = pairwise(points.items())
            return _line((at, _OF_STEPS[name](at - t, new - old)) for (t, old), (at, new) in steps)
        case "RUNNING_SUM", [Line(points)]:
            return _line(zip(points, accumulate(points.values()), strict=True))
        case "PERIOD", [Line()]:
            return float(periods.step)
        case "TIME_SERIES", [float(number)]:
            return _line((at, number) for at in periods)
        case "FILL", [Line(points), (float() | Line()) as other]:
            return _line((at, points.get(at, _at(other, at, None))) for at in periods)
        case "FILL", [Line(points), ("REPEAT" | "LINEAR") as how]:
            return _line(_continued(points, periods, is_linear=how == "LINEAR"))
        case "IF", [_, _] | [_, _, _] if not any(isinstance(it, str) for it in operands):
            return _chosen(*operands)
    raise _not_taken(name)


def _not_taken(name: str) -> ValueError:
    return ValueError(f"Unsupported operand type(s) for {'-' if name == NEGATE else name}")


def _line(points: Points) -> Line:
    return Line({at: float(it) for at, it in points if it is not None and math.isfinite(it)})


def _tried(function: Callable[..., float], *operands: object) -> float:
    with suppress(ArithmeticError, ValueError):
        return float(function(*operands))
    return math.nan


def _at(value: Value | None, at: int, absent: float | None) -> float | None:
    if isinstance(value, Line):
        return value.points.get(at, absent)
    return value if isinstance(value, float) else None


def _times(values: Iterable[Value]) -> list[int]:
    return sorted({at for each in values if isinstance(each, Line) for at in each.points})


def _pointwise(function: Callable[..., float], operands: Sequence[Value]) -> Value:
    if not any(isinstance(each, Line) for each in operands):
        return _tried(function, *operands)
    return _line(
        (at, _tried(function, *[_at(each, at, 0.0) for each in operands]))
        for at in _times(operands)
    )


def _across(function: Callable[[Sequence[float]], float], lines: list[Line]) -> Line:
    values: dict[int, list[float]] = {}
    for line in lines:
        for at, value in line.points.items():
            values.setdefault(at, []).append(value)
    return _line((at, _tried(function, values[at])) for at in sorted(values))


def _chosen(condition: Value, then: Value, otherwise: Value | None = None) -> Value:
    if isinstance(condition, Line):
        return _line(
            (at, _at(then, at, 0.0) if holds else _at(otherwise, at, None))
            for at, holds in condition.points.items()
        )
    return then if condition else Line({}) if otherwise is None else otherwise


def _continued(points: dict[int, float], periods: range, *, is_linear: bool) -> Points:
    """Fill gaps by interpolation if `is_linear`, or else by repeating each point, also the last."""
    for (begin, first), (end, last) in pairwise(points.items()):
        slope = (last - first) / (end - begin) if is_linear else 0.0
        yield from ((at, first + slope * (at - begin)) for at in range(begin, end, periods.step))
    if points:
        begin, first = next(reversed(points.items()))
        end = begin + 1 if is_linear else periods.stop
        yield from ((at, first) for at in range(begin, end, periods.step))
