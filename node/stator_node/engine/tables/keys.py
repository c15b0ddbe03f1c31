"""What the engine asks about tables' encryption keys, with the answers where there are none.

A process keeps the data keys that it has unwrapped, so a missing key stops only clients. After a
restart, though, nothing of the table can be read or written.
"""

from __future__ import annotations

from stator_core.model.tables import encryption
from stator_core.model.tables.table import Table


class Keys:
    """Tables' keys where nothing is encrypted. `encryption/table_keys.py` has the real ones."""

    encrypts = False

    def can_encrypt(self) -> bool:
        """Return whether a table that asks for the default key gets it."""
        return self.encrypts

    def state(self, name: str) -> str | None:
        """Return KMS's KeyState of the key of this name, or None if there is no such key."""
        return None if name else "Enabled"

    def selected(self, table: Table) -> Table:
        """Return the table with the key of its SSESpecification. Raises ValidationException."""
        if table.sse is not None:
            raise encryption.without_key("this pool")
        return table

    def provide(self, table: Table) -> None:
        """Make the keys of a `selected` table, where that is this server's task.

        Call it before the table is saved. Raises StorageFailed.
        """

    def encrypted(self) -> encryption.Encrypted:
        return "DISABLED"

    def away_since(self, table: Table) -> float | None:
        return None


class MissingKeys:
    """Where nothing is encrypted, no key is missing. See `encryption/table_keys.py`."""

    def is_keyless(self, table: Table) -> bool:
        """Return whether some holder of a deleted table's stream says that its key is gone."""
        return False

    def is_locked(self, table: Table) -> bool:
        """Return whether so many holders cannot open a table's data that it takes no change."""
        return False
