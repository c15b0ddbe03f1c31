"""Decides whether a Region should get clients.

The promise: a Region fails only for its own faults, or in favour of a Region that answers and can
serve. So another Region's death never fails it. The exception is a strong table without a second
Region, which cannot tell whether the others are dead or serve without it.

Three rules would fail all Regions at once:

- "A Region fails while changes wait for it." After a network partition, changes wait on both sides.
  So only the Region that lacks more is `is_behind`, and only while it has no clients anyway.
- "A Region fails while a replica is filled." Each may fill a table of the other. So it fails only
  if it has no table to serve, or another Region says that it `can_serve`.
- "A Region fails while its disks are full." Replicas hold the same items, so equal disks fill
  together, and they still serve reads. So this too needs another Region that `can_serve`.

A team can pause or give up its own replicas, and must not move everybody's clients by that. So its
table's lack of a quorum or of a membership counts only in a Region that serves no other.

Health is not tested by a write, which would cost even while nobody asks, and test one partition.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping
from enum import Enum
from typing import Final, NamedTuple

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.features.global_tables.membership.membership import GIVEN_UP, LEFT, TOO_OLD
from stator_core.model.replicas import lacking
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Table
from stator_core.problems import Cause

FAULT_SECONDS: Final = 8.0  # longer than a zone's elections, followed by one between Regions
RECOVERY_SECONDS: Final = 10.0
BEHIND_SECONDS: Final = 5.0
UNCOUNTED: Final = 2**53  # The changes of a dropped backlog outweigh all that still wait.


class Reason(Enum):
    """Why a Region should get no clients.

    Anybody may read these, so they name no table, node or Region.
    """

    STORAGE_UNREACHABLE = "StorageUnreachable: this gateway does not hear the storage nodes"
    NO_LEADER = "NoLeader: a partition of a global table has no leader with a majority"
    DISK_FULL = "DiskFull: a global table has no room for writes"
    DISK_HANGING = "DiskHanging: the disks of a global table do not answer"
    NO_QUORUM = "NoQuorum: a strongly consistent table has no second Region"
    FILLING = "Filling: a replica is still being filled"
    GIVEN_UP = "GivenUp: a table is no replica any more, and lacks the other Regions' writes"
    NO_GLOBAL_TABLE = "NoGlobalTable: this Region has no replica of a global table"
    BEHIND = "Behind: another Region has many writes that have not arrived here"
    EVACUATED = "Evacuated: an administrator has sent this Region's clients away"
    UNKNOWN = "Unknown: the gateway could not judge, and its log says why"
    RECOVERING = "Recovering: the last fault has ended only a few seconds ago"


_OF_DISKS: Final = {Cause.DISK_FULL: Reason.DISK_FULL, Cause.DISK_HANGING: Reason.DISK_HANGING}
_AT_ONCE: Final = (Reason.EVACUATED, Reason.GIVEN_UP, Reason.BEHIND)


class Fault(NamedTuple):
    """A fault of a Region.

    `subject` is for the log, and tells one lasting fault from many short ones.
    """

    reason: Reason
    subject: str


class Backlog(NamedTuple):
    """The changes that wait for a Region: the age of the oldest, and their number."""

    seconds: float = 0.0
    changes: int = 0


class Verdict:
    """Follows the faults over time. A short fault does not fail, and a short pause does not pass.

    A fault that is there at the first look counts at once, since nobody knows when it began.
    """

    def __init__(self) -> None:
        self.lasting: list[Fault] = []
        self.reasons: list[Reason] = []  # It is empty if the Region should get clients.
        self._since: dict[Fault, float] | None = None
        self._failed_at = -math.inf

    @property
    def passes(self) -> bool:
        return self._since is not None and not self.reasons

    def take(self, faults: Iterable[Fault], now: float) -> None:
        """Update the verdict with all faults of one look. `now` is monotonic."""
        known, began = (self._since, now) if self._since is not None else ({}, -math.inf)
        self._since = {each: known.get(each, began) for each in faults}
        self.lasting = [
            each
            for each, since in self._since.items()
            if each.reason in _AT_ONCE or now - since >= FAULT_SECONDS
        ]
        self.reasons = [*dict.fromkeys(each.reason for each in self.lasting)]
        if self.lasting:
            self._failed_at = now
        elif now - self._failed_at < RECOVERY_SECONDS:
            self.reasons = [Reason.RECOVERING]


def of_disk(causes: Iterable[Cause]) -> Reason | None:
    return next((_OF_DISKS[each] for each in causes if each in _OF_DISKS), None)


def of_partition(
    partition: PartitionDescriptor, led: Collection[int], heard: Mapping[str, Reason | None]
) -> Reason | None:
    """Return why a partition takes no writes, or None if it does.

    `heard` has the nodes that report, each with what `of_disk` says of it.

    The voters are counted because an idle leader does not notice that it has lost its followers.
    """
    voters = [each.node_id for each in partition.voters]
    disks, majority = [heard[each] for each in voters if each in heard], len(voters) // 2 + 1
    if len(disks) >= majority > disks.count(None):
        return next(filter(None, disks))
    return None if len(disks) >= majority and partition.partition_id in led else Reason.NO_LEADER


def of_parted(tables: Collection[Table], *, has_replicas: bool) -> list[Fault]:
    """Return the faults of the tables that are not replicas.

    The last replica that remains of a global table is no fault.
    """
    plain = [each for each in tables if each.replication is None]
    old = (each for each in plain if each.parted in (GIVEN_UP, TOO_OLD) and not each.owner)
    faults = [Fault(Reason.GIVEN_UP, f"table {each.name}") for each in old]
    has_last = any(each.parted not in (None, LEFT, GIVEN_UP, TOO_OLD) for each in plain)
    if faults or has_replicas or has_last:
        return faults
    return [Fault(Reason.NO_GLOBAL_TABLE, "this Region")]


def of_quorums(replicas: Iterable[Table], leaderless: Collection[str]) -> list[Fault]:
    """Return the faults of the strong tables whose logs have no leader, which are given by name."""
    served = [each for each in replicas if each.is_served or each.name in leaderless]
    failing = [each for each in served if each.name in leaderless]
    return [
        Fault(Reason.NO_QUORUM, f"table {each.name}")
        for each in failing
        if not each.owner or len(failing) == len(served)
    ]


def of_filling(tables: Iterable[Table]) -> list[Fault]:
    """Return the faults of the replicas that are being filled.

    Other lacks are none: `is_behind` weighs a dropped backlog, and no Region can do better than an
    incomplete table.
    """
    return [
        Fault(Reason.FILLING, f"table {table.name}")
        for table in tables
        if (lack := lacking.lack_of(table)) and lack.kind == lacking.FILLING
    ]


def backlog(agreement: Agreement, member: Member, waiting: Backlog, now: float) -> Backlog:
    """Return what a member lacks from here: the changes that are `waiting`, and dropped ones."""
    seconds = lacking.lag_seconds(agreement, member, waiting.seconds, now)
    return Backlog(seconds, UNCOUNTED if lacking.owed(agreement, member) else waiting.changes)


def is_behind(lacked: Backlog, owed: Backlog) -> bool:
    """Return whether this Region lacks much more of another's writes than that lacks of its.

    `lacked` waits in the other Region for this one, and `owed` waits here for that one.
    """
    return lacked.seconds > BEHIND_SECONDS and lacked.changes > 2 * owed.changes


def set_evacuated(agreement: Agreement, member: Member, is_evacuated: bool, now: float) -> None:
    agreement.put(f"evacuated:{member.key}", is_evacuated or None, now)


def has_region_for_clients(table: Table, agreement: Agreement) -> bool:
    witness = table.strong.witness if table.strong else None
    return any(
        each.state is State.ACTIVE and each.region != witness and not _is_evacuated(agreement, each)
        for each in agreement.everyone()
    )


def evacuated_regions(table: Table, agreement: Agreement) -> list[str]:
    """Return the table's evacuated Regions, or none if no Region would be left for clients.

    That happens when two Regions were evacuated while their link was cut.
    """
    members = (agreement.me, *agreement.others())
    regions = [each.region for each in members if _is_evacuated(agreement, each)]
    return sorted(regions) if regions and has_region_for_clients(table, agreement) else []


def _is_evacuated(agreement: Agreement, member: Member) -> bool:
    return bool(agreement.get(f"evacuated:{member.key}"))
