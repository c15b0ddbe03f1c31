"""Keeps the mappings of deleted Trigger objects for a day, in case a backup brings them back.

    kept-trigger/UUID   a record of the control store, version 1: that of `service.py`, and "until"

Its table goes on naming such a mapping, so the partitions keep its cursors. No node has its
definition, so nothing is sent, listed or measured. The stream keeps a day's records anyway.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.features.triggers.trigger import Trigger, trigger_of
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_node.engine.storage.records import Record, Records
from stator_node.interfaces import ItemStore, StorageFailed

OF_A_TABLE_MAX: Final = 20
OF_THE_POOL_MAX: Final = 1_000


class KeptPositions:
    """The kept mappings. Every change may raise StorageFailed."""

    def __init__(self, store: ItemStore, storage_failed: Callable[[StorageFailed], None]) -> None:
        self.records = Records(store, "kept-trigger", storage_failed)

    def add(self, record: Record, uuid: str, now: float) -> None:
        """Keep a deleted object's mapping, and drop the oldest ones beyond the limits."""
        newest = sorted(self.records, key=lambda it: self.records[it]["until"], reverse=True)
        table_id = record["trigger"]["table_id"]
        of_table = [it for it in newest if self.records[it]["trigger"]["table_id"] == table_id]
        surplus = of_table[OF_A_TABLE_MAX - 1 :] or newest[OF_THE_POOL_MAX - 1 :]
        kept = record | {"until": now + STREAM_RETENTION_SECONDS}
        self.records.save({**dict.fromkeys(surplus), uuid: kept})

    def of_owner(self, owner: str) -> list[Trigger]:
        stored = (each["trigger"] for each in self.records.values())
        return [trigger_of(each) for each in stored if each["owner"] == owner]

    def remove(self, uuid: str) -> None:
        self.records.save({uuid: None})

    def expire(self, now: float) -> None:
        self.records.save({uuid: None for uuid, it in self.records.items() if it["until"] <= now})
