"""The judge's own reasoning accepts what is allowed, and refuses what is not."""

from math import inf
from types import SimpleNamespace

import pytest

from simulation.product.items import Schema
from simulation.product.judge.copies import fault_of_changes, fault_of_deliveries
from simulation.product.judge.history import could_show
from simulation.product.judge.revisions import ShownStatuses, saves_are_current
from simulation.product.ledger import Copy, Expiring, Period, Sighting, Table, Write
from simulation.promise import PromiseBroken
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from support.engine.partition_states import table_of

HERE, THERE = SimpleNamespace(size=1), SimpleNamespace(size=3)
A, B = Write("a", HERE, 1, 2), Write("b", HERE, 5, 6)


@pytest.mark.parametrize(
    "writes, moment, allowed",
    [
        ([A, B], 0, {""}),
        ([A, B], 5.5, {"a", "b"}),
        ([A, B], 7, {"b"}),
        ([Write("a", HERE, 1), B], 7, {"a", "b"}),
        ([A, Write("b", THERE, 5, 6)], 7, {"a", "b"}),
        ([A, Write("b", THERE, 5, 6)], inf, {"b"}),
        ([A, Write("b", THERE, 5, 6, may_be_lost=True)], inf, {"a", "b"}),
        ([Write("a", HERE, 1, 2, expires_at=8)], 5, {"a"}),
        ([Write("a", HERE, 1, 2, expires_at=8)], 9, {"a", ""}),
        ([Write("a", HERE, 1, 2, expires_at=7)], 9, {"a"}),
        ([Write("a", HERE, 1, 2, expires_at=20)], 30, {"a"}),
    ],
)
def test_a_read_may_show_only_what_may_be_current(writes, moment, allowed):
    table = Table("table", Schema(), HERE, [], expiring=[Expiring("expires", 0, 10, HERE)])
    seen = Sighting("a read", Copy(table, HERE), {}, moment, moment)

    assert {value for value in ("", "a", "b") if could_show(seen, value, writes, [])} == allowed


@pytest.mark.parametrize(
    "changes, last, fault",
    [
        ([("", "a"), ("a", "b")], "b", ""),
        ([("", None), (None, None)], "b", ""),
        ([("", "a")], "b", "has a gap"),
        ([("", None), ("", None)], "b", "has a gap"),
        ([("", None)], "b", "lacks a write"),
        ([("", "a"), (None, "a"), (None, "b")], "b", "has a write twice"),
        ([("", "b"), ("b", "a")], "a", "is out of order"),
    ],
)
def test_a_stream_of_any_view_must_have_each_write_once_and_in_order(changes, last, fault):
    assert fault_of_changes(changes, [A, B], Period(0), last) == fault


def test_a_write_keeps_its_time_when_its_table_is_adopted_with_that_value():
    writes, since = [A, B, Write("b", HERE, -2, -1)], Period(7)

    assert fault_of_changes([("", "a"), ("a", "b")], writes, since, "b") == ""
    assert fault_of_changes([("", "b"), ("b", "a")], writes, since, "a") == "is out of order"


@pytest.mark.parametrize(
    "position, right, wrong",
    [
        ("TRIM_HORIZON", ["abc", "ababc"], ["bc", "bac", "abca"]),
        ("LATEST", ["abc", "bc", "bcbc"], ["", "c", "ac", "xbc"]),
        ("EXISTING_ITEMS", ["xbc", "bcx"], ["xc", "cxb"]),
    ],
)
def test_a_trigger_must_get_what_it_is_owed_in_order(position, right, wrong):
    def is_accepted(found):
        return not fault_of_deliveries(position, list("abc"), list(found), owed=2)

    assert list(filter(is_accepted, right + wrong)) == right


def shown(status, table_id="first"):
    return {"TableName": "Music", "TableId": table_id, "TableStatus": status}


def test_only_an_overlapping_request_or_another_table_may_show_creating_after_active():
    statuses, eu, us = ShownStatuses(), "eu", "us"
    statuses.saw(eu, shown("ACTIVE"), 1, 3)
    statuses.saw(eu, shown("CREATING"), 2, 4)
    statuses.saw(eu, shown("CREATING", "second"), 5, 6)
    statuses.saw(us, shown("CREATING"), 5, 6)

    with pytest.raises(PromiseBroken, match="ACTIVE and then CREATING"):
        statuses.saw(eu, shown("CREATING"), 5, 6)


def test_a_save_must_start_from_the_present_record():
    catalog, failures = Catalog(MemoryItemStore()), []
    with saves_are_current(failures.append):
        first = catalog.save(table_of(3))
        catalog.save(first.changed(owner="red"))
        assert not failures
        catalog.save(first.changed(has_guard=True))

    assert len(failures) == 1
