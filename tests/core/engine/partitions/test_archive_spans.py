"""Covers over random splits and merges, with cursors that reach the log late."""

from __future__ import annotations

import random

from stator_core.engine.partitions import archive_spans, changes, merge, state
from stator_core.engine.partitions.archive_spans import Span
from stator_core.engine.partitions.state import FeedCursor, archive_consumer
from stator_core.model.formats.entry_format import EntryKind
from support.engine.partition_states import MUSIC, described, followed

ARCHIVED = MUSIC.table.changed(archive_timeline="owner/line", recovery_days=7)
EIGHTH = 2**61
END = 40


def covers_of_a_history(chance):
    held, covers, written = [described(MUSIC, ARCHIVED, 0)], [], {}

    def write(of, until):
        if of.descriptor.partition_id not in written and of.archived < until:
            covers.extend(archive_spans.covers(of.owed_spans, of.archived, until, until))
            written[of.descriptor.partition_id] = until

    def noted(of):
        until = written.pop(of.descriptor.partition_id, 0)
        of = followed(of, FeedCursor(archive_consumer("owner/line"), until))
        return state.from_json(state.to_json(of))

    for stamp in range(1, END):
        at, step = chance.randrange(len(held)), chance.randrange(4)
        if step == 0:
            body = changes.split_body(chance.randrange(1, 8) * EIGHTH, 100 + stamp)
            changed = changes.apply_change(held[at], EntryKind.SPLIT, stamp, body)
            held[at : at + 1] = filter(None, (changed.state, changed.child))
        elif step == 1 and at:
            left, right = held[at - 1], noted(held.pop(at))
            right = merge.frozen(right, left.descriptor.generation, right.descriptor.range_epoch)
            held[at - 1] = merge.merged(left, right, stamp)
        elif step == 2:
            write(held[at], chance.randint(held[at].archived, stamp))
        else:
            held[at] = noted(held[at])
    for each in map(noted, held):
        write(each, END)
        assert noted(each).spans == ()
    return covers


def test_every_hash_is_covered_exactly_once_at_every_stamp():
    for seed in range(60):
        covered = [
            (place, stamp)
            for each in covers_of_a_history(random.Random(seed))
            for place in range(each.start // EIGHTH, each.end // EIGHTH)
            for stamp in range(each.after, each.until)
        ]
        assert sorted(covered) == [(place, stamp) for place in range(8) for stamp in range(END)]


def test_a_parent_vouches_for_nothing_of_its_child():
    halves = archive_spans.split((archive_spans.Span(0, 8),), 4, 15)
    assert archive_spans.covers(halves, 10, 20, 19) == [(0, 4, 10, 20, 19), (4, 8, 10, 15, 0)]


def test_a_split_is_owed_up_to_its_stamp_and_no_further():
    spans = archive_spans.split((Span(0, 5), Span(5, 9)), 5, 20)
    assert spans == (Span(0, 5), Span(5, 9, 20))
    assert archive_spans.covers(spans, 10, 20, 15) == [(0, 5, 10, 20, 15), (5, 9, 10, 20, 15)]
    assert [len(archive_spans.remaining(spans, cursor)) for cursor in (19, 20)] == [2, 0]


def test_merged_hashes_are_covered_from_their_own_cursor_by_the_segment_that_reaches_the_merge():
    spans = archive_spans.inherited((Span(5, 9),), 7, 20)
    assert archive_spans.covers(spans, 10, 19, 1) == []
    assert archive_spans.covers(spans, 10, 20, 1) == [(5, 9, 7, 20, 1)]
    assert archive_spans.covers(spans, 20, 30, 1) == [(5, 9, 20, 30, 1)]
    assert [archive_spans.remaining(spans, cursor) for cursor in (19, 20)] == [spans, ()]
