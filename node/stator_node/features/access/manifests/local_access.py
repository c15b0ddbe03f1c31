"""Reads the `--access` files of `stator local`, before anything is started."""

from __future__ import annotations

from pathlib import Path

from stator_core.located import FileRefused
from stator_node.api.access_keys import AccessKeys, holds_keys
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.manifests.file_watcher import AccessFiles
from stator_node.roles.role import CannotStart, Role

_KEY_FILE = ". This looks like a file of access keys: give it to --access-keys, not to --access"


class LocalAccess:
    """The administrators' keys and the declared account, read before anything is started."""

    def __init__(self, path: Path, account: str, keys: AccessKeys) -> None:
        """Raises CannotStart."""
        self.keys = keys
        try:
            self._files = AccessFiles(path, account)
        except FileRefused as refused:
            hint = _KEY_FILE if holds_keys(path) else ""
            raise CannotStart(f"{refused}{hint}") from None
        if self.keys.accepts_any:  # Or else a key that is taken out would be an administrator's.
            self.keys = AccessKeys({})

    def follow(self, role: Role, book: AccountStore) -> None:
        """Hand it the declared account, now and after each change of the files."""
        self._files.hand_to(book, self._is_administrators)
        role.run(self._files.run)

    def _is_administrators(self, access_key_id: str) -> bool:
        key = self.keys.find(access_key_id)
        return key is not None and key.principal is None
