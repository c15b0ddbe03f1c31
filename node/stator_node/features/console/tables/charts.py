"""Places lines and axes in a picture. `metrics/chart.html` writes them as SVG and as a table."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby
from typing import Final, NamedTuple

DAY: Final = 86_400
_TIME_STEPS: Final = (300, 900, 1800, 3600, 10_800, 21_600, DAY, 2 * DAY, 3 * DAY)
_TIME_TICKS_MAX: Final = 6


class Line(NamedTuple):
    """A chart's line. `values` are by the start of their periods; a missing period is a gap."""

    label: str
    values: Mapping[int, float]
    is_limit: bool = False


def figure(value: float) -> str:
    """Format a value with three significant digits, or as a whole number from 100 on."""
    if value == 0 or abs(value) >= 100:
        return f"{value:,.0f}"
    decimals = 2 - math.floor(math.log10(abs(value)))
    return f"{value:.{decimals}f}".rstrip("0").removesuffix(".")


@dataclass(frozen=True)
class Chart:
    title: str
    unit: str
    periods: range
    lines: list[Line]

    width, height = 380, 180
    left, right, top, bottom = 44, 366, 10, 154

    def levels(self) -> list[tuple[float, str]]:
        """Return the height and the text of each mark of the vertical axis."""
        step, steps = self._scale()
        marks = (step * each for each in range(steps + 1))
        return [(self._y(each, step * steps), _short(each)) for each in marks]

    def times(self) -> list[tuple[float, str]]:
        first, last = self.periods[0], self.periods[-1]
        step = next((it for it in _TIME_STEPS if (last - first) / it <= _TIME_TICKS_MAX), 7 * DAY)
        form = "%b %d" if step >= DAY else "%H:%M"
        marks = range(math.ceil(first / step) * step, last + 1, step)
        return [(self._x(at), f"{datetime.fromtimestamp(at, UTC):{form}}") for at in marks]

    def strokes(self, line: Line) -> Iterator[list[tuple[float, float]]]:
        """Yield each run of a line's points between two gaps."""
        step, steps = self._scale()
        for is_there, run in groupby(self.periods, line.values.__contains__):
            if is_there:
                yield [(self._x(at), self._y(line.values[at], step * steps)) for at in run]

    def rows(self) -> Iterator[tuple[float, str, list[str]]]:
        """Yield the place, time and figures of each period with activity, the newest first."""
        for at in reversed(self.periods):
            if any(line.values.get(at) for line in self.lines if not line.is_limit):
                cells = [figure(it.values[at]) if at in it.values else "" for it in self.lines]
                yield self._x(at), f"{datetime.fromtimestamp(at, UTC):%b %d %H:%M}", cells

    def highest(self, line: Line) -> str:
        return figure(max(line.values.values(), default=0))

    @property
    def period_width(self) -> float:
        return round((self.right - self.left) / (len(self.periods) - 1), 1)

    def _scale(self) -> tuple[float, int]:
        """Return a round step, and how many of them reach the highest value."""
        most = max((it for line in self.lines for it in line.values.values()), default=0) or 1
        power = 10.0 ** math.floor(math.log10(most / 4))
        step = next(power * each for each in (1, 2, 5, 10, 20) if power * each * 4 >= most)
        return step, math.ceil(round(most / step, 9))

    def _x(self, at: int) -> float:
        share = (at - self.periods[0]) / (self.periods[-1] - self.periods[0])
        return round(self.left + share * (self.right - self.left), 1)

    def _y(self, value: float, most: float) -> float:
        return round(self.bottom - value / most * (self.bottom - self.top), 1)


def _short(value: float) -> str:
    for size, letter in ((1e9, "G"), (1e6, "M"), (1e3, "k")):
        if value >= size:
            return figure(value / size) + letter
    return figure(value)
