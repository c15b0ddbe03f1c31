"""The head of the system partition: which supervisor leads, and how far it has written. Version 1.

A supervisor leads by claiming the next epoch. Only that epoch may write, and its writes are
numbered. So a write that is sent twice is applied once, and one of a replaced supervisor never.
Invariant: time decides only when a claim is accepted. No clock can make two supervisors write.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass, replace
from typing import Any, Final

import orjson

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.records import Section
from stator_core.model.formats import item_format

VERSION: Final = 1
HEAD_KEY: Final = records.stored_key(b"head", Section.HEAD)
LEASE_SECONDS: Final = 4.0  # how long the leading supervisor may be silent
FINDING_SECONDS: Final = 2.0  # how long it has to find the partition's new Raft leader


@dataclass(frozen=True, slots=True)
class Head:
    """The leading supervisor's epoch, and the number of the last write.

    `revision` counts the writes of all epochs, and `account_revision` is the last that changed the
    account. `catalog_version` names the last that changed the catalog. It has that write's epoch in
    it, so it never comes twice, even if volumes from snapshots turn the revisions back.
    """

    epoch: int = 0
    supervisor: str = ""
    revision: int = 0
    account_revision: int = 0
    catalog_version: str = ""

    def claimed(self, supervisor: str, after: int, epoch: int) -> Head:
        """Return the head after a claim. It fails, unchanged, if the epoch is no longer `after`."""
        if after != self.epoch or epoch <= after:
            return self
        return replace(self, epoch=epoch, supervisor=supervisor)

    def written(
        self, epoch: int, revision: int, *, of_account: bool, of_catalog: bool = False
    ) -> Head:
        """Return the head after a write. It is unchanged unless this is the leader's next one."""
        if epoch != self.epoch or revision != self.revision + 1:
            return self
        account_revision = revision if of_account else self.account_revision
        catalog_version = f"{epoch}.{revision}" if of_catalog else self.catalog_version
        return Head(epoch, self.supervisor, revision, account_revision, catalog_version)

    def to_json(self) -> dict[str, Any]:
        members = {"version": VERSION, **asdict(self)}
        if not self.catalog_version:
            del members["catalog_version"]
        return members

    def stored(self) -> bytes:
        """Return the value to store under HEAD_KEY."""
        return records.stored_value(HEAD_KEY, orjson.dumps(self.to_json()))


def from_json(members: dict[str, Any]) -> Head:
    """Read a head from JSON. Raises ValueError for another version."""
    if (version := members["version"]) != VERSION:
        raise ValueError(f"the control store is of version {version}, this code reads {VERSION}")
    return Head(**{name: members[name] for name in asdict(Head()) if name in members})


def read(stored: bytes | None) -> Head:
    """Decode the stored head. Raises item_format.Damaged or ValueError."""
    if stored is None:
        return Head()
    return from_json(orjson.loads(item_format.payload_of(HEAD_KEY, stored)))


class Lease:
    """The leading supervisor's lease, kept in the memory of the partition's Raft leader."""

    def __init__(self) -> None:
        self._term = 0
        self._ends = 0.0
        self.renewals = 0  # A standby sees from this count that the leader is alive.

    def renew(self, term: int, now: float) -> None:
        """Renew the lease in Raft's `term`, at the monotonic time `now`."""
        self._term, self._ends = term, now + LEASE_SECONDS
        self.renewals += 1

    def release(self, term: int, now: float) -> None:
        self._term, self._ends = term, now

    def is_free(self, head: Head, term: int, now: float) -> bool:
        """Return whether a claim may be accepted now.

        A new Raft leader does not know when the supervisor was last heard, so it waits for it
        first.
        """
        if term != self._term:
            self._term, self._ends = term, now + FINDING_SECONDS
        return head.epoch == 0 or now >= self._ends
