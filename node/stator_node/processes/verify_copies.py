"""Compares the replicas of each partition, when `stator verify` has several nodes' directories.

Nodes stop at different points of a log. So each replica is compared with the one that has applied
next most, without the keys that the entries between the two have written. Reads only.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise, zip_longest
from typing import Final

import orjson

from stator_core.engine.partitions.received import Replay, replay_of
from stator_core.engine.partitions.state import OwnedRange, PartitionState
from stator_core.model.formats.entry_format import decode_writes, read_header
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_core.raft.messages import NORMAL
from stator_node.engine.storage.log_store import LogStore, read_replica, stored_partitions
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import ItemStore
from stator_node.processes.verify_replicas import SLICE_BYTES, Say

# Feeds and the index by expiry are left out: an entry may drop parts of them without naming keys.
COMPARED: Final = ("items", "indexes", "transactions")

Written = set[tuple[str, bytes]]  # families and keys


@dataclass(frozen=True, slots=True)
class _Replica:
    folder: str
    store: ItemStore
    state: PartitionState
    log: LogStore


def compare(stores: Mapping[str, ItemStore], damage: Say, note: Say) -> tuple[int, int]:
    """Compare sound stores, given by directory. Return the number of pairs compared, and of all."""
    compared = pairs = 0
    for replicas in _by_partition(stores):
        for behind, ahead in pairwise(sorted(replicas, key=lambda each: each.log.applied)):
            descriptor, pairs = ahead.state.descriptor, pairs + 1
            pair = (
                f"partition {descriptor.partition_id} of {descriptor.table_name} in "
                f"{behind.folder} and {ahead.folder}"
            )
            if (written := _written_between(behind, ahead)) is None:
                note(f"{pair} is not compared: the log does not say what lies between the two")
                continue
            compared += 1
            if difference := _first_difference(behind, ahead, written):
                damage(f"{pair}: {difference}")
    return compared, pairs


def is_locked(store: ItemStore, table: Table) -> bool:
    """Return whether a table's key is missing. A directory is checked without a deleted table's."""
    refused = store.key_sets.refused if isinstance(store, EncryptedStore) else {}
    return table.identifier in refused or any(it.identifier in refused for it in table.indexes)


def _by_partition(stores: Mapping[str, ItemStore]) -> list[list[_Replica]]:
    found = defaultdict(list)
    for folder, store in stores.items():
        for partition_id in stored_partitions(store):
            record = read_replica(store, partition_id)
            if record is None or record.destroyed or record.needs_snapshot is not None:
                continue
            state = record.state
            if state and not state.is_purged and not is_locked(store, state.table):
                replica = _Replica(folder, store, state, LogStore(store, partition_id))
                found[partition_id, state.table.first_table_id].append(replica)
    return [found[each] for each in sorted(found)]


def _written_between(behind: _Replica, ahead: _Replica) -> Written | None:
    """Return the keys in which the two may rightly differ, or None if any may."""
    if behind.state.item_bounds() != ahead.state.item_bounds():
        return None
    # After a crash, a file that an entry names may be ingested although the entry is not applied.
    for log in (behind.log, ahead.log):
        if _written(log, log.applied, log.last_index()) is None:
            return None
    return _written(ahead.log, behind.log.applied, ahead.log.applied)


def _written(log: LogStore, since: int, until: int) -> Written | None:
    """Return the keys that entries write, or None if they are gone or one changes unnamed keys."""
    if since < log.first_index() - 1:
        return None
    written: Written = set()
    while since < until:
        entries = log.entries(since + 1, until + 1, SLICE_BYTES)
        since += len(entries)
        for data in (each.data for each in entries if each.kind is NORMAL and each.data):
            replay = replay_of(read_header(data)[0])
            if replay is Replay.WRITE:
                written.update((family, key) for family, key, _ in decode_writes(data))
            elif replay is not Replay.PASS:
                return None
    return written


def _first_difference(first: _Replica, second: _Replica, written: Written) -> str:
    for owned in (each for each in first.state.owned_ranges() if each[0] in COMPARED):
        sides = (_entries(each.store, owned, written) for each in (first, second))
        for one, other in zip_longest(*sides):
            if one == other:
                continue
            key = min(each[0] for each in (one, other) if each is not None)
            what = _name_of(first.state, owned[0], key)
            for replica, entry in ((first, one), (second, other)):
                if entry is None or entry[0] != key:
                    return f"{replica.folder} lacks {what}"
            return f"they differ in {what}"
    return ""


def _entries(
    store: ItemStore, owned: OwnedRange, written: Written
) -> Iterator[tuple[bytes, bytes]]:
    return (each for each in store.cursor(*owned) if (owned[0], each[0]) not in written)


def _name_of(state: PartitionState, family: str, key: bytes) -> str:
    if family != "items" or state.is_of_index or not state.descriptor.table_identifier:
        return f"the key {key.hex()} of `{family}`"
    return f"the item {orjson.dumps(keys.stored_key_attributes(state.table, None, key)).decode()}"
