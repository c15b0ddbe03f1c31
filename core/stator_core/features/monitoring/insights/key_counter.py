"""Counts the keys of one table or global index in one process, and encodes the counts.

It keeps a sketch for each measure and grain, which travels to `history.py` as JSON. Keys stay in
their stored form until a report names them, because decoding all of them would be slow.
"""

from __future__ import annotations

from binascii import a2b_base64, b2a_base64
from collections import defaultdict
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple, get_args

from stator_core.features.monitoring.insights.sketch import Sketch
from stator_core.model.keys.key_format import PREFIX_BYTES, Layout, end_of
from stator_core.model.tables.table import THROTTLED_KEYS, Index, Insight, Table
from stator_core.model.values.item import Item

Measure = Literal["read", "write", "throttled"]  # The first two count units, the last events.
Grain = Literal["partition", "item"]  # An item's key includes the sort key.
Weights = dict[Measure, float]

# AWS: Developer Guide, "CloudWatch contributor insights for DynamoDB: How it works".
ACCESSED: Final[Weights] = {"read": 1.0, "write": 3.0}
THROTTLED: Final[Weights] = {"throttled": 1.0}


@dataclass(frozen=True, slots=True)
class Subject:
    """A table or a global index that has insights."""

    table: Table
    index: Index | None
    insight: Insight

    @property
    def name(self) -> str:
        return self.table.name if self.index is None else f"{self.table.name}/{self.index.name}"

    @property
    def index_name(self) -> str | None:
        return None if self.index is None else self.index.name

    @property
    def grains(self) -> tuple[Grain, ...]:
        has_sort_key = (self.index or self.table).key_schema.range
        return ("partition", "item") if has_sort_key else ("partition",)

    def key_of(self, grain: Grain, stored: bytes) -> Item:
        """Decode a key of one of its sketches into attributes."""
        schema, identifier = (self.index or self.table).key_schema, self.insight.identifier
        if grain == "partition":
            return Layout(identifier, schema.hash, ()).decode(stored)
        if self.index is None:
            return Layout(identifier, schema.hash, schema.range).decode(stored)
        # In an index the item's key follows, so the sort key is terminated like a partition key.
        return Layout(identifier, schema.attributes, ()).decode(stored)


def subjects_of(table: Table) -> list[Subject]:
    if not table.insights:
        return []
    found = ((index, table.insight(index)) for index in (None, *table.global_secondary_indexes))
    return [Subject(table, index, insight) for index, insight in found if insight is not None]


class SketchDelta(NamedTuple):
    insight: Insight
    measure: Measure
    grain: Grain
    sketch: Sketch


class KeyCounter:
    def __init__(self, subject: Subject) -> None:
        schema = (subject.index or subject.table).key_schema
        self._insight = subject.insight
        self._counts_access = subject.insight.mode != THROTTLED_KEYS
        self._is_index = subject.index is not None
        self._hashed = tuple(each.type for each in schema.hash)
        self._ordered = tuple(each.type for each in schema.range)
        self._partitions: dict[Measure, Sketch] = defaultdict(Sketch)
        self._items: dict[Measure, Sketch] = defaultdict(Sketch)

    def see(self, key: bytes, is_write: bool, units: float, is_throttled: bool) -> None:
        """Count the stored key of an item or index entry, or a Query's partition key prefix."""
        measure: Measure
        if is_throttled:
            measure, units = "throttled", 1.0
        elif self._counts_access and units > 0:
            measure = "write" if is_write else "read"
        else:
            return
        end = end_of(self._hashed, key, PREFIX_BYTES)
        self._partitions[measure].add(key[:end], units)
        if self._ordered and end < len(key):
            if self._is_index:
                key = key[: end_of(self._ordered, key, end)]
            self._items[measure].add(key, units)

    def drain(self) -> list[SketchDelta]:
        """Return the sketches of the keys counted since the last call."""
        grains: dict[Grain, dict[Measure, Sketch]]
        grains = {"partition": self._partitions, "item": self._items}
        deltas = []
        for grain, sketches in grains.items():
            for measure, sketch in sketches.items():
                sketch.trim()
                deltas.append(SketchDelta(self._insight, measure, grain, sketch))
            sketches.clear()
        return deltas


def to_json(delta: SketchDelta) -> list[Any]:
    insight, sketch = delta.insight, delta.sketch
    counts = {b2a_base64(key, newline=False).decode(): n for key, n in sketch.counts.items()}
    setting = [insight.identifier, insight.mode, insight.since]
    return [setting, delta.measure, delta.grain, sketch.total, sketch.error, counts]


def from_json(said: list[Any]) -> SketchDelta | None:
    """Return None for a newer version's measure. Raises ValueError or TypeError if malformed."""
    setting, measure, grain, total, error, counts = said
    if measure not in get_args(Measure) or grain not in get_args(Grain):
        return None
    sketch = Sketch()
    sketch.total, sketch.error = float(total), float(error)
    sketch.counts = {a2b_base64(key): float(count) for key, count in counts.items()}
    return SketchDelta(Insight(*setting), measure, grain, sketch)
