"""The version counters of the supervisor's record, kept by it and by every storage node.

    counters   in the family "meta", with a checksum: JSON, version 1

Nodes are told when the record changes, and repeat it in their reports. So a supervisor that starts
on an old copy of its folder finds out (`supervisor/record_check.py`).
"""

from __future__ import annotations

from dataclasses import asdict, astuple, dataclass
from typing import Any

import orjson

from stator_core.model.formats import log_format
from stator_node.interfaces import ItemStore, Operation

VERSION = 1
COUNTERS_KEY = b"counters"
COUNTERS = "counters"  # a member of the report of every node that keeps them


@dataclass(frozen=True, slots=True)
class Counters:
    """`revision` grows with each change of tables or partitions. The others were never given."""

    revision: int = 0
    next_identifier: int = 0
    next_partition_id: int = 0

    def merged(self, other: Counters) -> Counters:
        """The greater of each."""
        return Counters(*map(max, astuple(self), astuple(other)))

    def to_json(self) -> dict[str, int]:
        return {"version": VERSION, **asdict(self)}

    def operation(self) -> Operation:
        """What stores them."""
        return (
            "meta",
            COUNTERS_KEY,
            log_format.with_checksum(COUNTERS_KEY, orjson.dumps(self.to_json())),
        )


def from_json(members: dict[str, Any]) -> Counters:
    """Later versions may only add members. Raises KeyError, ValueError."""
    return Counters(
        int(members["revision"]), int(members["next_identifier"]), int(members["next_partition_id"])
    )


def reported(report: dict[str, Any]) -> Counters:
    """Those of a node's report; zeros where the node is of a release that keeps none."""
    return from_json(report[COUNTERS]) if COUNTERS in report else Counters()


def read(store: ItemStore) -> Counters:
    """What is stored, or zeros. Raises log_format.LogDamaged."""
    stored = store.get_from("meta", COUNTERS_KEY)
    if stored is None:
        return Counters()
    return from_json(orjson.loads(log_format.without_checksum(COUNTERS_KEY, stored)))
