"""A table's owner, `Table.owner`: the namespace of a team, `POOL`, or None if it has none.

Its streams, backups, exports and its kept table copy it (docs/design/catalog.md). Invariant: a team
reaches only what has its namespace as the owner.

Each Region records its own owner of a global table. While another owner's deleted table of the same
name is kept, a team cannot list its own, and may be refused an ended stream.
"""

from __future__ import annotations

from typing import Final

from stator_core.json_types import Body

POOL: Final = ""  # the pool's own namespace, which may get another name in another cluster

# A request with this member is made for that team, and finds only the team's backups and exports.
# It can only take rights away, so anybody may send it.
FOR_TEAM: Final = "StatorTeam"
# The gateway puts it into these requests of a team's key. The operator puts it into all of a team.
FILTERED_OPERATIONS: Final = ("ListBackups", "DescribeBackup", "DescribeExport")


def is_found(owner: str | None, request: Body) -> bool:
    """Return whether a request finds a backup, an export or a restore's source of this owner."""
    return request.get(FOR_TEAM) in (None, owner)
