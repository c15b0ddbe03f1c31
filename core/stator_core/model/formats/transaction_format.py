"""The bytes of locks, decisions, memos and tombstones, version 1: the family `transactions`.

Written by `transactions/steps.py`. Each value is in the item format, which gives it a checksum, a
timestamp and a size, and its payload begins with this version. Golden bytes in
tests/core/model/formats/test_transaction_format.py pin the layout: DO NOT CHANGE IT, make a version
2.

    key                           timestamp     payload
    "lock/" item key              prepared at   attempt | primary | token | effect u8 | item's JSON
    "decision/" anchor attempt    commit time   the anchors of the items that were locked
    "memo/" anchor name           kept until    fingerprint | answer
    "tombstone/" item key         its version   [expired at u64]; the header has the Region
    "journal/" anchor ...         a term        see `strong/log.py`

An anchor is the 12 bytes of table and hash that begin an item's key; `primary` is one. So every
record lies in one partition's range, and goes with it. An attempt, a name and a fingerprint have 16
bytes. A token is a name and a fingerprint, or zeros.
"""

from __future__ import annotations

from enum import IntEnum
from struct import Struct
from typing import Final, NamedTuple

from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.item_format import Damaged, StoredItem

VERSION: Final = b"\x01"
LOCK: Final = b"lock/"
DECISION: Final = b"decision/"
MEMO: Final = b"memo/"
TOMBSTONE: Final = b"tombstone/"  # of a global table: `replicas/versions.py`
REGION_LOG: Final = b"journal/"
KINDS: Final = (DECISION, LOCK, MEMO, TOMBSTONE, REGION_LOG)
ANCHOR_BYTES: Final = 12
DIGEST_BYTES: Final = 16
QUICK_LOCK_SECONDS: Final = 1  # `Attempt.lock_seconds`, unless it has large items
DIVIDED_LOCK_SECONDS: Final = 4  # of one that prepares in rounds. A slow one has more.
NO_DIGEST: Final = bytes(DIGEST_BYTES)
_LOCK: Final = Struct(">16s12s16s16sB")


class Effect(IntEnum):
    """What a commit does to a locked item. DO NOT REUSE: the numbers are stored."""

    NONE = 0
    PUT = 1
    DELETE = 2
    CLAIM = 3  # The lock is of a client token, and its image names a resent call or is empty.


class Attempt(NamedTuple):
    """One try of a transaction. `id` begins with the timestamp of its start."""

    id: bytes
    primary: bytes
    token: bytes = NO_DIGEST
    fingerprint: bytes = NO_DIGEST

    @property
    def lock_seconds(self) -> int:
        """For how long its gateway may need its locks."""
        return self.id[8]


class Lock(NamedTuple):
    """An item that an attempt holds, and what it becomes."""

    item_key: bytes
    attempt: Attempt
    prepared_at: int
    effect: Effect
    image: bytes = b""
    size: int = 0


class Decision(NamedTuple):
    """An attempt is decided, and may still have locks under these anchors.

    `commit_time` is `messages.CANCELLED` if it was cancelled, and its token's home must learn that.
    """

    attempt_id: bytes
    commit_time: int
    anchors: list[bytes]


class Memo(NamedTuple):
    """What is remembered for a while: an answer, an attempt's abort or a token's cancellation."""

    until: int
    fingerprint: bytes = NO_DIGEST
    answer: bytes = b""


def bounds(kind: bytes) -> tuple[bytes, bytes]:
    """Return the range [start, end) of all keys of a kind."""
    return kind, kind[:-1] + b"0"


def removal(key: bytes) -> StoredWrite:
    return "transactions", key, None


def lock_write(lock: Lock) -> StoredWrite:
    content = _LOCK.pack(*lock.attempt, lock.effect) + lock.image
    return _write(LOCK + lock.item_key, content, lock.prepared_at, lock.size)


def read_lock(key: bytes, stored: bytes) -> Lock:
    """Decode a stored lock. Raises Damaged, as all readers here do."""
    content, size, prepared_at, _ = _read(key, stored)
    *attempt, effect = _LOCK.unpack_from(content)
    image = content[_LOCK.size :]
    return Lock(key[len(LOCK) :], Attempt(*attempt), prepared_at, Effect(effect), image, size)


def decision_write(primary: bytes, decision: Decision) -> StoredWrite:
    key = DECISION + primary + decision.attempt_id
    return _write(key, b"".join(decision.anchors), decision.commit_time)


def read_decision(key: bytes, stored: bytes) -> Decision:
    content, _, commit_time, _ = _read(key, stored)
    anchors = [content[at : at + ANCHOR_BYTES] for at in range(0, len(content), ANCHOR_BYTES)]
    return Decision(key[-DIGEST_BYTES:], commit_time, anchors)


def memo_write(key: bytes, memo: Memo) -> StoredWrite:
    return _write(key, memo.fingerprint + memo.answer, memo.until)


def read_memo(key: bytes, stored: bytes) -> Memo:
    content, _, until, _ = _read(key, stored)
    return Memo(until, content[:DIGEST_BYTES], content[DIGEST_BYTES:])


def tombstone_write(item_key: bytes, version: tuple[int, int], expired_at: int = 0) -> StoredWrite:
    """Return the write that stores a tombstone.

    `expired_at` is the timestamp of a deletion by time to live.
    """
    key = TOMBSTONE + item_key
    payload = VERSION + expired_at.to_bytes(8, "big") if expired_at else VERSION
    return "transactions", key, item_format.encode(key, payload, 0, *version)


def read_tombstone(key: bytes, stored: bytes) -> tuple[int, int]:
    return _read(key, stored)[2:]


def read_expired_at(key: bytes, stored: bytes) -> int:
    """Return when a tombstone's item expired, or 0 if the tombstone does not say."""
    return int.from_bytes(_read(key, stored).payload[:8], "big")


def region_log_write(key: bytes, term: int, content: bytes) -> StoredWrite:
    return _write(key, content, term)


def read_region_log(key: bytes, stored: bytes) -> tuple[int, bytes]:
    content, _, term, _ = _read(key, stored)
    return term, content


READERS: Final = {
    DECISION: read_decision,
    LOCK: read_lock,
    MEMO: read_memo,
    TOMBSTONE: read_tombstone,
    REGION_LOG: read_region_log,
}


def _write(key: bytes, content: bytes, timestamp: int, size: int = 0) -> StoredWrite:
    return "transactions", key, item_format.encode(key, VERSION + content, size, timestamp)


def _read(key: bytes, stored: bytes) -> StoredItem:
    payload, size, timestamp, region = item_format.read(key, stored)
    if not payload.startswith(VERSION):
        raise Damaged(key, f"no record of a transaction in version {VERSION[0]}")
    return StoredItem(payload[1:], size, timestamp, region)
