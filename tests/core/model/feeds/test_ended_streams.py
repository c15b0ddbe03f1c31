"""The last partitions of a deleted table go only when it is purged and its streams have ended."""

from stator_core.model.feeds.ended_streams import streams_expired, streams_trimmed
from stator_core.model.feeds.stream_shards import closed, opened
from stator_core.model.tables.deleted import table_purged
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
