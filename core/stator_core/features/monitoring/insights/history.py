"""Merges the sketches of all processes by minute, and keeps them for a day in bounded memory.

Sketches are kept by their `Insight`, so insights that are switched off and on again begin empty.
Invariant: the history holds no more than `bytes_max`, and drops the oldest minutes first.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import Final

from stator_core.features.monitoring.insights.key_counter import (
    Grain,
    Measure,
    SketchDelta,
    Weights,
)
from stator_core.features.monitoring.insights.sketch import Sketch
from stator_core.model.tables.table import Insight

MINUTE: Final = 60
KEPT_SECONDS: Final = 86_400
BYTES_MAX: Final = 32 << 20
# These are Python's overhead for each key, and for an empty sketch.
KEY_BYTES: Final = 110
SKETCH_BYTES: Final = 600

Line = tuple[Insight, Measure, Grain]


class History:
    def __init__(self, bytes_max: int = BYTES_MAX) -> None:
        self._bytes_max = bytes_max
        self._lines: dict[Line, dict[int, Sketch]] = {}
        self._ages: deque[tuple[int, Line]] = deque()  # in the order of their making
        self.bytes = 0

    def take(self, delta: SketchDelta, now: float) -> None:
        line, minute = (delta.insight, delta.measure, delta.grain), int(now // MINUTE) * MINUTE
        minutes = self._lines.setdefault(line, {})
        sketch = minutes.get(minute)
        if sketch is None:
            sketch = minutes[minute] = Sketch()
            self._ages.append((minute, line))
        else:
            self.bytes -= _bytes_of(sketch)
        sketch.merge(delta.sketch)
        sketch.trim()
        self.bytes += _bytes_of(sketch)
        self.forget(now)

    def forget(self, now: float) -> None:
        """Drop the oldest sketches while they are over a day old or exceed `bytes_max`."""
        ages = self._ages
        while ages and (self.bytes > self._bytes_max or ages[0][0] < now - KEPT_SECONDS):
            minute, line = ages.popleft()
            self.bytes -= _bytes_of(self._lines[line].pop(minute))
            if not self._lines[line]:
                del self._lines[line]

    def minutes(
        self, insight: Insight, weights: Weights, grain: Grain, start: float, end: float
    ) -> Iterator[tuple[int, Sketch, float]]:
        """Yield the sketches of the minutes that overlap [start, end), each with its weight."""
        for measure, weight in weights.items():
            for minute, sketch in self._lines.get((insight, measure, grain), {}).items():
                if start - MINUTE < minute < end:
                    yield minute, sketch, weight

    def over(
        self, insight: Insight, weights: Weights, grain: Grain, start: float, end: float
    ) -> Sketch:
        """Merge the sketches of `minutes` into one."""
        whole = Sketch()
        for _, sketch, weight in self.minutes(insight, weights, grain, start, end):
            whole.merge(sketch, weight)
        return whole


def _bytes_of(sketch: Sketch) -> int:
    return SKETCH_BYTES + KEY_BYTES * len(sketch.counts) + sum(map(len, sketch.counts))
