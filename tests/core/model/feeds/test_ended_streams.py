"""The last partitions of a deleted table go only when it is purged and its streams have ended."""

from stator_core.model.feeds.ended_streams import (
    streams_expired,
    streams_over_bound,
    streams_trimmed,
)
from stator_core.model.feeds.stream_shards import closed, opened
from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.deletion import Deletion
from support.deleted_tables.kept_tables import kept
from support.engine.partition_states import streaming

KEPT = kept(streaming("2030"))
PURGED, DAY = table_purged(KEPT), 86_400
SHARDS = closed(opened((), 1, "2030", "KEYS_ONLY", 0), 5)


def test_all_leaders_must_have_heard_of_the_purge_and_have_no_shard():
    assert streams_trimmed(PURGED, [(PURGED, ())])
    for leaders in ([], [(PURGED, ()), (KEPT, ())], [(PURGED, SHARDS)]):
        assert not streams_trimmed(PURGED, leaders)
    assert not streams_trimmed(KEPT, [(PURGED, ())])


def test_without_leaders_a_stream_lasts_its_day_even_if_it_was_never_closed():
    for known in ([], [SHARDS]):
        assert not streams_expired(PURGED, known, 0, DAY - 1)
        assert streams_expired(PURGED, known, 0, DAY + 1)
        assert not streams_expired(KEPT, known, 0, DAY + 1)
    assert streams_expired(PURGED.changed(latest_stream_label=None), [], 0, 0)


def test_beyond_the_bound_streams_without_records_end_first_and_then_the_oldest(monkeypatch):
    monkeypatch.setattr("stator_core.model.feeds.ended_streams.TABLES_MAX", 2)
    tables = [
        PURGED.changed(identifier=number, deletion=Deletion(number, "REQUESTED", ""))
        for number in (2, 1, 3, 4)
    ]

    assert [each.table.identifier for each in streams_over_bound(tables, {4})] == [4, 1]
    assert streams_over_bound(tables[:2], {1}) == []
