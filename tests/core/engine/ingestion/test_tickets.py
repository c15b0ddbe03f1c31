"""When the log may name a staged file, and when the file may go."""

import random
from dataclasses import replace

import pytest

from stator_core.engine.ingestion.tickets import (
    TICKET_SECONDS,
    Ingest,
    Name,
    Ticket,
    Tickets,
    may_be_named,
)
from stator_core.engine.partitions.changes import apply_change, learner_body
from stator_core.engine.partitions.descriptor import Generation
from stator_core.model.formats.entry_format import EntryKind, EntryRefused
from stator_core.model.tables.table import Fill
from support.engine.partition_states import INDEXED, MUSIC, split

FILLED = replace(MUSIC, table=MUSIC.table.changed(fill=Fill()))
DONE = replace(MUSIC, table=MUSIC.table.changed(fill=Fill(is_done=True)))
HELD = FILLED.descriptor
GOLDEN = b'{"version":1,"term":2,"number":5,"open_from":4,"range_epoch":1}'


def test_golden_bytes():
    assert (Ingest(2, 5, 4, 1).to_json(), Ingest.from_json(GOLDEN)) == (GOLDEN, Ingest(2, 5, 4, 1))
    ticket = Tickets(7, 2).give(HELD, 99, 0.0)
    assert ticket.to_json() == (
        b'[[7,2,1],"00000000000000000","10000000000000000",["n1","n2","n3"],99]'
    )
    assert Ticket.from_json(ticket.to_json()) == ticket
    cut = replace(ticket, range=replace(ticket.range, start_rest=b"\0a"))
    assert Ticket.from_json(cut.to_json()) == cut
    assert [*map(Name.from_text, (ticket.name.text, "7-2", "7-2-x"))] == [(7, 2, 1), None, None]


@pytest.mark.parametrize("body", [GOLDEN.replace(b":1,", b":2,"), b"[]", b'{"version":1}', b""])
def test_another_entry_is_refused(body):
    with pytest.raises(EntryRefused):
        Ingest.from_json(body)


def test_a_ticket_is_taken_back_once():
    tickets = Tickets(7, 2)
    first, second = (tickets.give(HELD, 0, 0.0).name for _ in range(2))

    assert tickets.take_back(second, HELD, 1.0) == Ingest(2, 2, 1, 1)
    assert tickets.take_back(second, HELD, 1.0) is None
    assert tickets.take_back(first, HELD, 1.0) == Ingest(2, 1, 3, 1)


@pytest.mark.parametrize(
    "name, state, now",
    [
        (Name(7, 1, 1), FILLED, 0.0),
        (Name(8, 2, 1), FILLED, 0.0),
        (Name(7, 2, 1), FILLED, TICKET_SECONDS),
        (Name(7, 2, 1), split(FILLED, 5).state, 0.0),
        (Name(7, 2, 1), apply_change(FILLED, EntryKind.CONFIGURE, 1, learner_body("n4")).state, 0),
    ],
)
def test_not_of_another_term_or_partition_nor_late_nor_after_a_change(name, state, now):
    (tickets := Tickets(7, 2)).give(HELD, 0, 0.0)

    assert tickets.take_back(name, state.descriptor, now) is None


def test_an_entry_takes_effect_only_on_its_range_of_a_plain_table_that_is_being_filled():
    others = DONE, split(FILLED, 5).state, replace(FILLED, frozen_for=Generation(1, 1))
    indexed = replace(FILLED, table=INDEXED.changed(fill=Fill()))

    assert Ingest(2, 1, 2, 1).takes_effect(FILLED)
    assert not any(map(Ingest(2, 1, 2, 1).takes_effect, (*others, indexed)))


@pytest.mark.parametrize("seed", range(20))
def test_no_file_may_go_that_a_later_entry_names_and_in_the_end_each_may(seed):
    chance, tickets, now = random.Random(seed), Tickets(7, 1), 0.0
    given, log = [], []
    for _ in range(100):
        now += chance.random() * TICKET_SECONDS / 10
        if chance.random() < 0.05:
            tickets = Tickets(7, tickets.term + 1)
        given.append(tickets.give(HELD, 0, now).name)
        log += filter(None, [tickets.take_back(chance.choice(given[-5:]), HELD, now)])

    for at, applied in enumerate(log):
        assert not may_be_named(Name(7, applied.term, applied.number), FILLED, applied)
        for later in log[at + 1 :]:
            assert may_be_named(Name(7, later.term, later.number), FILLED, applied)
    assert all(may_be_named(each, FILLED, None) for each in given)
    assert not any(may_be_named(each, DONE, None) for each in given)
    now += TICKET_SECONDS
    last = tickets.take_back(tickets.give(HELD, 0, now).name, HELD, now)
    assert not any(may_be_named(each, FILLED, last) for each in given)
