"""What is remembered of a recovery, on every surviving node and in the control store. Version 1."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

import orjson

from stator_core.engine.system_partition.records import SYSTEM_NAME
from stator_core.model.formats import log_format

VERSION: Final = 1
RECOVERIES_KEY: Final = b"recoveries"
RECOVERIES_KEPT: Final = 4
DOUBTFUL_ITEMS_MAX: Final = 100
# A survivor gives up no more. Beyond that the fault may be in the reader, and not in the items.
DAMAGED_ITEMS_MAX: Final = 100
# Losses go by name. This follows that of a table or index that is kept, or has a successor.
OF_DELETED: Final = " (deleted)"
# The lost replicas may have counted further than the survivors know. So terms, epochs and
# identifiers go on this far above the greatest that is known.
MARGIN: Final = 1_000_000


class LostNode(NamedTuple):
    node_id: str
    zone: str = ""
    pod: str = ""


class TableLoss(NamedTuple):
    """A table or index that may lack the writes after `since`, or with 0 any of its items."""

    name: str
    table_name: str
    since: float
    strong_group: str = ""


class DoubtfulItem(NamedTuple):
    """An item whose transaction is rolled back here, though it may be committed elsewhere."""

    table_name: str
    key: str  # DynamoDB's JSON; empty if the table has an encryption key of its own
    transaction: str


class DamagedItem(NamedTuple):
    """An item that was given up, because its only surviving copy could not be read."""

    table_name: str
    key: str  # as that of a `DoubtfulItem`
    logged_as: str


@dataclass(frozen=True)
class Recovery:
    """One recovery. It is finished once a node has reached `epoch`, which deposes the supervisor.

    `is_audited`: it was asked for through a gateway, whose audit has therefore seen it.
    `by_identifier` has the times of `losses` again, since a deleted table may change its name.
    A survivor may add to `damaged_items` after the end.
    """

    plan_id: str
    epoch: int
    confirmed_at: float
    confirmed_by: str
    is_audited: bool = False
    lost_nodes: tuple[LostNode, ...] = ()
    losses: tuple[TableLoss, ...] = ()
    doubtful_items: tuple[DoubtfulItem, ...] = ()
    by_identifier: tuple[tuple[int, float], ...] = ()
    damaged_items: tuple[DamagedItem, ...] = ()

    @property
    def includes_system(self) -> bool:
        return any(each.name == SYSTEM_NAME for each in self.losses)

    def extended(
        self,
        lost_nodes: Iterable[LostNode] = (),
        losses: Iterable[TableLoss] = (),
        doubtful_items: Iterable[DoubtfulItem] = (),
        by_identifier: Iterable[tuple[int, float]] = (),
        damaged_items: Iterable[DamagedItem] = (),
    ) -> Recovery:
        """Add what a later round has found. A table keeps the earliest time of its partitions."""
        nodes = {each.node_id: each for each in (*lost_nodes, *self.lost_nodes)}
        latest_first = sorted((*self.losses, *losses), key=lambda each: -each.since)
        items = sorted({*self.doubtful_items, *doubtful_items})
        return replace(
            self,
            lost_nodes=tuple(sorted(nodes.values())),
            losses=tuple(sorted({each.name: each for each in latest_first}.values())),
            doubtful_items=tuple(items[:DOUBTFUL_ITEMS_MAX]),
            by_identifier=tuple(earliest_times((*self.by_identifier, *by_identifier)).items()),
            damaged_items=tuple(sorted({*self.damaged_items, *damaged_items})),
        )

    def to_json(self) -> dict[str, Any]:
        lists = ("lost_nodes", "losses", "doubtful_items", "damaged_items")
        listed = {name: [each._asdict() for each in getattr(self, name)] for name in lists}
        members = {"version": VERSION, **vars(self), **listed}
        optional = ("by_identifier", "damaged_items")
        return {name: each for name, each in members.items() if each or name not in optional}

    @classmethod
    def from_json(cls, members: Mapping[str, Any]) -> Recovery:
        """Read a recovery from JSON. Raises ValueError for another version."""
        _check_version(members)
        return cls(
            members["plan_id"],
            members["epoch"],
            members["confirmed_at"],
            members["confirmed_by"],
            members["is_audited"],
            tuple(LostNode(**each) for each in members["lost_nodes"]),
            tuple(TableLoss(**each) for each in members["losses"]),
            tuple(DoubtfulItem(**each) for each in members["doubtful_items"]),
            tuple((key, since) for key, since in members.get("by_identifier", ())),
            tuple(DamagedItem(**each) for each in members.get("damaged_items", ())),
        )


def earliest_times(losses: Iterable[tuple[int, float]]) -> dict[int, float]:
    return dict(sorted(losses, reverse=True))


def encode(**members: object) -> bytes:
    """Return the value that a node or the control store keeps under RECOVERIES_KEY."""
    return log_format.with_checksum(RECOVERIES_KEY, orjson.dumps({"version": VERSION, **members}))


def decode(stored: bytes) -> dict[str, Any]:
    """Decode the stored record. Raises log_format.LogDamaged, or ValueError for another version."""
    members: dict[str, Any] = orjson.loads(log_format.without_checksum(RECOVERIES_KEY, stored))
    _check_version(members)
    return members


def _check_version(members: Mapping[str, Any]) -> None:
    if (version := members["version"]) != VERSION:
        raise ValueError(f"a recovery is of version {version}, this code reads {VERSION}")


def merged(copies: Iterable[Recovery]) -> tuple[Recovery, ...]:
    """Return the latest recoveries, oldest first, each with all that any copy of it says."""
    by_epoch: dict[int, Recovery] = {}
    for each in copies:
        if (known := by_epoch.setdefault(each.epoch, each)) != each:
            by_epoch[each.epoch] = known.extended(
                each.lost_nodes,
                each.losses,
                each.doubtful_items,
                each.by_identifier,
                each.damaged_items,
            )
    return tuple(by_epoch[epoch] for epoch in sorted(by_epoch)[-RECOVERIES_KEPT:])
