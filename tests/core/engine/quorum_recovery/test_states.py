"""The states of recovered partitions."""

from dataclasses import replace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.descriptor import WHOLE_SPACE, Generation, HashRange
from stator_core.engine.partitions.state import FeedCursor, place_key
from stator_core.engine.quorum_recovery.plan import Result
from stator_core.engine.quorum_recovery.states import carved, empty, promoted
from stator_core.model.feeds.stream_shards import with_form_of_ids
from stator_core.model.tables.status import DELETED
from support.deleted_tables.kept_tables import DELETION
from support.engine.partition_states import (
    INDEXED,
    MUSIC,
    described,
    followed,
    members_of,
    streaming,
)


def test_a_promoted_replica_is_alone_thawed_unarchived_and_has_a_new_shard():
    before = described(MUSIC, streaming("label").changed(archive_timeline="old"))
    frozen = replace(before, frozen_for=Generation(6, 1))

    state = promoted(frozen, "n2", Result(3, WHOLE_SPACE, Generation(7, 99)), 5_000)

    assert members_of(state) == [(10_004, "n2", "VOTER")]
    assert (state.frozen_for, state.cursors, state.descriptor.range_epoch) == (None, (), 99)
    assert [(it.start, it.end) for it in state.shards] == [(1_000, 5_000), (5_000, None)]


def test_recovered_shards_have_ids_of_their_streams_form():
    result = Result(3, HashRange(0, 50), Generation(7, 99))
    plain = streaming("label")
    for table, number in ((plain, stamp_at(5_000)), (with_form_of_ids(plain, None), 5_000)):
        before = described(MUSIC, table)
        for recovered in (promoted, carved):
            shard = recovered(before, "n1", result, stamp_at(5_000)).shards[-1]
            assert int(shard.shard_id.split("-")[1]) == number


def test_a_backfill_ends_with_a_shortened_range_and_begins_again_in_a_carved_one():
    filling = followed(
        described(MUSIC, INDEXED), FeedCursor("index 4", 1_000, place_key(3, 70).hex())
    )

    left = promoted(filling, "n1", Result(3, HashRange(0, 50), Generation(7, 99)), 5_000)
    right = carved(filling, "n1", Result(3, HashRange(60, 90), Generation(8, 99)), 5_000)

    assert left.cursors == (FeedCursor("index 4", 1_000),)
    assert right.cursors == (FeedCursor("index 4", 5_000, place_key(3, 60).hex()),)


def test_a_recovered_replica_is_unconfirmed_until_it_is_described():
    for recover in (promoted, carved):
        state = recover(MUSIC, "n2", Result(3, WHOLE_SPACE, Generation(7, 99)), 5_000)

        assert state.is_unconfirmed and not MUSIC.is_unconfirmed
        assert not described(state, state.table).is_unconfirmed


@pytest.mark.parametrize("name, identifier", [("Music", 3), ("Music/ByG", 4)])
def test_a_new_partition_of_a_kept_table_fits_beside_the_old_ones(name, identifier):
    descriptor = replace(MUSIC.descriptor, table_name=name, table_identifier=identifier)
    old = replace(MUSIC, descriptor=descriptor, table=INDEXED)
    kept = replace(old, table=INDEXED.changed(status=DELETED, deletion=DELETION))
    result = Result(identifier, HashRange(60, 90), Generation(8, 99))

    for new in (empty(kept.table, "n1", result, 5_000), carved(kept, "n1", result, 5_000)):
        old.check_beside(new)
        assert new.descriptor.table_name == name


def test_a_carved_partition_fits_beside_a_source_whose_description_lacks_its_index():
    descriptor = replace(MUSIC.descriptor, table_name="Music/ByG", table_identifier=4)
    source = replace(MUSIC, descriptor=descriptor)

    new = carved(source, "n1", Result(4, HashRange(60, 90), Generation(8, 99)), 5_000)

    source.check_beside(new)
