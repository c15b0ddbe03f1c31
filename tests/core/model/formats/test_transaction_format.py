"""Golden bytes of locks, decisions and memos, and of a change that has a commit time."""

from __future__ import annotations

import pytest

from stator_core.model.formats import change_format, item_format
from stator_core.model.formats import transaction_format as records
from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import Attempt, Decision, Effect, Lock, Memo

ID, HOME, TOKEN, PRINT = b"i" * 16, b"h" * 12, b"t" * 16, b"f" * 16
LOCK = Lock(b"key", Attempt(ID, HOME, TOKEN, PRINT), 7, Effect.PUT, b"{}", 3)
DECISION = Decision(ID, 7, [b"a" * 12, b"b" * 12])
MEMO = Memo(7, PRINT, b"[]")
GOLDEN = {
    b"lock/": (LOCK, records.lock_write(LOCK), b"key", ID + HOME + TOKEN + PRINT + b"\1{}", 3),
    b"decision/": (
        DECISION,
        records.decision_write(HOME, DECISION),
        HOME + ID,
        b"a" * 12 + b"b" * 12,
        0,
    ),
    b"memo/": (MEMO, records.memo_write(b"memo/name", MEMO), b"name", PRINT + b"[]", 0),
    b"tombstone/": ((7, 0), records.tombstone_write(b"key", (7, 0)), b"key", b"", 0),
    b"journal/": ((7, b"x"), records.region_log_write(b"journal/key", 7, b"x"), b"key", b"x", 0),
}


@pytest.mark.parametrize("kind", records.KINDS)
def test_a_record_has_these_bytes_and_no_others_are_taken_for_it(kind):
    record, written, name, content, size = GOLDEN[kind]
    key, read = kind + name, records.READERS[kind]
    stored = item_format.encode(key, b"\1" + content, size, 7)

    assert written == ("transactions", key, stored)
    assert read(key, stored) == record
    for other in (stored[:-1], item_format.encode(key, b"\2" + content, size, 7)):
        with pytest.raises(Damaged):
            read(key, other)


def test_only_a_transactions_change_is_version_2():
    key, parts = change_format.change_key(1, 9), (ChangeFlag(3), b"k", b"b", b"a")
    single, shared = (change_format.encode(key, *parts, time) for time in (0, 7))

    assert single[8:] == bytes.fromhex("01 03 00000001 00000001 6b6261")
    assert shared[8:] == bytes.fromhex("02 03 00000001 00000001 6b6261 0000000000000007")
    assert change_format.decode(key, single) == Change(9, *parts, 0)
    assert change_format.decode(key, shared) == Change(9, *parts, 7)
