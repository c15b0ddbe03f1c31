"""Memos of numbered writes, which are kept until their sender no longer needs them. Version 1.

A token's memo lasts ten minutes. A job may repeat a write after an outage of days, and has too many
writes for all their memos to be kept so long. So it numbers its writes in *series*, and tells the
partitions how far it has saved its progress in each. A *position* is the 8 bytes of a series and 8
of a number, and a *mark* is the position below which all writes have been applied.

    key                                          fingerprint        answer
    "memo/" the item's anchor, the write's name  the position       the write's
    "memo/" the range's anchor, 8 zeros, series  the series' mark   none

A write's memo lies with its item, so it follows splits and merges. A mark lies at the start of the
partition's range, so the sweep meets it before the memos that it releases. The right half of a
split has no mark until it receives one, and keeps its memos meanwhile. Code that knows nothing of
series keeps both kinds until their time is over.
"""

from __future__ import annotations

from typing import Final

from stator_core.clock import stamp_at
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.steps import TOKEN_SPAN, remembered
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import MEMO, Memo, memo_write

SERIES_BYTES: Final = 8
NUMBER_MAX: Final = (1 << 64) - 1
KEPT_SECONDS: Final = 7 * 86_400  # unless a mark releases the memo earlier
_KEPT_SPAN: Final = stamp_at(KEPT_SECONDS * 1000)
_OF_MARK: Final = bytes(8)  # No digest and no attempt's id begins so.


def position_of(series: bytes, number: int) -> bytes:
    return series + number.to_bytes(8, "big")


def remembering(key: bytes, position: bytes, answer: bytes, write_view: WriteView) -> StoredWrite:
    """Return the write that stores the memo for `position`. `steps.remembered` reads it."""
    return memo_write(key, Memo(write_view.now + _KEPT_SPAN, position, answer))


def mark_key(anchor: bytes, series: bytes) -> bytes:
    return MEMO + anchor + _OF_MARK + series


def stored_mark(anchor: bytes, series: bytes, write_view: WriteView) -> bytes:
    """Return a series' mark in the partition whose range begins at `anchor`, or empty bytes."""
    memo = remembered(mark_key(anchor, series), write_view)
    return b"" if memo is None else memo.fingerprint


def marking(anchor: bytes, mark: bytes, write_view: WriteView) -> list[StoredWrite]:
    """Return the write that stores a mark, or none if the partition has one at least as great."""
    series = mark[:SERIES_BYTES]
    if mark <= stored_mark(anchor, series, write_view):
        return []
    return [remembering(mark_key(anchor, series), mark, b"", write_view)]


class Sweep:
    """Decides which memos may be deleted. It must be shown them in the order of their keys."""

    def __init__(self) -> None:
        self._marks: dict[bytes, bytes] = {}  # by series

    def is_over(self, key: bytes, memo: Memo, now: int) -> bool:
        series = memo.fingerprint[:SERIES_BYTES]
        if key.endswith(_OF_MARK + series):
            self._marks[series] = memo.fingerprint
        elif memo.fingerprint < self._marks.get(series, b""):
            # A worker that has lost its task may still repeat the write for some seconds, and may
            # do so at a half of a split that has no mark.
            return memo.until - _KEPT_SPAN + TOKEN_SPAN < now
        return memo.until < now
