"""`stator verify FOLDER`: is everything in a stopped data directory what was written there?

Reads only. Seven looks, each of which names what it finds: the files (every checksum in them), the
catalog, every item's checksum under its key, that each index holds exactly the entries that follow
from its table, that each item which ends is known by its end, that each item collection has the
size that is kept of it, and every stream record's checksum, and that it lies in a shard. Of a node
it reads each replica's log (`verify_replicas.py`) and its range of the table or global index.
The sound directories of several nodes are then compared (`verify_copies.py`).
Called by `cli/commands.py`. Exit code 0: sound; 1: damaged, or the directory cannot be looked at.
Invariant: the directory is left as it was found, unless `--accept-loss` is given.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TextIO

import orjson

from stator_core.engine.partitions.state import EXPIRIES, PartitionState
from stator_core.model.feeds import expiry, index_entries
from stator_core.model.feeds.indexes import IndexChange, index_change
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.formats import change_format, item_format, transaction_format
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, successor
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Index, Table
from stator_node.engine.local.expiries import mark_key, setting_of
from stator_node.engine.local.streams import read_feeds
from stator_node.engine.storage import log_files, log_holes, table_files
from stator_node.engine.storage.folder import Folder, FolderRefused, data_folders
from stator_node.engine.storage.linked_database import readable
from stator_node.engine.storage.losses import accepted_loss, lost_writes
from stator_node.engine.storage.rocksdb import COLUMNS, RocksItemStore
from stator_node.engine.tables.catalog import DELETED_PREFIX, TABLE_PREFIX, read_descriptors
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.encryption.encrypted_folder import checked_key_files, open_key_sets
from stator_node.features.encryption.key_sources.key_source import KeySource
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import Family, ItemStore, StorageFailed, StorageLocked
from stator_node.migrations import formats
from stator_node.processes import verify_copies, verify_replicas
from stator_node.processes.verify_collections import Collections

FINDINGS_MAX = 100  # enough to see what is wrong; a broken disk finds thousands
READ_AHEAD_BYTES = 512 << 10
KEY_END = b"\xff" * 64
_FILE_IN_TEXT = re.compile(r"(\d{6}\.(?:sst|log))")
WAYS_OUT_OF_LOSS = (
    "put the file back, or restore from a backup. Move the directory of a cluster's node away, and "
    "it is rebuilt from its peers. To go on without those writes, run this again with --accept-loss"
)
Opener = Callable[[RocksItemStore], ItemStore | None]  # None: the entries cannot be read


@dataclass(slots=True)
class Findings:
    """What was looked at and what is wrong."""

    damage: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    tables: int = 0
    items: int = 0
    entries: int = 0
    has_replicas: bool = False  # which can be read as the directory is

    @property
    def lacks_writes(self) -> bool:
        return any(log_holes.LOST in each for each in self.damage)

    def add(self, text: str) -> None:
        """Note one damage, once; past FINDINGS_MAX they are only counted by the last line."""
        if len(self.damage) < FINDINGS_MAX and text not in self.damage:
            self.damage.append(text)


def run(
    path: Path,
    output: TextIO,
    source: KeySource | None = None,
    others: Sequence[Path] = (),
    *,
    accepts_loss: bool = False,
) -> int:
    """Verify directories and write the findings for a person. Returns the exit code."""
    folders = dict.fromkeys(each for given in (path, *others) for each in data_folders(given))
    found = {each: _run_one(each, output, source, accepts_loss) for each in folders}
    sound = {each: it for each, it in found.items() if it is not None and not it.damage}
    nodes = [each for each, findings in sound.items() if findings.has_replicas]
    are_equal = len(nodes) < 2 or _compare(nodes, output, source)
    return 0 if are_equal and len(sound) == len(found) else 1


def _run_one(
    path: Path, output: TextIO, source: KeySource | None, accepts_loss: bool
) -> Findings | None:
    try:
        with formats.opened(path) as folder:
            findings = verify(folder.database_path, opener := _opener(folder, source))
            if accepts_loss and findings.lacks_writes:
                output.writelines(f"giving up: {each}\n" for each in findings.damage)
                accepted_loss.accept(folder.database_path, encrypted=folder.is_encrypted)
                findings = verify(folder.database_path, opener)
    except (FolderRefused, StorageFailed) as error:
        output.write(f"stator: {error}\n")
        return None
    _write(findings, output)
    if findings.lacks_writes:
        output.write(f"note: {WAYS_OUT_OF_LOSS}\n")
    output.write(
        f"{path}: {findings.tables} tables, {findings.items} items, {findings.entries} index "
        f"entries; {'damaged' if findings.damage else 'sound'}\n"
    )
    return findings


def _compare(nodes: list[Path], output: TextIO, source: KeySource | None) -> bool:
    """Return whether the replicas in these sound directories are equal."""
    findings, stores = Findings(), {}
    try:
        with contextlib.ExitStack() as opened:
            for path in nodes:
                folder = opened.enter_context(formats.opened(path))
                database = opened.enter_context(readable(folder.database_path))
                below = RocksItemStore(database, create=False, read_only=True)
                opened.callback(below.close)
                below.read_ahead_bytes = READ_AHEAD_BYTES
                if (store := _opener(folder, source)(below)) is not None:
                    stores[str(path)] = store
            compared, pairs = verify_copies.compare(stores, findings.add, findings.notes.append)
    except (FolderRefused, StorageFailed, OSError) as error:
        output.write(f"stator: the replicas cannot be compared: {error}\n")
        return False
    _write(findings, output)
    verdict = "; they differ" if findings.damage else "; equal" if compared else ""
    output.write(f"{compared} of {pairs} pairs of replicas are compared{verdict}\n")
    return not findings.damage


def _write(findings: Findings, output: TextIO) -> None:
    output.writelines(f"note: {each}\n" for each in findings.notes)
    output.writelines(f"damaged: {each}\n" for each in findings.damage)


def _opener(folder: Folder, source: KeySource | None) -> Opener:
    """Return the function that opens a directory's store.

    Raises FolderRefused for a wrong key, as that function does for a table's key that is away.
    """
    if not folder.is_encrypted:
        return lambda store: store
    if source is None:
        checked_key_files(folder)
        return lambda _: None
    key_sets = open_key_sets(folder, source)

    def opened(below: RocksItemStore) -> ItemStore:
        store = EncryptedStore(below, key_sets)
        for identifier in key_sets.refused.keys() & store.owners.living().keys():
            raise FolderRefused(f"{folder.path} cannot be checked: {key_sets.refused[identifier]}")
        return store

    return opened


def verify(database_path: Path, opener: Opener = lambda store: store) -> Findings:
    """Look at a database that nobody has open."""
    findings = Findings()
    try:
        behind: list[Path] = []
        if not log_files.damages(database_path):
            behind = log_holes.behind_hole(database_path)
            lost_writes.check(database_path, behind)
        if behind:
            findings.notes.append(
                f"the log before {behind[0].name} has lost its end, as a power cut leaves it; the "
                "next start sets the later logs aside, and they are left out here"
            )
        with readable(database_path, without=behind) as path:
            _check_database(path, opener, findings)
        findings.has_replicas &= not behind
        return findings
    except (StorageFailed, OSError) as error:
        findings.add(str(error))
        return findings


def _check_database(database_path: Path, opener: Opener, findings: Findings) -> Findings:
    database = _open(database_path, findings)
    if database is None:
        return findings
    database.read_ahead_bytes = READ_AHEAD_BYTES
    try:
        _check_files(database, findings)
        if (store := opener(database)) is None:
            findings.notes.append(
                "it is encrypted: without --encryption-key only files are checked"
            )
            return findings
        tables = _check_catalog(store, findings)
        findings.tables = len(tables)
        for table in tables:
            _check_table(store, table, findings)
        _check_replicas(store, findings)
        _check_streams(store, findings)
        _check_transactions(store, findings)
    finally:
        database.close()
    return findings


def _open(path: Path, findings: Findings) -> RocksItemStore | None:
    """Open for reading: strictly first, then as a restart would."""
    try:
        return RocksItemStore(path, create=False, read_only=True, strict_log=True)
    except StorageFailed as strict:
        try:
            store = RocksItemStore(path, create=False, read_only=True)
        except StorageFailed as error:
            _name_damage(path, error, findings)
            return None
        findings.notes.append(
            "the log ends in an incomplete record, as a crash leaves it; it was never "
            f"acknowledged, and the next start drops it ({strict})"
        )
        return store


def _name_damage(path: Path, error: StorageFailed, findings: Findings) -> None:
    """Say which files keep the database from being opened; RocksDB does not always."""
    try:
        damages = log_files.damages(path, thorough=True)
        damages += _table_damages(path.glob("*.sst"))
    except OSError as unreadable:
        damages = [str(unreadable)]
    for damage in damages or [str(error)]:
        findings.add(damage)


def _table_damages(files: Iterable[Path]) -> Iterator[str]:
    """Yield the damage that the table files show, apart from their data blocks."""
    for table_file in sorted(files):
        damage = table_files.damage_of(table_file)
        if damage is not None:
            yield f"file {table_file.name}: {damage}"


def _check_files(store: RocksItemStore, findings: Findings) -> None:
    """Look at every checksum of every file.

    A table file that MANIFEST does not list was being written at a kill. The next start deletes it.
    """
    for damage in _table_damages(store.path / name for name in store.table_files()):
        findings.add(damage)
    for family in COLUMNS:
        start: bytes | None = b""
        while start is not None:
            start = _walk(store, family, start, findings)


def _walk(store: RocksItemStore, family: Family, start: bytes, findings: Findings) -> bytes | None:
    """Scan a family from `start`.

    Return where to go on behind a damaged file, or None at the end.
    """
    try:
        for _ in store.cursor(family, start, KEY_END):
            pass
    except StorageFailed as error:
        name = _name_of_file(str(error))
        findings.add(f"file {name or 'unknown'}: {error}")
        end = None if name is None else store.table_files().get(name)
        return None if end is None or end < start else end + b"\0"
    return None


def _name_of_file(text: str) -> str | None:
    found = _FILE_IN_TEXT.search(text)
    return None if found is None else found.group(1)


def _check_catalog(store: ItemStore, findings: Findings) -> list[Table]:
    tables: list[Table] = []
    for prefix in (TABLE_PREFIX, DELETED_PREFIX):
        try:
            for name, descriptor in read_descriptors(store, prefix):
                if not isinstance(descriptor, Table):
                    findings.add(f"the description of table {name}: {descriptor}")
                elif _has_readable_items(store, descriptor, findings):
                    tables.append(descriptor)
        except StorageFailed:
            findings.add(f"the catalog (keys beginning {prefix.decode()}) cannot be read whole")
    try:
        ArchiveRecord(store)
    except (Damaged, ValueError, StorageFailed) as error:
        findings.add(f"the record of backups: {error}")
    return tables


def _has_readable_items(store: ItemStore, table: Table, findings: Findings) -> bool:
    if table.is_kept and verify_copies.is_locked(store, table):
        note = f"the deleted table {table.name} is not checked, because its key is unavailable"
        if note not in findings.notes:
            findings.notes.append(note)
        return False
    return table.is_kept or table.status != DELETED


def _check_streams(store: ItemStore, findings: Findings) -> None:
    """Check every record's checksum, and that a shard holds it where shards are known here."""
    shards: dict[int, Shards] = {}
    try:
        # For the archive, records are kept between shards too.
        shards = {f.table.identifier: f.shards for f in read_feeds(store) if not f.archived}
    except (Damaged, ValueError, StorageFailed) as error:
        findings.add(f"the shards of streams: {error}")
    try:
        for key, stored in _unlocked(store, "changes", b"", KEY_END, findings):
            try:
                change = change_format.decode(key, stored)
            except ChangeDamaged as error:
                findings.add(f"a stream's record: {error}")
                continue
            of_partition = shards.get(change_format.partition_of(key), ())
            if of_partition and not _is_held(of_partition, change.stamp):
                findings.add(f"the stream's record under key {key.hex()} is in no shard")
    except StorageFailed:
        findings.add("the records of streams cannot be read whole")


def _check_transactions(store: ItemStore, findings: Findings) -> None:
    """Check the checksums of locks, decisions and tokens."""
    for kind, read in transaction_format.READERS.items():
        try:
            for key, stored in _unlocked(
                store, "transactions", *transaction_format.bounds(kind), findings
            ):
                read(key, stored)
        except (Damaged, StorageFailed) as error:
            findings.add(f"the records of transactions: {error}")


def _unlocked(
    store: ItemStore, family: Family, start: bytes, end: bytes, findings: Findings
) -> Iterator[tuple[bytes, bytes]]:
    """Skip what deleted tables have left under keys that are gone. `_opener` refuses others."""
    owner_end = 8 if family == "changes" else len(start) + IDENTIFIER_BYTES
    while True:
        try:
            yield from store.cursor(family, start, end)
            return
        except StorageLocked as locked:
            owner = locked.key[:owner_end]
            yield from store.cursor(family, start, owner)  # The failed read may have had some.
            start = successor(owner)
            note = f"what a deleted table has left is not checked: {locked}"
            if note not in findings.notes:
                findings.notes.append(note)


def _is_held(shards: Shards, stamp: int) -> bool:
    """Return whether a shard holds this timestamp, or did before it was trimmed."""
    return stamp < shards[0].start or any(
        shard.start <= stamp and (shard.end is None or stamp < shard.end) for shard in shards
    )


def _check_replicas(store: ItemStore, findings: Findings) -> None:
    """Check what a node of a cluster holds."""
    verify_replicas.check_records(store, findings.add, findings.notes.append)
    states = verify_replicas.checked_replicas(store, findings.add, findings.notes.append)
    living = [state for state in states if _has_readable_items(store, state.table, findings)]
    findings.has_replicas = bool(living)
    findings.tables += len({state.table.identifier for state in living})
    for state in living:
        if state.is_of_index:
            _check_index_replica(store, state, findings)
        else:
            _check_table(store, state.table, findings, state)
    if any(state.table.global_indexes for state in living):
        findings.notes.append(
            "global indexes of a cluster follow their tables with a delay: their entries are "
            "checked one by one, not compared with the items"
        )


def _check_index_replica(store: ItemStore, state: PartitionState, findings: Findings) -> None:
    """Check the entries and tombstones in a partition of a global index."""
    table, identifier = state.table, state.descriptor.table_identifier
    index = next((each for each in table.global_indexes if each.identifier == identifier), None)
    if index is None:
        number = state.descriptor.partition_id
        findings.notes.append(f"partition {number} is of a deleted index and is not checked")
        return
    for key, stored in _entries(store, table, index, findings, state):
        findings.entries += 1
        _decode(table, index, key, stored, findings)
    try:
        for start, end in _owned(state, "indexes"):
            for key, stored in store.cursor("indexes", start, end):
                index_entries.read_tombstone(key, stored)
    except (Damaged, StorageFailed) as error:
        findings.add(f"table {table.name}, index {index.name}: {error}")


def _owned(state: PartitionState, family: Family) -> list[tuple[bytes, bytes]]:
    return [(start, end) for each, start, end in state.owned_ranges() if each == family]


def _check_table(
    store: ItemStore, table: Table, findings: Findings, replica: PartitionState | None = None
) -> None:
    """Check every item's checksum and key, and the index entries that follow from it.

    For a `replica` it checks only the items in its range, and only the local indexes.
    """
    indexes = table.indexes if replica is None else table.local_indexes
    expected = dict.fromkeys((index.name for index in indexes), 0)
    collections = Collections(store, table, findings.add)
    ends = Ends(store, table, findings, replica)
    for key, stored in _entries(store, table, None, findings, replica):
        item = _decode(table, None, key, stored, findings)
        if item is None:
            collections.give_up()
            continue
        findings.items += 1
        ends.add(key, item)
        local_bytes = 0
        for index in indexes:
            change = index_change(table, index, None, item)
            if change is not None:
                local_bytes += 0 if index.is_global else change.entry_size
                if _is_complete(table, index):
                    expected[index.name] += 1
                    _check_entry(store, table, item, change, findings)
        collections.add(item, item_format.size_of(stored) + local_bytes)
    collections.end()
    ends.end()
    for index in indexes:
        found = 0
        for key, stored in _entries(store, table, index, findings, replica):
            found += 1
            findings.entries += 1
            _decode(table, index, key, stored, findings)
        if _is_complete(table, index) and found != expected[index.name]:
            findings.add(
                f"table {table.name}, index {index.name}: {found} entries, "
                f"{expected[index.name]} follow from the items"
            )


def _is_complete(table: Table, index: Index) -> bool:
    """Return whether the index must agree with the table: neither is on its way in or out."""
    return index.status == "ACTIVE" and table.status != "DELETING"


class Ends:
    """Compares the index by expiry with the items, once it is whole for the setting in force."""

    def __init__(
        self,
        store: ItemStore,
        table: Table,
        findings: Findings,
        replica: PartitionState | None,
    ) -> None:
        self._store = store
        self._table = table
        self._findings = findings
        self._found = 0
        self._attribute: str | None = None
        self._partition = table.identifier if replica is None else replica.descriptor.partition_id
        self._is_exact = replica is None  # A split leaves entries behind until they are due.
        if replica is not None:
            cursor = replica.cursor(EXPIRIES)
            if cursor is not None and cursor.filled is None:
                self._attribute = table.expires_by
            return
        try:
            mark = store.get_from("meta", mark_key(table.identifier))
        except StorageFailed:
            return  # Its file has been named.
        if table.status != "DELETING" and mark == setting_of(table):
            self._attribute = table.expires_by

    def add(self, key: bytes, item: dict[str, dict[str, object]]) -> None:
        """Check that an item has its entry by expiry, if it expires at all."""
        if self._attribute is None:
            return
        second = expiry.second_of(item, self._attribute)
        if second is None:
            return
        self._found += 1
        entry_key = expiry.entry_key(self._partition, second, key)
        try:
            expiry.check(entry_key, self._store.get_from("expiries", entry_key) or b"")
        except expiry.ExpiryDamaged as error:
            self._findings.add(f"table {self._table.name}, time to live: {error}")
        except StorageFailed:
            return  # Its file has been named.

    def end(self) -> None:
        """Check that there are no more entries than items gave. A damaged item keeps its own."""
        if self._attribute is None or not self._is_exact or self._findings.damage:
            return
        bounds = expiry.partition_bounds(self._table.identifier)
        entries = sum(1 for _ in self._store.cursor("expiries", *bounds))
        if entries != self._found:
            self._findings.add(
                f"table {self._table.name}, time to live: {entries} entries, {self._found} follow "
                "from the items"
            )


def _entries(
    store: ItemStore,
    table: Table,
    index: Index | None,
    findings: Findings,
    replica: PartitionState | None,
) -> Iterator[tuple[bytes, bytes]]:
    family: Family = "indexes" if index is not None and not index.is_global else "items"
    for start, end in (
        keys.scan_bounds(table, index) if replica is None else _owned(replica, family)
    ):
        try:
            for key, stored in store.cursor(family, start, end):
                if index is None or index.is_global or keys.is_entry_of(index, key):
                    yield key, stored
        except StorageFailed as error:
            why = f": {error}" if "sealed" in str(error) else ", see the damaged files"
            findings.add(f"table {table.name}: not all of it can be read{why}")


def _decode(
    table: Table, index: Index | None, key: bytes, stored: bytes, findings: Findings
) -> dict[str, dict[str, object]] | None:
    """Return the item under a key. If it is damaged, report it and return None."""
    where = f"table {table.name}" + ("" if index is None else f", index {index.name}")
    try:
        attributes = keys.stored_key_attributes(table, index, key)
    except ValueError as error:
        findings.add(f"{where}: a key that is none ({key.hex()}): {error}")
        return None
    try:
        item: dict[str, dict[str, object]] = orjson.loads(item_format.payload_of(key, stored))
    except (Damaged, ValueError) as error:
        findings.add(f"{where}, item {orjson.dumps(attributes).decode()}: {error}")
        return None
    if any(item.get(name) != value for name, value in attributes.items()):
        findings.add(f"{where}, item {orjson.dumps(attributes).decode()}: stands under another key")
        return None
    return item


def _check_entry(
    store: ItemStore,
    table: Table,
    item: dict[str, dict[str, object]],
    change: IndexChange,
    findings: Findings,
) -> None:
    """Name the item's entry in an index if it is missing or another than follows from the item."""
    assert change.put_key is not None
    family: Family = "items" if change.index.is_global else "indexes"
    where = f"table {table.name}, index {change.index.name}"
    key = orjson.dumps(keys.key_of(table, item)).decode()
    try:
        stored = store.get_from(family, change.put_key)
        if stored is None:
            findings.add(f"{where}: the entry of item {key} is missing")
        elif orjson.loads(item_format.payload_of(change.put_key, stored)) != change.entry:
            findings.add(f"{where}: the entry of item {key} differs from the item")
    except StorageFailed, Damaged, ValueError:
        return  # The damaged file, or entry, is named by the scan of it.
