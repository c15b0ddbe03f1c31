"""The messages of a transaction between gateways and partitions, and their JSON.

Two releases exchange these while a pool rolls: members may be added, never changed.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final, NamedTuple

import orjson

from stator_core.engine.transactions.invocations import Invocation
from stator_core.model.formats.transaction_format import Attempt
from stator_core.requests.transactions.action_parsing import Write, parse_action
from stator_core.requests.transactions.actions import Action, Reason

# The resolution of an attempt is its commit time, or one of these.
ABORTED: Final = 0
UNDECIDED: Final = -1
CANCELLED: Final = 1  # aborted for reasons on which its client relies. DO NOT CHANGE: it is stored.


class Outcome(StrEnum):
    DONE = "done"  # prepared, or committed
    CANCELLED = "cancelled"  # for the reasons given
    REPLAYED = "replayed"  # the token was committed before
    GIVEN_UP = "given up"  # this attempt was too slow; another may succeed
    WAIT = "wait"  # another attempt with this token holds an item, and one of them gives way
    TOO_LARGE = "too large"  # for one entry of the log: the items have to be prepared
    TOO_SLOW = "too slow"  # for a quick attempt, because of large items; nothing was done
    IN_PROGRESS = "in progress"  # its token is claimed, or was cancelled after the call began


@dataclass(slots=True)
class Verdict:
    """A partition's answer to a step, with an answer or a reason for each action."""

    outcome: Outcome
    stamp: int
    answers: Sequence[dict[str, Any]] = ()
    reasons: Sequence[Reason | None] = ()
    is_contended: bool = False  # Others may wait for these locks.
    index_keys: Sequence[str] = ()  # that each of the step's own actions changes, if any does


class Votes(NamedTuple):
    """The gateway's report to the primary on the actions that other partitions have prepared.

    `answers` are in request order, with None for the primary's own actions. `anchors` (table and
    hash) locate the locks, and `stamp` is the latest timestamp at which one was taken.
    `is_replay`: the token's home knows of a commit. That home is told only `called_at`, the
    timestamp of the call's start, and the `invocation`.
    """

    answers: Sequence[dict[str, Any] | None] = ()
    anchors: Sequence[bytes] = ()
    stamp: int = 0
    all_agree: bool = True
    called_at: int = 0
    invocation: Invocation | None = None
    is_replay: bool = False


NO_VOTES: Final = Votes()


class Finish(NamedTuple):
    """Asks to end an attempt's locks under one anchor with this resolution."""

    anchor: bytes
    attempt_id: bytes
    resolution: int


def step_body(
    attempt: Attempt,
    actions: Sequence[Action] = (),
    votes: Votes = NO_VOTES,
    *,
    is_alone: bool = False,
) -> bytes:
    """Encode a step. `is_alone` says that the attempt locks no items but this step's."""
    told = votes.answers, [each.hex() for each in votes.anchors], votes.stamp, votes.all_agree
    sent, sizes = [each.sent for each in actions], [each.size for each in actions]
    named = [*map(bytes.hex, attempt)]
    members = {"attempt": named, "sent": sent, "votes": told, "sizes": sizes, "alone": is_alone}
    if votes.invocation is not None:
        name, arrived_at, is_resent = votes.invocation
        members["invocation"] = name.hex(), arrived_at, is_resent
    return orjson.dumps(members | {"called_at": votes.called_at, "replay": votes.is_replay})


def read_step(body: bytes) -> tuple[Attempt, list[Write], Votes]:
    """Parse a `step_body`. Raises DynamoDBError."""
    members = orjson.loads(body)
    answers, anchors, stamp, all_agree = members["votes"]
    invocation = None
    if "invocation" in members:
        name, arrived_at, is_resent = members["invocation"]
        invocation = Invocation(bytes.fromhex(name), arrived_at, is_resent)
    locked, called_at = list(map(bytes.fromhex, anchors)), members["called_at"]
    votes = Votes(answers, locked, stamp, all_agree, called_at, invocation, members["replay"])
    writes = [*map(parse_action, members["sent"], members["sizes"])]
    return Attempt(*map(bytes.fromhex, members["attempt"])), writes, votes


def attempt_of(body: bytes) -> tuple[Attempt, bool]:
    """Return the attempt of a `step_body`, and whether the step is alone."""
    members = orjson.loads(body)
    return Attempt(*map(bytes.fromhex, members["attempt"])), members["alone"]


def read_verdict(body: bytes) -> Verdict:
    told = orjson.loads(body)
    outcome, is_contended = Outcome(told["outcome"]), told["is_contended"]
    answers, reasons, index_keys = told["answers"], told["reasons"], tuple(told["index_keys"])
    return Verdict(outcome, told["stamp"], answers, reasons, is_contended, index_keys)


def finish_body(finishes: Sequence[Finish]) -> bytes:
    return orjson.dumps(
        [(anchor.hex(), of.hex(), resolution) for anchor, of, resolution in finishes]
    )


def read_finishes(body: bytes) -> list[Finish]:
    return [
        Finish(bytes.fromhex(anchor), bytes.fromhex(of), resolution)
        for anchor, of, resolution in orjson.loads(body)
    ]


# A prefix for a `keys_body`: these items were just read and paid for, so do not charge again.
AGAIN: Final = b"+"


def keys_body(keys: Sequence[bytes]) -> bytes:
    return orjson.dumps([key.hex() for key in keys])


def read_keys(body: bytes) -> list[bytes]:
    return list(map(bytes.fromhex, orjson.loads(body)))


class Seen(NamedTuple):
    """READ_TOGETHER's answer for a key. `version` is None if it is locked, `item` if absent."""

    version: object
    item: bytes | None = None  # its JSON
    size: int = 0


def seen_body(seen: Sequence[Seen]) -> bytes:
    """Return a JSON list with each item on a line of its own, so that no gateway parses it."""
    pieces: list[bytes] = []
    for version, item, size in seen:
        line = b"null" if item is None else item.replace(b"\n", b" ")
        pieces += b",", b"[%b,\n" % orjson.dumps(version), line, b"\n,%d]" % size
    return b"".join([b"[", *pieces[1:], b"]"])


def read_seen(body: bytes) -> list[Seen]:
    """Parse a `seen_body`."""
    lines, start = [], 0
    while (end := body.find(b"\n", start)) >= 0:  # `split` is many times slower on long lines.
        lines.append(body[start:end])
        start = end + 1
    rows = orjson.loads(b"null".join([*lines[::2], body[start:]]))
    return [
        Seen(version, None if item == b"null" else item, size)
        for (version, _, size), item in zip(rows, lines[1::2], strict=True)
    ]
