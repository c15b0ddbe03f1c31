"""Finds what a recovery in place has left undone. Only 0.4.0 and 0.5.0 can finish it.

- Its nodes stored it before the first step (`excluded_nodes.py`). Its end gave them its epoch. The
  next supervisor has a greater one, and marked it as reconciled in the control store.
- A strong table that went back in time may have forgotten votes. The fact `rewound:OWN`, or a
  recovery's loss, said so until its member had marked its log as lost. Today only that mark does.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import partial

import orjson

from stator_core.engine.system_partition import records
from stator_core.features.global_tables.strong.log import StoredLog, prefix_of
from stator_core.json_types import Members
from stator_core.model.formats import item_format, log_format
from stator_core.model.tables.table import Table
from stator_node.engine.storage.log_store import read_replica, stored_partitions
from stator_node.engine.storage_node.requests.epoch_requests import SUPERVISORS_KEY
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import ItemStore
from stator_node.migrations.excluded_nodes import KEY
from stator_node.migrations.supervisor_folder import MARK_KEY


def obstacle(store: ItemStore) -> str | None:
    """Return what the old release must do first. Raises StorageFailed and the errors of damage."""
    recoveries = _members(KEY, store.get_from("meta", KEY)).get("recoveries", [])
    if recoveries and not _are_finished(store, recoveries):
        return (
            "a quorum recovery is not finished. With the old release running, repeat "
            "`stator recover` if it has stopped, and wait until a supervisor leads again"
        )
    lost_groups = {loss["strong_group"] for each in recoveries for loss in each["losses"]}
    record = partial(store.get_from, "transactions")
    for table in _tables_with_their_log(store):
        if table.strong is None or table.status.startswith("DELET"):
            continue
        is_rewound = table.strong.group in lost_groups or _says_rewound(table)
        if is_rewound and not StoredLog(prefix_of(table), record).mark.is_lost:
            return (
                f"the strongly consistent table {table.name} has gone back in time. Run the old "
                "release until `stator regions status` says LogLost for it"
            )
    return None


def _are_finished(store: ItemStore, recoveries: list[Members]) -> bool:
    epoch = _members(SUPERVISORS_KEY, store.get_from("meta", SUPERVISORS_KEY)).get("epoch", 0)
    if any(recovery["epoch"] >= epoch for recovery in recoveries):
        return False
    stored = store.get_from("items", key := records.stored_key(KEY))
    entries = _members(KEY, stored and item_format.payload_of(key, stored)).get("entries", ())
    return all(is_reconciled for _, _, is_reconciled in entries)


def _tables_with_their_log(store: ItemStore) -> Iterator[Table]:
    """Yield the tables of one process, or those whose first partition a node has."""
    if store.get_from("meta", MARK_KEY) is None:  # A supervisor's copy has no logs.
        yield from Catalog(store).tables.values()
    for partition_id in stored_partitions(store):
        with suppress(log_format.LogDamaged):  # That replica is rebuilt from another.
            replica = read_replica(store, partition_id)
            if replica and (state := replica.state) and not replica.destroyed:
                if state.descriptor.range.start == 0 and not state.is_of_index:
                    yield state.table


def _says_rewound(table: Table) -> bool:
    agreed = table.replication.agreed if table.replication else {}
    return f"rewound:{agreed.get('own')}" in agreed.get("facts", ())


def _members(key: bytes, stored: bytes | None) -> Members:
    return orjson.loads(log_format.without_checksum(key, stored)) if stored else {}
