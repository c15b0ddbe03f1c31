"""Which memos of a series the sweep deletes, and how its marks are stored."""

from stator_core.clock import stamp_at
from stator_core.engine.transactions import series
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.model.formats.transaction_format import MEMO, read_memo

ONE, OTHER = b"series-1", b"series-2"
START, ITEM = b"\0\0\0\7" + bytes(8), b"\0\0\0\7" + b"\x80" * 8
NOW = stamp_at(1_800_000_000_000)


def view_of(records):
    return WriteView(None, records.get, (), lambda: NOW, NOW)


def mark(records, number):
    writes = series.marking(START, series.position_of(ONE, number), view_of(records))
    records |= {key: stored for _, key, stored in writes}
    return len(writes)


def kept_after(records, seconds):
    sweep, now = series.Sweep(), NOW + stamp_at(seconds * 1000)
    memos = [(key, read_memo(key, stored)) for key, stored in sorted(records.items())]
    return [memo.answer for key, memo in memos if not sweep.is_over(key, memo, now)]


def test_a_mark_only_rises_and_has_these_bytes():
    records = {}
    assert [mark(records, number) for number in (5, 5, 4, 258)] == [1, 0, 0, 1]
    assert list(records) == [b"memo/" + START + bytes(8) + ONE]
    assert series.stored_mark(START, ONE, view_of(records)) == ONE + bytes(6) + b"\1\2"
    assert series.stored_mark(START, OTHER, view_of(records)) == b""


def test_a_mark_releases_the_older_memos_of_its_series_and_time_releases_all():
    records = {}
    for name, of, number in ((b"a", ONE, 4), (b"b", ONE, 5), (b"c", OTHER, 0)):
        position = series.position_of(of, number)
        _, key, stored = series.remembering(MEMO + ITEM + name * 16, position, name, view_of({}))
        records[key] = stored
    assert kept_after(records, 6 * 86_400) == [b"a", b"b", b"c"]
    mark(records, 5)
    assert kept_after(records, 599) == [b"", b"a", b"b", b"c"]
    assert kept_after(records, 601) == [b"", b"b", b"c"]
    assert kept_after(records, 7 * 86_400 + 1) == []


def test_a_memo_is_kept_up_to_and_including_its_last_moment():
    _, key, stored = series.remembering(
        MEMO + ITEM + b"n" * 16, series.position_of(ONE, 1), b"answer", view_of({})
    )
    records = {key: stored}
    assert kept_after(records, series.KEPT_SECONDS) == [b"answer"]
    mark(records, 2)
    assert b"answer" in kept_after(records, 600)
