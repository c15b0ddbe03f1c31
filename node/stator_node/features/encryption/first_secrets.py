"""Draws the secret with which all nodes begin a new table, so that they can share sealed files.

The supervisor sends it with each new partition of the table, and a leader sends its own with each
snapshot. A node adopts it only if it has no secret for that table, and wraps it like any other.
No secret is sent over a link that others can overhear, or of a table with a key of its own.

Nothing depends on that but speed. Nodes compare the *seal names* of their secrets for each file,
and where those differ, the entries are opened and sealed again. They do for a table whose
partitions two supervisors have created. What would break it: replacing a directory's secret, or
taking a sealed file without comparing the names.

A directory has one secret for a table, or every read would have to find its own. The secret is not
derived from the pool's key, because deleting the table would then not make it unreadable. A table
with a key of its own shares none, because a directory that lacked that key would keep the secret
under the default key.
"""

from __future__ import annotations

import secrets
from typing import Final

from stator_core.model.tables.table import Table
from stator_node.features.encryption.data_keys import SECRET_BYTES
from stator_node.features.encryption.owners import may_share_secret
from stator_node.silence_timers import SilenceTimers

KEPT_SECONDS: Final = 600.0  # after a table's last new partition, and only in memory


class FirstSecrets:
    def __init__(self) -> None:
        self._secrets: dict[int, str] = {}
        self._silence = SilenceTimers[int](KEPT_SECONDS, self._secrets.pop)

    def of(self, table: Table, identifier: int) -> str:
        """Return the secret of a table or global index in hexadecimal, or nothing."""
        if not may_share_secret(table):
            return ""
        self._silence.restart(identifier)
        return self._secrets.setdefault(identifier, secrets.token_hex(SECRET_BYTES))
