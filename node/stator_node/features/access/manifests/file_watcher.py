"""Loads the access files into the `AccountStore` at the start and after each change.

Invariants: a change is taken when two looks in a row have found the same files, so a file that is
being written changes nothing; no mistake keeps a key or a right that the files no longer give.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from pathlib import Path
from typing import Final

from stator_core.features.access.accounts.entities import AccountPolicy, Key, Provider
from stator_core.json_types import Members
from stator_core.located import FileRefused
from stator_core.model.policies.documents import DENY_ALL
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.manifests.files import files_of, read, read_past_mistakes

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 0.5
MISTAKES_LOGGED_MAX: Final = 20
_ALL_REFUSED: Final = "every user and role is refused until this is corrected"

_Seen = dict[Path, tuple[int, ...]] | str  # a text: why the directory cannot be read


class AccessFiles:
    """Watches an access file or directory. Raises FileRefused. `number` is the account's id."""

    def __init__(self, path: Path, number: str) -> None:
        self._path, self._number = path, number
        self._opened: set[Path] = set()
        self._declaration = read(path, number, self._opened)
        self._seen = self._now()
        self._last_read: _Seen | None = None
        self._reads_again = False

    def hand_to(self, book: AccountStore, is_administrators: Callable[[str], bool]) -> None:
        """Declare the files' content in `book` now, and after each change that `run` finds."""
        self._store, self._is_administrators = book, is_administrators
        self._declare(self._declaration)

    async def run(self) -> None:
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            try:
                self.take(await asyncio.to_thread(self.look))
            except Exception:
                # A bug that one version brings out must not hide the next, which may revoke a key.
                logger.exception("%s: %s could not be read", _ALL_REFUSED, self._path)
                self.take(_refusing_everybody(self._declaration))

    def look(self) -> Members | None:
        """Return the declaration if there is a new one.

        It reads files, and touches nothing else.
        """
        before, self._seen = self._seen, self._now()
        has_changed = self._seen != self._last_read
        if self._seen != before or not (has_changed or self._reads_again):
            return None
        mistakes: list[FileRefused] = []
        self._opened, effect = set(), "whoever depends on this is refused until it is corrected"
        try:
            declaration, mistakes = read_past_mistakes(self._path, self._number, self._opened)
        except FileRefused as refused:
            declaration = _refusing_everybody(self._declaration)
            mistakes, effect = [refused], _ALL_REFUSED
        finally:
            self._last_read, self._seen = self._seen, self._now()
            # A lack of descriptors ends without a new timestamp.
            self._reads_again = any(isinstance(it.__cause__, OSError) for it in mistakes)
        if self._seen != self._last_read:  # It has changed meanwhile, or names other files now.
            self._last_read = None
            return None
        for mistake in mistakes[:MISTAKES_LOGGED_MAX] if has_changed else ():
            logger.error("%s: %s", effect, mistake)
        return declaration

    def take(self, declaration: Members | None) -> None:
        if declaration is not None and declaration != self._declaration:
            self._declare(declaration)
            logger.info("access reloaded from %s", self._path)

    def _now(self) -> _Seen:
        try:
            return {file: _stamp(file) for file in {*files_of(self._path), *self._opened}}
        except FileRefused as refused:
            return str(refused)

    def _declare(self, declaration: Members) -> None:
        problems = self._store.declare(declaration)
        self._declaration = declaration
        for problem in problems:
            logger.error("%s: %s %s: %s", self._path, problem.kind, problem.name, problem.message)
        for key_id in filter(self._is_administrators, declaration.get("keys", ())):
            logger.error("%s is an administrator's key too, so no policy holds for it", key_id)


def _refusing_everybody(last: Members) -> Members:
    """Return the declaration for files that cannot be read, and so may revoke anything.

    Users and roles stay, so that they have their ids and sessions when the files are corrected.
    """
    kept = {kind: each for kind, each in last.items() if kind not in (Key.KIND, Provider.KIND)}
    return kept | {AccountPolicy.KIND: {"TheAccessFilesCannotBeRead": {"document": DENY_ALL}}}


def _stamp(file: Path) -> tuple[int, ...]:
    try:
        found = file.stat()
    except OSError, ValueError:
        return ()
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
