"""Selects a table's encryption key for a request, and tracks which keys are unavailable.

    key-away/NAME   a record beside the catalog: {"since": epoch seconds}

A key is unavailable if two storage nodes cannot use it, or this process cannot; but of a table's
key, two nodes that unwrap with it know better. After a restart, a key that was unavailable stays so
while it fails.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Final

from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables import encryption
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.commit.storage_errors import inaccessible
from stator_node.engine.storage.records import Record, Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.keys import Keys, MissingKeys
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.features.encryption.key_sources.key_source import (
    DEFAULT_KEY,
    KeySource,
    KeyUnavailable,
    KeyUnknown,
)
from stator_node.features.encryption.key_sources.made_keys import MadeKeys
from stator_node.features.encryption.status import EncryptionStatus, of_node
from stator_node.interfaces import Clock, StorageFailed

if TYPE_CHECKING:
    from stator_node.roles.control import StorageNodes

logger = logging.getLogger(__name__)

AWAY: Final = "key-away"
ROUND_SECONDS: Final = 0.25
STARTING_SECONDS: Final = 3.0  # Until all have reported, a key that was away has not come back.
NODES_MIN: Final = 2  # A table has three replicas, and goes on without one.


class TableKeys(Keys):
    encrypts = True

    def __init__(
        self,
        source: KeySource,
        catalog: Catalog,
        records: Records,
        clock: Clock,
        own: Callable[[], tuple[Collection[str], Collection[str]]],
        nodes: Callable[[], Mapping[str, EncryptionStatus | None]],
        is_whole: Callable[[], bool] = lambda: True,
        made: MadeKeys | None = None,
    ) -> None:
        """`own` returns the keys that are unavailable for this process, and those that fail.

        `is_whole` says whether no directory has anything plain left. `made` adds keys to `source`.
        """
        self._is_whole = is_whole
        self._made = made
        self._source = source
        self._catalog = catalog
        self._records = records
        self._clock = clock
        self._started = clock.monotonic() + STARTING_SECONDS
        self._own = own
        self._nodes = nodes

    def can_encrypt(self) -> bool:
        return None not in self._nodes().values()

    def state(self, name: str) -> str | None:
        try:
            self._check(name)
        except KeyUnknown:
            return None
        except KeyUnavailable:
            return "Disabled"
        return "Disabled" if name in self._catalog.keys_away else "Enabled"

    def selected(self, table: Table) -> Table:
        if table.sse is not None:
            for pod in (pod for pod, status in self._nodes().items() if status is None):
                raise encryption.without_key(f"the storage node {pod}")
        name, chosen = encryption.wanted_name(table), encryption.with_named_key(table)
        try:
            if name != DEFAULT_KEY:
                self._check(name)
        except KeyUnknown:
            raise encryption.not_found(table, str(machine.new_uuid())) from None
        except KeyUnavailable as error:
            logger.warning("a key is refused to table %s: %s", table.name, error)
            raise inaccessible(chosen) from None
        self._catalog.check_key(chosen)
        return chosen

    def _check(self, name: str) -> None:
        """Raise KeyRefused unless a table can have this key."""
        if name == DEFAULT_KEY or self._made is None or not self._made.may_make(name):
            self._source.check(name)

    def provide(self, table: Table) -> None:
        if self._made is not None:
            self._made.make_for(table)

    def encrypted(self) -> encryption.Encrypted:
        return "ENABLED" if self._is_whole() else "UPDATING"

    def away_since(self, table: Table) -> float | None:
        record = self._records.get(table.key_name or DEFAULT_KEY)
        return None if record is None else float(record["since"])

    async def run(self, save: Callable[[Table], None]) -> None:
        while True:
            try:
                self.round(save)
            except StorageFailed as error:
                logger.error("what is known of keys is not on record: %s", error)
            await asyncio.sleep(ROUND_SECONDS)

    def round(self, save: Callable[[Table], None]) -> None:
        """Record which keys are unavailable, and since when. Raises StorageFailed."""
        self._catalog.keys_away = away = self._away()
        if self._clock.monotonic() < self._started:
            away.update(self._records)
        gone: dict[str, Record | None] = dict.fromkeys(self._records.keys() - away)
        now = {"since": self._clock.now()}
        self._records.save(gone | dict.fromkeys(away - self._records.keys(), now))
        for table in tuple(self._catalog.tables.values()):
            # The table named a key before anything was encrypted. It has the default key, and is
            # now described so.
            if table.key_name is None and encryption.named_key(table) and table.status == "ACTIVE":
                save(table.changed(key_name=DEFAULT_KEY))

    def _away(self) -> set[str]:
        (away, failing), nodes = self._own(), [each for each in self._nodes().values() if each]
        down = [{*each["away"], *each["failing"]} for each in nodes]
        well = _of_most(it["versions"].keys() - bad for it, bad in zip(nodes, down, strict=True))
        well.discard(DEFAULT_KEY)
        still_away = ({*failing} - well | _of_most(down)) & self._records.keys()
        return {*away} - well | _of_most(each["away"] for each in nodes) | still_away


class ReportedMissingKeys(MissingKeys):
    """The tables whose keys are missing, as this process or the storage nodes report them."""

    def __init__(self, own: KeyManager, view: StorageNodes) -> None:
        self._own = own
        self._view = view

    def is_keyless(self, table: Table) -> bool:
        # A node that has missed the deletion names only the key.
        return table.identifier in self._own.keyless or any(
            table.identifier in each["keyless"] or table.key_name in each["away"]
            for each in self._statuses().values()
        )

    def is_locked(self, table: Table) -> bool:
        identifier, statuses = table.identifier, self._statuses()
        nodes = {node for node, each in statuses.items() if identifier in each["locked"]}
        partitions = self._view.partitions_of(identifier, 0, HASH_SPACE) if nodes else ()
        unlocked = {each.node_id for each in self._view.fresh()} - nodes
        for voters in ({it.node_id for it in each.voters} for each in partitions):
            locked = len(voters & nodes)
            if 2 * locked >= len(voters) or (locked and voters.isdisjoint(unlocked)):
                return True
        return identifier in self._own.locked()

    def _statuses(self) -> dict[str, EncryptionStatus]:
        nodes = self._view.fresh()
        return {node.node_id: found for node in nodes if (found := of_node(node))}


def _of_most(said: Iterable[Iterable[str]]) -> set[str]:
    counts = Counter(name for each in said for name in each)
    return {name for name, count in counts.items() if count >= NODES_MIN}
