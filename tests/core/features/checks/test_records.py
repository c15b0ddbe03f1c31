"""The stored form of a table's checks, and their schedule."""

import math
from dataclasses import replace

import orjson
import pytest

from stator_core.features.checks.entries import Observation
from stator_core.features.checks.records import Check, Record, from_json, to_json
from stator_core.features.checks.spans import Span
from support.one_node import table_body
from support.table_bodies import active, index

TABLE = active(table_body(GlobalSecondaryIndexes=[index("all", "g")]))
NOW, DAY = TABLE.created, 86_400
BEGUN = Record().begun(TABLE, NOW, 1, ["east"], is_requested=True)
GOLDEN = (
    b'{"current":{"due_at":1.0,"started_at":2.0,"is_requested":true,"indexes":{"all":2},'
    b'"regions":{"east":3},"spans":[["global","61","62",""]],"passes":3.0,'
    b'"repairs":[["6b",18446744073709551615,7,"Ghost"]],"faults":{"all":{"Ghost":1}},'
    b'"compared":9,"undecided":"why","ended_at":0.0}}'
)


def ended(**changes):
    return BEGUN.advanced(replace(BEGUN.current, spans=(), **changes), NOW)


def due_in(record, table=TABLE, now=NOW):
    return record.due_at(table, now) - now


def test_golden_bytes():
    spans, repairs = (Span("global", b"a", b"b"),), (Observation(b"k", 2**64 - 1, 7, "Ghost"),)
    found = repairs, {"all": {"Ghost": 1}}, 9, "why"
    record = Record(Check(1.0, 2.0, True, {"all": 2}, {"east": 3}, spans, 3.0, *found))

    assert orjson.dumps(to_json(record)) == GOLDEN
    later = orjson.loads(GOLDEN.replace(b'"passes"', b'"later":1,"passes"'))
    assert from_json(later) == record
    assert to_json(from_json(later))["current"]["later"] == 1


@pytest.mark.parametrize("compared, days", [(0, 1), (600 * DAY, 3), (10**12, 30)])
def test_a_larger_table_is_checked_less_often(compared, days):
    assert due_in(ended(compared=compared)) == days * DAY


def test_an_unchecked_table_a_new_index_and_a_corrected_clock_make_a_check_due():
    assert due_in(Record()) == 3_600
    assert due_in(Record(), now=NOW + 3_600) == 0
    assert due_in(ended(indexes={"all": 99})) == 0
    assert due_in(ended(), now=NOW - 2 * DAY) == 0
    assert due_in(Record(), active(table_body())) == math.inf


def test_a_check_that_is_stuck_on_a_region_yields_to_the_next():
    stuck = replace(BEGUN.current, undecided="why")

    assert due_in(Record(stuck)) == math.inf
    assert due_in(Record(replace(stuck, spans=stuck.spans[-1:]))) == DAY


def test_nothing_is_owed_to_a_deleted_index_or_region():
    ghost = Observation(BEGUN.current.spans[1].start, fault="Ghost")
    check = BEGUN.current.with_faults(TABLE, [ghost]).narrowed_to(TABLE.changed(global_indexes=()))

    assert not (check.spans or check.repairs or check.faults or check.regions)
