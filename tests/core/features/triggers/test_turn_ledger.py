"""Who gets a turn, and when."""

from stator_core.features.triggers.turn_ledger import OFFER_SECONDS, Ticket, TurnLedger

A, B, C = (Ticket("f", name, 2) for name in "abc")


def asked(ledger, now, *tickets):
    for each in tickets:
        ledger.enqueue(each, now)
    return [ledger.grant(each, now) for each in tickets]


def test_no_more_than_the_limit_are_granted_and_other_targets_do_not_count():
    ledger = TurnLedger()

    assert asked(ledger, 0, A, B, C, Ticket("g", "d", 1)) == [True, True, False, True]
    assert asked(ledger, 1, A, C) == [True, False]
    ledger.hold(B, 1, 0)
    assert asked(ledger, 1, C) == [True]


def test_a_small_limit_is_not_passed_by_a_larger_one():
    ledger, small = TurnLedger(), Ticket("f", "small", 1)

    assert asked(ledger, 0, A, small, B) == [True, False, False]
    ledger.hold(A, 0, 0)
    assert asked(ledger, 0, B, small) == [False, True]


def test_what_a_dead_process_has_asked_for_or_holds_expires():
    ledger = TurnLedger()
    for each in (A, B):
        ledger.hold(each, 0, 30)

    assert asked(ledger, 29, C) == [False]
    assert asked(ledger, 30, Ticket("f", "d", 2)) == [False]
    assert asked(ledger, 29 + OFFER_SECONDS, Ticket("f", "d", 2)) == [True]
