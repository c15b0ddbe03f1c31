"""Minds a folder's keys while its process serves, and brings over what is still plain.

Each round asks the source, in a thread, to unwrap a secret of every key in use. What has another
version, or whose table names another key, is wrapped anew. What cannot be unwrapped is `away`.
Invariants: a wrapping is stored only once the source has undone it; a key's new version is taken
only while the old one still unwraps, so a key that is put in place by mistake locks nothing in.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from stator_core.tables.table import Table
from stator_node.doors import StorageFailed
from stator_node.sealing.key_source import DEFAULT_KEY, KeyRefused, KeySource, Wrapped
from stator_node.sealing.owners import key_name_of
from stator_node.sealing.ring import FOLDER_RING
from stator_node.sealing.rings import wrapped_surely
from stator_node.sealing.shelf import Shelved
from stator_node.sealing.store import SealedStore

logger = logging.getLogger(__name__)

ROUND_SECONDS = 1.0
RETRY_SECONDS = 1.0
BEHIND_SECONDS = 0.002
REST_FACTOR = 2  # a bring-over takes a third of the loop's time at most


@dataclass(frozen=True, slots=True)
class Progress:
    """How far a folder is."""

    stage: str  # "sealing", "purging" or "done"
    moved: int  # entries, since the start
    plain_tables: list[int]  # the identifiers of tables and global indexes with plain items
    versions: dict[str, list[str]]  # of each key, those that the folder needs


class Steward:
    def __init__(self, store: SealedStore, source: KeySource, *, is_whole: bool) -> None:
        self._store = store
        self._rings = store.rings
        self.source = source
        self.is_whole = is_whole
        self.round_seconds = ROUND_SECONDS
        self.away: dict[str, KeyRefused] = {}  # by name; only keys that a table here needs
        self.on_changed: Callable[[], None] = lambda: None  # a key went or came, or a ring opened
        self._note(self._rings.refused)

    def refusal(self, table: Table) -> KeyRefused | None:
        """Why a table is inaccessible here."""
        return self.away.get(key_name_of(table)) or self._rings.refused.get(table.identifier)

    def is_locked(self, identifier: int) -> bool:
        """Whether what is stored of a table or global index cannot even be read."""
        return identifier in self._rings.refused

    def progress(self) -> Progress:
        """Raises StorageFailed."""
        store, versions = self._store, dict[str, set[str]]()
        # What a deleted table has left under a key that is gone is not needed.
        lost = self._rings.refused.keys() - store.owners.names().keys()
        for number, (key, wrapped) in self._rings.shelved.items():
            if key is not None and number not in lost:
                versions.setdefault(key, set()).add(wrapped.version)
        stage = "sealing" if store.plain else "done" if self.is_whole else "purging"
        needed = {key: sorted(each) for key, each in versions.items()}
        return Progress(stage, store.moved, store.plain_tables(), needed)

    # Keys.

    async def mind_keys(self) -> None:
        """Until cancelled."""
        while True:
            await asyncio.sleep(self.round_seconds)
            try:
                await self.round()
            except StorageFailed as error:
                logger.error("a data key keeps its wrapping: %s", error)
            except Exception:
                logger.exception("the keys could not be looked at")  # The next round may.

    async def round(self) -> None:
        """Raises StorageFailed."""
        rings, names = self._rings, self._store.owners.names()
        asked = _Asked(self.source)
        refused: dict[int, KeyRefused] = {}
        locked = len(rings.refused)
        try:
            for number in tuple(rings.shelved):
                try:
                    await self._mind(number, names.get(number, set()), asked)
                except KeyRefused as error:
                    refused[number] = error
                    if number in rings.refused:
                        rings.refused[number] = error
            # Tables that have nothing stored yet.
            for number in names.keys() - rings.shelved.keys():
                try:
                    for name in names[number]:
                        await asked.version(name)
                except KeyRefused as error:
                    refused[number] = error
        finally:
            if self._note(refused) or len(rings.refused) < locked:
                self.on_changed()

    async def _mind(self, number: int, names: set[str], asked: _Asked) -> None:
        rings, (key, wrapped) = self._rings, self._rings.shelved[number]
        wanted = key
        if len(names) == 1:
            (name,) = names
            wanted = None if name == DEFAULT_KEY else name
        if key is not None and number not in rings.open:
            await asked.version(key)
            rings.take(number, await asyncio.to_thread(self.source.unwrap, key, wrapped))
        elif key is not None and key == wanted:
            await asked.check(key, wrapped)
        secret = rings.open[number].secret
        if wanted is None:
            if key is not None:
                rings.shelve(number, rings.under_own(number, secret))
        elif (wanted, await asked.version(wanted)) != (key, wrapped.version):
            anew = await asyncio.to_thread(wrapped_surely, self.source, wanted, secret)
            if (wanted, anew.version) != (key, wrapped.version):
                await asyncio.to_thread(rings.shelve, number, Shelved(wanted, anew))
                whose = "the folder" if number == FOLDER_RING else f"table {number}"
                logger.info("the data keys of %s are wrapped by %s now", whose, anew.version)

    def _note(self, refused: dict[int, KeyRefused]) -> bool:
        """True: other keys are away than before."""
        names = self._store.owners.names() | {FOLDER_RING: {DEFAULT_KEY}}
        for number in self._rings.refused:  # It may wait for a key that its table has left.
            names[number] = names.get(number, set()) & {self._rings.shelved[number].key}
        away = {name: why for number, why in refused.items() for name in names.get(number, ())}
        for name in away.keys() - self.away.keys():
            logger.error("the tables under %s are inaccessible: %s", _shown(name), away[name])
        for name in self.away.keys() - away.keys():
            logger.info("%s is back, or no longer needed", _shown(name))
        before, self.away = self.away, away
        return before.keys() != away.keys()

    # Bringing over.

    async def bring_over(
        self, purge: Callable[[], Awaitable[None]], is_behind: Callable[[], bool]
    ) -> None:
        """Until nothing plain is left."""
        store, said = self._store, ""
        if store.plain:
            logger.info("what the folder holds is being encrypted")
        while not self.is_whole:
            try:
                while store.plain:
                    if is_behind():
                        await asyncio.sleep(BEHIND_SECONDS)
                        continue
                    began = time.monotonic()
                    goes_on = store.move()
                    rest = REST_FACTOR * (time.monotonic() - began)
                    await asyncio.sleep(rest if goes_on else RETRY_SECONDS)
                await purge()
                self.is_whole = True
            except (StorageFailed, OSError) as error:
                if said != (said := str(error)):
                    logger.error("encrypting the folder waits: %s", error)
                await asyncio.sleep(RETRY_SECONDS)
        if store.moved:
            logger.info("the folder is encrypted: %d entries were brought over", store.moved)


class _Asked:
    """One round's questions: the source hears each once, however many rings have it."""

    def __init__(self, source: KeySource) -> None:
        self._source = source
        self._answers: dict[tuple[str, str | None], str | KeyRefused] = {}

    async def version(self, name: str) -> str:
        return await self._once((name, None), lambda: self._source.version(name))

    async def check(self, name: str, wrapped: Wrapped) -> None:
        """That this version of the key still unwraps."""

        def unwrap() -> str:
            self._source.unwrap(name, wrapped)
            return ""

        await self.version(name)
        await self._once((name, wrapped.version), unwrap)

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


def _shown(name: str) -> str:
    return "the default key" if name == DEFAULT_KEY else f"the key {name}"
