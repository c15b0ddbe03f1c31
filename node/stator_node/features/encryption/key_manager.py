"""Rotates and rewraps data keys in the background, and encrypts what is still plaintext.

Each round asks the source, in a thread, to unwrap a secret of every key in use. What has another
version, or whose table names another key, is wrapped again. What cannot be unwrapped is `away`,
or at first `failing`. A key that still unwraps is neither, whatever becomes of wrapping with it.
A deleted table makes no key `away`: its key may be destroyed, and the name given to a new one.
Invariants: a wrapping is stored only once the source has undone it; a key's new version is taken
only while the old one still unwraps, so a key that is put in place by mistake locks nothing in.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from stator_core.engine.scheduling import WorkClass
from stator_core.model.evidence.keys import keys_unused
from stator_core.model.tables.table import Table
from stator_node.engine.disk_reads import background
from stator_node.features.encryption.data_keys import FOLDER_KEY_SET, SECRET_BYTES
from stator_node.features.encryption.key_files import KeyRecord
from stator_node.features.encryption.key_sets import locked, wrap_and_verify
from stator_node.features.encryption.key_sources.key_source import (
    DEFAULT_KEY,
    KeyFailing,
    KeyRefused,
    KeySource,
    Wrapped,
)
from stator_node.features.encryption.owners import key_name_of, may_share_secret
from stator_node.features.encryption.status import EncryptionStatus, shown
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import StorageFailed, StorageLocked
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

ROUND_SECONDS = 1.0
RETRY_SECONDS = 1.0
BEHIND_SECONDS = 0.002
MOVE_STEPS = 250  # what one batch of a migration counts for, in the scheduler's steps
REMOVAL_ROUNDS = (3, 10, 30, 100, 300)  # after a deletion; reads from before end meanwhile


class KeyManager:
    def __init__(self, store: EncryptedStore, source: KeySource, *, is_whole: bool) -> None:
        self._store = store
        self._key_sets = store.key_sets
        self.source = source
        self.is_whole = is_whole
        self.shares_secrets = False  # True where nobody can overhear the links between pods
        self.round_seconds = ROUND_SECONDS
        self.away: dict[str, KeyRefused] = {}  # by name; only keys that a table here needs
        # Keys that a table here needs, and that fail. Their open key sets still serve.
        self.failing: dict[str, KeyRefused] = {}
        self.keyless: dict[int, KeyRefused] = {}  # the deleted tables whose keys are unavailable
        self._not_wrapping: set[str] = set()  # the keys of which the log has said so
        self._ownerless: dict[int, int] = {}  # the key sets of deleted tables: for how many rounds
        # Called when a key went or came, or a key set opened.
        self.on_changed: Callable[[], None] = lambda: None
        self._note(self._key_sets.refused)

    def refusal(self, table: Table) -> StorageLocked | None:
        """Return why a table is inaccessible here, or None if it is accessible."""
        if not (self.away or self._key_sets.refused or self.keyless):  # Every request asks.
            return None
        why = self.away.get(key_name_of(table)) or self._key_sets.refused.get(table.identifier)
        if why is None:
            why = self.keyless.get(table.identifier)
        return None if why is None else locked(why)

    def is_locked(self, identifier: int) -> bool:
        """Return whether what is stored of a table or global index cannot even be read."""
        return identifier in self._key_sets.refused

    def locked(self) -> list[int]:
        """Return the identifiers that are locked by more than a brief failure of the source."""
        refused = self._key_sets.refused
        return sorted(number for number, why in refused.items() if not isinstance(why, KeyFailing))

    def note_deleted(self, identifier: int) -> None:
        """Take a peer's word of a table's deletion, which a locked replica cannot apply."""
        self._store.owners.deleted.add(identifier)

    def secret_for_peer(self, table: Table, identifier: int) -> str:
        """Return a table's secret in hexadecimal for a node that gets a replica, or nothing."""
        key_set = self._key_sets.open.get(identifier)
        if key_set is None or not self.shares_secrets or not may_share_secret(table):
            return ""
        return key_set.secret.hex()

    def adopt_secret(self, identifier: int, secret: str) -> None:
        """Use this secret for a table, unless it has one here already. See `first_secrets.py`.

        Raises ValueError if the text is not a secret.
        """
        if len(secret_bytes := bytes.fromhex(secret)) != SECRET_BYTES:
            raise ValueError(f"a table's secret has {SECRET_BYTES} bytes")
        try:
            self._key_sets.adopt(identifier, secret_bytes)
        except StorageFailed as error:
            logger.warning("table %d may get a secret of its own here: %s", identifier, error)

    def status(self) -> EncryptionStatus:
        """Return how far the directory is encrypted, and its keys' state. Raises StorageFailed."""
        store, versions = self._store, dict[str, set[str]]()
        # What a deleted table has left under a key that is gone is not needed.
        if lost := {*self._key_sets.refused, *self.keyless}:
            lost -= store.owners.living().keys()
        for number, (key, wrapped) in self._key_sets.key_records.items():
            if key is not None and number not in lost:
                versions.setdefault(key, set()).add(wrapped.version)
        return EncryptionStatus(
            stage="sealing" if store.plain else "done" if self.is_whole else "purging",
            moved=store.moved,
            plain_tables=len(store.plain_tables()),
            versions={key: sorted(each) for key, each in versions.items()},
            away={name: str(why) for name, why in self.away.items()},
            failing=sorted(self.failing),
            keyless=sorted(self.keyless),
            locked=self.locked(),
        )

    # Keys.

    async def maintain_keys(self, sync: Callable[[], Awaitable[bool]]) -> None:
        """Check and rewrap the keys in rounds, until cancelled. For `sync`, see `remove_unused`."""
        while True:
            await asyncio.sleep(self.round_seconds)
            try:
                await self.round()
                await self.remove_unused(sync)
            except StorageFailed as error:
                logger.error("the data keys of deleted tables stay for now: %s", error)
            except Exception:
                logger.exception("the keys could not be looked at")  # The next round may succeed.

    async def round(self) -> None:
        key_sets, names = self._key_sets, self._store.owners.names()
        asked = _Asked(self.source)
        refused: dict[int, KeyRefused] = {}
        not_wrapping: dict[str, KeyRefused] = {}
        closed = len(key_sets.refused)
        for number in sorted(key_sets.key_records.keys() | names.keys()):
            desired = self._desired_key(number, names.get(number, set()))
            try:
                await self._unwrap(number, desired, asked)
            except KeyRefused as error:
                refused[number] = error
                if number in key_sets.refused:
                    key_sets.refused[number] = error
                continue
            try:
                await self._wrap(number, desired, asked)
            except KeyRefused as error:
                not_wrapping.setdefault(desired or DEFAULT_KEY, error)
            except StorageFailed as error:
                logger.error("a data key keeps its wrapping: %s", error)
        # A key that has wrapped nothing here yet can only be judged by whether it wraps.
        for number, each in names.items():
            for name in each & (not_wrapping.keys() - asked.unwrapping):
                refused.setdefault(number, not_wrapping[name])
        still_used = not_wrapping.keys() & asked.unwrapping
        for name in still_used - self._not_wrapping:
            logger.warning("%s unwraps, but wraps nothing: %s", shown(name), not_wrapping[name])
        self._not_wrapping = still_used
        if self._note(refused) or len(key_sets.refused) < closed:
            self.on_changed()

    async def remove_unused(self, sync: Callable[[], Awaitable[bool]]) -> None:
        """Delete the keys of deleted tables; one that is still needed is looked at ever less often.

        `sync` says whether it has made all writes durable: a crash must bring back no entry whose
        key is gone. Raises StorageFailed.
        """
        store = self._store
        ownerless = (
            self._key_sets.key_records.keys() - store.owners.names().keys() - {FOLDER_KEY_SET}
        )
        self._ownerless = {each: self._ownerless.get(each, 0) + 1 for each in ownerless}
        due = {
            number
            for number, rounds in self._ownerless.items()
            if rounds in REMOVAL_ROUNDS or rounds % REMOVAL_ROUNDS[-1] == 0
        }
        if due and (unused := store.unused_key_sets(due)) and await sync():
            for each in keys_unused(unused, store.unused_key_sets(unused)):
                self._key_sets.remove(each)
                logger.info("the data keys of table %d are deleted: %s", each.number, each.reason)

    def _desired_key(self, number: int, names: set[str]) -> str | None:
        """Return the key that should wrap a key set, or None if the directory's key set should."""
        if len(names) == 1:
            (name,) = names
            return None if name == DEFAULT_KEY else name
        key_record = self._key_sets.key_records.get(number)
        return None if key_record is None else key_record.key

    async def _unwrap(self, number: int, desired: str | None, asked: _Asked) -> None:
        """Open a key set, or see that it could be opened again. Raises KeyRefused."""
        key_sets, key_record = self._key_sets, self._key_sets.key_records.get(number)
        if key_record is None or key_record.key is None:
            return
        if number not in key_sets.open:
            key_sets.take(number, await asked.unwrap(key_record.key, key_record.wrapped))
        elif key_record.key == desired:
            await asked.check(key_record.key, key_record.wrapped)

    async def _wrap(self, number: int, desired: str | None, asked: _Asked) -> None:
        """Have the newest version of the desired key wrap a key set. Raises KeyRefused."""
        key_sets = self._key_sets
        version = None if desired is None else await asked.version(desired)
        if number not in key_sets.key_records:  # Its table has nothing stored yet.
            return
        (key, wrapped), secret = key_sets.key_records[number], key_sets.open[number].secret
        if desired is None:
            if key is not None:
                key_sets.save_key(number, key_sets.under_own(number, secret))
        elif (desired, version) != (key, wrapped.version):
            anew = await asyncio.to_thread(wrap_and_verify, self.source, desired, secret)
            if (desired, anew.version) != (key, wrapped.version):
                if key == desired:  # The key may have been swapped since it was last checked.
                    await asyncio.to_thread(self.source.unwrap, desired, wrapped)
                await asyncio.to_thread(key_sets.save_key, number, KeyRecord(desired, anew))
                whose = "the directory" if number == FOLDER_KEY_SET else f"table {number}"
                logger.info("the data keys of %s are wrapped by %s now", whose, anew.version)

    def _note(self, refused: dict[int, KeyRefused]) -> bool:
        """Note which keys are unavailable or failing, and return whether the unavailable changed.

        A key that was unavailable stays so until it works.
        """
        names = self._store.owners.living() | {FOLDER_KEY_SET: {DEFAULT_KEY}}
        self.keyless = {
            number: why
            for number, why in refused.items()
            if number not in names and (number in self.keyless or not isinstance(why, KeyFailing))
        }
        for number in self._key_sets.refused:  # It may wait for a key that its table has left.
            names[number] = names.get(number, set()) & {self._key_sets.key_records[number].key}
        away: dict[str, KeyRefused] = {}
        failing: dict[str, KeyRefused] = {}
        for number, why in refused.items():
            for name in names.get(number, ()):
                if not isinstance(why, KeyFailing):
                    away[name] = why
                elif name in self.away:
                    away.setdefault(name, self.away[name])
                else:
                    failing[name] = why
        for name in failing.keys() - self.failing.keys():
            logger.warning("%s fails, and is tried again: %s", shown(name), failing[name])
        for name in away.keys() - self.away.keys():
            logger.error("the tables under %s are inaccessible: %s", shown(name), away[name])
        for name in (self.away | self.failing).keys() - (away | failing).keys():
            logger.info("%s is back, or no longer needed", shown(name))
        before, self.away, self.failing = self.away, away, failing
        return before.keys() != away.keys()

    # Migration.

    async def encrypt_existing(
        self, purge: Callable[[], Awaitable[None]], is_behind: Callable[[], bool]
    ) -> None:
        """Encrypt the plain entries and purge their files, until nothing plain is left."""
        store, said = self._store, ""
        if store.plain:
            logger.info("what the directory holds is being encrypted")
        while not self.is_whole:
            try:
                while store.plain:
                    await background.load(store, walks=store.next_moved())
                    await running_scheduler().give_way(WorkClass.JOBS, MOVE_STEPS)
                    if is_behind():
                        await asyncio.sleep(BEHIND_SECONDS)
                    elif store.plain and not store.move():
                        await asyncio.sleep(RETRY_SECONDS)
                await purge()
                self.is_whole = True
            except (StorageFailed, OSError) as error:
                if str(error) != said:
                    said = str(error)
                    logger.error("encrypting the directory waits: %s", error)
                await asyncio.sleep(RETRY_SECONDS)
        if store.moved:
            logger.info("the directory is encrypted: %d entries were migrated", store.moved)


class _Asked:
    """One round's questions: the source is asked each once, however many key sets have it."""

    def __init__(self, source: KeySource) -> None:
        self._source = source
        self._answers: dict[tuple[str, str | None], str | KeyRefused] = {}
        self.unwrapping: set[str] = set()  # the keys that have unwrapped a secret in this round
        self._down: dict[tuple[str, str], KeyRefused] = {}  # by name and version

    async def version(self, name: str) -> str:
        return await self._once((name, None), lambda: self._source.version(name))

    async def check(self, name: str, wrapped: Wrapped) -> None:
        """Check that this version of the key still unwraps."""

        def unwrap() -> str:
            self._source.unwrap(name, wrapped)
            return ""

        await self._once((name, wrapped.version), unwrap)
        self.unwrapping.add(name)

    async def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        """Unwrap a secret.

        After a failure, later ones are tried only if the key itself seems well.
        """
        if (down := self._down.get((name, wrapped.version))) is not None:
            raise down.with_traceback(None)
        try:
            secret = await asyncio.to_thread(self._source.unwrap, name, wrapped)
        except KeyRefused as error:
            try:
                await self.version(name)
            except KeyRefused:
                self._down[name, wrapped.version] = error
            raise error from None
        self.unwrapping.add(name)
        return secret

    async def _once(self, question: tuple[str, str | None], ask: Callable[[], str]) -> str:
        if question not in self._answers:
            try:
                self._answers[question] = await asyncio.to_thread(ask)
            except KeyRefused as error:
                self._answers[question] = error
        answer = self._answers[question]
        if isinstance(answer, KeyRefused):
            raise answer.with_traceback(None)
        return answer
