"""Raft's messages and log entries: values with the paper's names.

The shell's transport carries them, and hands them to `Raft.step` on the other side. Field names are
those of Ongaro and Ousterhout (2014), figures 2 and 13, in snake_case. Every message names its
sender, its receiver and the sender's term. Naming the Raft group is left to the shell.

A replica identifier is an integer from 1 up, unique within its group for ever: a replica that lost
its disk comes back under a new one, because it no longer remembers what it promised.

All of these are immutable by convention. The classes that every write creates are not declared
frozen, because a frozen dataclass takes four times as long to create. They also have a written
`__init__`, because mypyc does not compile one that `dataclass` generates.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, IntEnum
from typing import Any, Final

NO_REPLICA: Final = 0  # instead of a vote or a leader: nobody
NO_CONTEXT: Final = 0  # instead of a read context: no read waits for the answer
ENTRY_OVERHEAD_BYTES: Final = 24  # index, term, kind and length, as limits count an entry


class EntryKind(IntEnum):
    """What an entry's data is. Stored in logs: never reorder or reuse a number."""

    NORMAL = 0  # the state machine's own bytes; empty for the entry that opens a term
    MEMBERSHIP = 1  # a MembershipChange, see `membership.encode_change`


class Role(Enum):
    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"


# Module-level names are faster: an enumeration looks its members up by name each time.
FOLLOWER: Final = Role.FOLLOWER
PRE_CANDIDATE: Final = Role.PRE_CANDIDATE
CANDIDATE: Final = Role.CANDIDATE
LEADER: Final = Role.LEADER
NORMAL: Final = EntryKind.NORMAL
MEMBERSHIP: Final = EntryKind.MEMBERSHIP


@dataclass(slots=True, unsafe_hash=True)
class Entry:
    """One position of the log. `data` is shared, never copied."""

    index: int
    term: int
    kind: EntryKind
    data: bytes

    def __init__(self, index: int, term: int, kind: EntryKind, data: bytes) -> None:
        self.index = index
        self.term = term
        self.kind = kind
        self.data = data


@dataclass(slots=True, unsafe_hash=True)
class HardState:
    """What must survive a crash besides the entries. `vote` is this term's, or NO_REPLICA.

    `commit` may lag, because it is only written along with entries, a term or a vote.
    """

    term: int
    vote: int
    commit: int

    def __init__(self, term: int, vote: int, commit: int) -> None:
        self.term = term
        self.vote = vote
        self.commit = commit


@dataclass(frozen=True, slots=True)
class Configuration:
    """Who is in the group. While `voters_outgoing` is not empty, it is a joint configuration.

    `learners_next` are outgoing voters that become learners when the joint configuration is left:
    until then they still vote, so they cannot be learners yet.
    """

    voters: frozenset[int] = frozenset()
    voters_outgoing: frozenset[int] = frozenset()
    learners: frozenset[int] = frozenset()
    learners_next: frozenset[int] = frozenset()
    auto_leave: bool = False

    @property
    def joint(self) -> bool:
        return bool(self.voters_outgoing)

    @property
    def members(self) -> frozenset[int]:
        """All replicas to which a leader sends its log."""
        return self.voters | self.voters_outgoing | self.learners

    def votes(self, replica: int) -> bool:
        """Return whether `replica` counts in elections and commits."""
        return replica in self.voters or replica in self.voters_outgoing


@dataclass(frozen=True, slots=True)
class SnapshotMetadata:
    """Which prefix of the log a snapshot stands for, and the configuration at its end."""

    index: int
    term: int
    configuration: Configuration


@dataclass(frozen=True, slots=True)
class RequestVote:
    """Figure 2; `pre_vote` as in thesis 9.6, `leadership_transfer` as in thesis 4.2.3."""

    sender: int
    receiver: int
    term: int
    last_log_index: int
    last_log_term: int
    pre_vote: bool = False
    leadership_transfer: bool = False  # the leader asked for this: do not protect it


@dataclass(frozen=True, slots=True)
class RequestVoteResponse:
    sender: int
    receiver: int
    term: int
    vote_granted: bool
    pre_vote: bool = False


@dataclass(slots=True, unsafe_hash=True)
class AppendEntries:
    """Figure 2. The list `entries` belongs to the message, and must not be changed."""

    sender: int
    receiver: int
    term: int
    previous_log_index: int
    previous_log_term: int
    entries: list[Entry]
    leader_commit: int
    send_time: int  # milliseconds of the leader's clock; the receiver sends it back

    def __init__(
        self,
        sender: int,
        receiver: int,
        term: int,
        previous_log_index: int,
        previous_log_term: int,
        entries: list[Entry],
        leader_commit: int,
        send_time: int,
    ) -> None:
        self.sender = sender
        self.receiver = receiver
        self.term = term
        self.previous_log_index = previous_log_index
        self.previous_log_term = previous_log_term
        self.entries = entries
        self.leader_commit = leader_commit
        self.send_time = send_time


@dataclass(slots=True, unsafe_hash=True)
class AppendEntriesResponse:
    """`index` is the last entry known to match, or the refused `previous_log_index`.

    A refusal carries the receiver's best guess of where the logs still agree (section 5.3, end).
    """

    sender: int
    receiver: int
    term: int
    success: bool
    index: int
    send_time: int
    hint_index: int
    hint_term: int

    def __init__(
        self,
        sender: int,
        receiver: int,
        term: int,
        success: bool,
        index: int,
        send_time: int,
        hint_index: int = 0,
        hint_term: int = 0,
    ) -> None:
        self.sender = sender
        self.receiver = receiver
        self.term = term
        self.success = success
        self.index = index
        self.send_time = send_time
        self.hint_index = hint_index
        self.hint_term = hint_term


@dataclass(slots=True, unsafe_hash=True)
class Heartbeat:
    """A sign of life without a log check. The shell packs those between two nodes together."""

    sender: int
    receiver: int
    term: int
    leader_commit: int
    send_time: int
    read_context: int

    def __init__(
        self,
        sender: int,
        receiver: int,
        term: int,
        leader_commit: int,
        send_time: int,
        read_context: int = NO_CONTEXT,
    ) -> None:
        self.sender = sender
        self.receiver = receiver
        self.term = term
        self.leader_commit = leader_commit
        self.send_time = send_time
        self.read_context = read_context


@dataclass(slots=True, unsafe_hash=True)
class HeartbeatResponse:
    sender: int
    receiver: int
    term: int
    send_time: int
    read_context: int

    def __init__(
        self, sender: int, receiver: int, term: int, send_time: int, read_context: int = NO_CONTEXT
    ) -> None:
        self.sender = sender
        self.receiver = receiver
        self.term = term
        self.send_time = send_time
        self.read_context = read_context


@dataclass(frozen=True, slots=True)
class InstallSnapshot:
    """Names a snapshot. The shell streams its data, and delivers this once all has arrived."""

    sender: int
    receiver: int
    term: int
    snapshot: SnapshotMetadata
    send_time: int


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """Thesis 3.10: the receiver shall campaign at once."""

    sender: int
    receiver: int
    term: int


@dataclass(slots=True, unsafe_hash=True)
class Quiesce:
    """Tells a follower that the log ends at `commit`, and that it may stop its election timer."""

    sender: int
    receiver: int
    term: int
    commit: int

    def __init__(self, sender: int, receiver: int, term: int, commit: int) -> None:
        self.sender = sender
        self.receiver = receiver
        self.term = term
        self.commit = commit


type Message = (
    RequestVote
    | RequestVoteResponse
    | AppendEntries
    | AppendEntriesResponse
    | Heartbeat
    | HeartbeatResponse
    | InstallSnapshot
    | TimeoutNow
    | Quiesce
)


@dataclass(frozen=True, slots=True)
class SoftState:
    """Who leads, and this replica's role. Neither is stored."""

    leader: int
    role: Role


@dataclass(frozen=True, slots=True)
class ReadState:
    """The read asked for under `context` is linearizable once `index` is applied."""

    context: Any
    index: int
