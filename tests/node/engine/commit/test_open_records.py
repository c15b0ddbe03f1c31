"""A leader knows every lock and decision of its range, and a known key is still looked up."""

import pytest

from stator_core.model.formats.transaction_format import (
    DECISION,
    LOCK,
    Decision,
    decision_write,
    lock_write,
)
from stator_node.engine.commit.open_records import ItemsLocked, LockCheck, OpenRecords
from support.engine.held_commit import HeldCommit, lock_on

BEFORE, FIRST, LAST, END = (letter * 12 for letter in (b"a", b"b", b"c", b"d"))


def test_it_takes_up_the_stored_records_of_its_range_and_drops_all_others():
    commit = HeldCommit()
    commit.apply(*(lock_write(lock_on(key)) for key in (BEFORE, FIRST, END)))
    commit.apply(decision_write(LAST, Decision(bytes(16), 5, [])))
    known = OpenRecords()
    known.locks, known.may_have_memos = dict.fromkeys((BEFORE, LAST, END), False), False

    known.take_up(commit.store, FIRST, END)

    assert known.locks == {FIRST: True, LAST: False}
    assert known.decisions == {LAST + bytes(16): True} and known.may_have_memos


def test_a_range_meets_the_stored_locks_from_its_start_to_before_its_end():
    commit = HeldCommit()
    commit.apply(*(lock_write(lock_on(key)) for key in (BEFORE, FIRST, END)))
    check = LockCheck([*commit.open.locks, LAST], commit.record)

    with pytest.raises(ItemsLocked) as met:
        check.check_ranges([(FIRST, END)])

    assert met.value.locks == [lock_on(FIRST)]


def test_records_in_flight_stay_known_until_they_are_discarded_or_all_are_cleared():
    known = OpenRecords()
    assert known.may_have_memos
    for key in (LOCK + FIRST, DECISION + FIRST, DECISION + LAST):
        known.add(key)
    known.take_up(HeldCommit().store, FIRST, END)
    known.discard(DECISION + LAST)
    assert list(known.locks) == list(known.decisions) == [FIRST]
    known.clear()
    assert known.locks == known.decisions == {}
