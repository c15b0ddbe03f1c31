"""A gateway's history of callers covers the asked minutes, in bounded memory."""

import sys

import orjson

from stator_core.features.monitoring.callers import history
from stator_core.features.monitoring.callers.history import CallerHistory, Row, row_of, shortened

ANN, BOB = Row("ann b", "Music", "GetItem"), Row("bob", "Music2", "PutItem")


def counts(summary, kind="Requests"):
    return {row_of(key): count for key, count in summary.sketches[kind].counts.items()}


def test_a_summary_has_the_present_minute_and_the_asked_ones_before_it():
    kept = CallerHistory(started_at=30)
    for minute in range(4):
        kept.add(minute * 60 + 40, ANN, 10**minute, 0, 0)

    last, whole = kept.summary(230, 1), kept.summary(230, 5)

    assert (last.seconds, counts(last)) == (110, {ANN: 1_100})
    assert (whole.seconds, counts(whole)) == (200, {ANN: 1_111})
    assert counts(kept.summary(3_000, 15)) == {}


def test_a_tables_summary_has_no_row_of_a_table_whose_name_begins_alike():
    kept = CallerHistory(0)
    kept.add(1, ANN, 3, 2, 1)
    kept.add(1, BOB, 9, 9, 0)

    sent = history.from_json(
        orjson.loads(orjson.dumps(history.to_json(kept.summary(5, 1, "Music"))))
    )

    assert [counts(sent, kind) for kind in history.COUNTS] == [{ANN: 3}, {ANN: 2}, {ANN: 1}]


def test_a_clock_that_is_set_back_drops_the_later_minutes():
    kept = CallerHistory(6_000)
    kept.add(6_001, ANN, 1, 0, 0)
    kept.add(70, BOB, 1, 0, 0)

    assert (kept.summary(90, 5).seconds, counts(kept.summary(90, 5))) == (30, {BOB: 1})
    assert counts(kept.summary(6_002, 5)) == {}


def test_many_callers_push_out_neither_the_busiest_nor_a_seldom_denied_one():
    kept = CallerHistory(0)
    kept.add(1, BOB, 1, 1, 0)
    for number in range(2_000):
        kept.add(1, Row(f"key-{number}", "Music", "Scan"), 5, 0, 0)
        kept.add(1, ANN, 1, 0, 0)

    summary = kept.summary(2, 1)

    error = summary.sketches["Requests"].error
    assert 0 < error < 12_001 / 200 and 2_000 - error <= counts(summary)[ANN] <= 2_000
    assert counts(summary, "Denied") == {BOB: 1}


def test_the_longest_names_stay_within_fifteen_mebibytes():
    """The sixteenth is for the rows that have not reached the history yet."""
    kept = CallerHistory(0)
    for minute in range(18):
        for number in range(2 * history.ROWS):
            row = Row(shortened("\N{GUITAR}" * 60 + str(number)), "t" * 255, "o" * 60, "i" * 255)
            kept.add(minute * 60, row, *[number + 1] * 4, {"e" * 60: number + 1})

    held = [it.counts for each in kept._minutes.values() for it in each.sketches.values()]
    entries = sum(sys.getsizeof(part) for each in held for entry in each.items() for part in entry)
    assert entries + sum(map(sys.getsizeof, held)) < 15 * 2**20


def test_a_long_name_keeps_both_ends():
    short = shortened("arn:" + "é" * 5_000 + "/ann")

    assert short.startswith("arn:é") and short.endswith("é/ann") and len(short.encode()) <= 200
