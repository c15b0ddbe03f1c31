"""The wire format between pods, version 2.

A connection carries frames in both directions; the first in each is HELLO (or REFUSED, which ends
it).

    length u32 | kind u8 | payload of length - 1 bytes

    HELLO     JSON: protocol, cluster_id, sender_id, receiver_id (or null), role, zone, instance,
              a leading supervisor's epoch, and for detours via and origin; packs; format_level;
              incarnation; excluded; marks, marks_passed_on
    REFUSED   JSON: reason
    PING      sender's monotonic milliseconds u64 | nothing, ASKS_TIME, or ASKS_RELAY and a node id
    PONG      the PING's payload | from a node that was asked, its time (`agreed_clock.py`) and
              its monotonic milliseconds u64
    RAFT      partition_id u64 | message, or a batch of them (`raft_message_format.py`)
    REQUEST   request_id u64 | partition_id u64 | flags u8 | operation u8 | body
    ANSWER    request_id u64 | status u8 | body
    COMPRESSED  kind u8 | the payload of a RAFT, REQUEST or ANSWER in zstd (`large_messages.py`)
    BUSY      nothing: the server begins to work on a large item, and may be silent for a while
    PACKED, STREAM  other frames in zstd, if both HELLOs say `packs` (`compression.py`)

Integers are big-endian. DO NOT REORDER OR REUSE the numbers of kinds, operations or statuses: pods
of two releases speak to each other while a pool rolls. Called by `connection.py`, which cuts the
stream into frames, and by `links.py` and `server.py`, which fill them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from enum import IntEnum
from struct import Struct
from typing import Final, Literal

import orjson

from stator_core.format_level import NEWEST, too_old
from stator_node import machine
from stator_node.engine.transport.excluded_nodes import ExcludedNodes
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.engine.transport.remembered_marks import RememberedMarks

PROTOCOL_VERSION: Final = "2"
_REMEDY: Final = (
    "stop all processes of the cluster, and start the newer release in their place: "
    "see docs/production/upgrade.md"
)
# A process that speaks another protocol refuses a HELLO before it believes any of it, and quotes
# only this member, in its log and its refusal. So the remedy follows the version there.
PROTOCOL: Final = f"{PROTOCOL_VERSION} (if it is refused, {_REMEDY})"
# A larger message goes in a COMPRESSED frame.
FRAME_BYTES_MAX: Final = 18 * 1024 * 1024
FRAME_HEADER: Final = Struct(">IB")
LENGTH_BYTES: Final = 4  # of a frame, before what it counts
REQUEST_HEADER: Final = Struct(">QQBB")
ANSWER_HEADER: Final = Struct(">QB")
PARTITION_HEADER: Final = Struct(">Q")
CLOCK: Final = Struct(">Q")
ASKS_TIME: Final = b"t"
PONG_CLOCK_AT: Final[int] = CLOCK.size + len(ASKS_TIME) + 16  # behind the node's time
# Such a PING gets a PONG only if its receiver reaches that node.
ASKS_RELAY: Final = b"r"
# Bound once: a method of an imported name is bound again at every call.
pack_frame_header: Final = FRAME_HEADER.pack
read_frame_header: Final[Callable[[bytes, int], tuple[int, int]]] = FRAME_HEADER.unpack_from
request_header: Final = REQUEST_HEADER.pack
read_request_header: Final[Callable[[bytes], tuple[int, int, int, int]]] = (
    REQUEST_HEADER.unpack_from
)
partition_header: Final = PARTITION_HEADER.pack
read_partition_header: Final[Callable[[bytes], tuple[int]]] = PARTITION_HEADER.unpack_from
answer_header: Final = ANSWER_HEADER.pack
read_answer_header: Final[Callable[[bytes], tuple[int, int]]] = ANSWER_HEADER.unpack_from
REQUEST_BODY_AT: Final[int] = REQUEST_HEADER.size  # in a payload
RAFT_MESSAGE_AT: Final[int] = PARTITION_HEADER.size
ANSWER_BODY_AT: Final[int] = ANSWER_HEADER.size

NO_HISTORY: Final = 0  # A frame that is sent with this is not compressed (`compression.py`).
# The history of Raft messages that hold only terms, indexes and times. They may join any other.
COUNTERS: Final = -1

EVENTUAL: Final = 1  # REQUEST flag: any replica may answer, from what it has applied
# With EVENTUAL: a replica that may be out of date must not serve. It answers UNAVAILABLE with the
# JSON member `age`, the milliseconds since it was sure to be current.
CURRENT: Final = 2
# With EVENTUAL: a follower that has not applied its whole log redirects to its leader, and a leader
# first finishes the committed transactions that lock the items.
CAUGHT_UP: Final = 4
# These bits count the table's undeletions: see `cluster_client/undeletion_flags.py`.
UNDELETIONS: Final = 0xF0
UNDELETIONS_SHIFT: Final = 4


class Kind(IntEnum):
    HELLO = 1
    REFUSED = 2
    PING = 3
    PONG = 4
    RAFT = 5
    REQUEST = 6
    ANSWER = 7
    COMPRESSED = 8
    BUSY = 10
    PACKED = 11
    STREAM = 12


class Status(IntEnum):
    """What an ANSWER's body is."""

    RESULT = 0  # the JSON answer of the operation
    REFUSED = 1  # a DynamoDBError: JSON of its body, with its HTTP status
    REDIRECT = 2  # JSON: a fresher descriptor and who leads; nothing was begun
    UNAVAILABLE = 3  # nothing was begun; another replica or a later moment may serve
    UNKNOWN = 4  # it was begun, and may or may not take effect


# Bound once for the path of every request: an enumeration's members cost a lookup each time.
REQUEST: Final = Kind.REQUEST
ANSWER: Final = Kind.ANSWER
RAFT: Final = Kind.RAFT
RESULT: Final = Status.RESULT


class FrameRefused(ValueError):
    """The bytes are not a valid frame of this protocol."""


@dataclass(frozen=True, slots=True)
class Hello:
    """The sender's introduction. `receiver_id` is the node that it believes it has reached.

    `instance` identifies the process, so that two processes with one `sender_id` are detected.
    A sender that wants a detour names the relay as `via`, which gives the receiver the sender's
    host as `origin`.
    """

    cluster_id: str
    sender_id: str
    role: Literal["node", "gateway"]
    zone: str
    receiver_id: str | None = None
    instance: str = field(default_factory=lambda: machine.new_uuid().hex)
    epoch: int = 0
    via: str | None = None
    origin: str | None = None
    packs: bool = False  # The caller offers compression, or the server accepts that offer.
    format_level: int = NEWEST  # the newest that the sender supports
    incarnation: Incarnation = field(default_factory=Incarnation, compare=False)
    excluded: ExcludedNodes = field(default_factory=ExcludedNodes, compare=False)
    marks: RememberedMarks = field(default_factory=RememberedMarks, compare=False)

    def admit(self, peer: Hello) -> None:
        """Take a node's incarnation if there is none, and learn whom the pool has excluded.

        Raises FrameRefused for a peer of another pool, and if either side is excluded.
        """
        if peer.cluster_id != self.cluster_id:
            raise FrameRefused(f"this is cluster {self.cluster_id}, you are of {peer.cluster_id}")
        if self.incarnation.excludes(peer.incarnation):
            raise FrameRefused(self.incarnation.refusal(peer.sender_id, peer.incarnation))
        # A gateway may remember a pool of which nothing is left, and a node a former address.
        if peer.role == "node" and peer.receiver_id in (None, self.sender_id):
            self.incarnation.take(peer.incarnation.name)
        self.incarnation.learn(peer.incarnation)
        is_of_pool = self.incarnation.name == peer.incarnation.name
        if is_of_pool and not self.excluded.learn(peer.excluded):
            raise FrameRefused("two parts of this cluster have excluded each other: stop one")
        for node_id in (peer.sender_id, self.sender_id):
            if node_id in self.excluded:
                raise FrameRefused(f"node {node_id} is excluded from this pool for good")

    def check_supports(self, level: int) -> None:
        """Raise FrameRefused if the sender is too old for a cluster at this format level."""
        if self.format_level < level:
            raise FrameRefused(too_old(self.sender_id, self.format_level, level))


_HELLO_MEMBERS: Final = frozenset(member.name for member in fields(Hello))
_OPTIONAL_MEMBERS: Final = "epoch", "via", "origin", "packs"


def frame_header(kind: Kind, payload_bytes: int) -> bytes:
    """Return the header for a payload of this size. Raises FrameRefused if it is too large."""
    length = payload_bytes + 1
    if length > FRAME_BYTES_MAX:
        raise FrameRefused(f"a frame of {length} bytes, the limit is {FRAME_BYTES_MAX}")
    return FRAME_HEADER.pack(length, kind)


def encode_hello(hello: Hello) -> bytes:
    members = {each.name: getattr(hello, each.name) for each in fields(hello)}
    shared: dict[str, object] = {
        "incarnation": hello.incarnation.name,
        "has_served": hello.incarnation.has_served,
        "excluded": list(hello.excluded),
        "marks": hello.marks.by_node,
        "marks_passed_on": hello.marks.passed_on,
    }
    members.update(shared, protocol=PROTOCOL)
    for name in (*_OPTIONAL_MEMBERS, *shared):
        if not members[name]:
            del members[name]
    return orjson.dumps(members)


def decode_hello(payload: bytes) -> Hello:
    """Decode a HELLO, ignoring unknown members. Raises FrameRefused unless it is this version's."""
    try:
        members = orjson.loads(payload)
        version = str(members["protocol"]).partition(" ")[0]
        if version != PROTOCOL_VERSION:
            raise FrameRefused(
                f"a process of protocol {version} cannot join one of protocol {PROTOCOL_VERSION}; "
                + _REMEDY
            )
        known = {name: member for name, member in members.items() if name in _HELLO_MEMBERS}
        excluded = [*known.pop("excluded", ())]
        marks = RememberedMarks(known.pop("marks", None), members.get("marks_passed_on"))
        known["format_level"] = members["format_level"]  # The default is only for a sender.
        has_served = members.get("has_served") is True
        known["incarnation"] = Incarnation(members.get("incarnation", ""), has_served=has_served)
        hello = Hello(**known, excluded=ExcludedNodes(excluded), marks=marks)
    except FrameRefused:
        raise
    except (ValueError, TypeError, KeyError) as error:
        raise FrameRefused(f"the first frame is no HELLO: {error}") from None
    texts = [hello.cluster_id, hello.sender_id, hello.zone, hello.instance, *excluded]
    texts.append(hello.incarnation.name)
    texts += [each or "" for each in (hello.receiver_id, hello.via, hello.origin)]
    if not all(isinstance(text, str) for text in texts):
        raise FrameRefused("the first frame is no HELLO: a member is no text")
    if type(hello.epoch) is not int:
        raise FrameRefused("the first frame is no HELLO: its epoch is no number")
    if type(hello.format_level) is not int:
        raise FrameRefused("the first frame is no HELLO: its format level is no number")
    if hello.role not in ("node", "gateway") or not hello.cluster_id or not hello.sender_id:
        raise FrameRefused("the HELLO names no cluster, sender or role")
    return hello


def encode_refusal(reason: str) -> bytes:
    """Return the payload of a REFUSED frame."""
    return orjson.dumps({"reason": reason})


def decode_refusal(payload: bytes) -> str:
    """Return the reason in a REFUSED frame, or "no reason given"."""
    try:
        return str(orjson.loads(payload)["reason"])
    except ValueError, KeyError, TypeError:
        return "no reason given"
