"""Only what partitions have committed, or a seal on a majority, takes a deletion further."""

from dataclasses import replace

import pytest

from stator_core.engine.partitions.deletion import Held, ranges_without_word, writable_ranges
from stator_core.engine.partitions.descriptor import HashRange, new_partition
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.deleted import table_deleted, table_undeleted
from stator_core.model.tables.deletion import Deletion
from support.table_bodies import NOW, active, create_body

LIVING = active(create_body())
DELETING = LIVING.changed(status="DELETING", deletion=Deletion(NOW, "REQUESTED", "", NOW))
KEPT = table_deleted(DELETING)
LOW, HIGH = HashRange(0, 9), HashRange(9, HASH_SPACE)
PARTITIONS = [new_partition(2, "Music", 1, HIGH, ("a", "b", "c"))]


@pytest.mark.parametrize(
    "high, sealed, is_writable, has_word",
    [
        ([], "", True, False),
        ([LIVING, LIVING], "a", True, False),
        ([LIVING], "axy", True, False),
        ([LIVING], "ac", True, False),
        ([LIVING, LIVING], "ab", False, False),
        ([LIVING, DELETING], "", False, False),
        ([LIVING, KEPT], "", False, True),
    ],
)
def test_each_range_needs_its_own_proof(high, sealed, is_writable, has_word):
    held = [Held("c", LOW, KEPT), *(Held(at, HIGH, it) for at, it in zip("ab", high, strict=False))]

    assert writable_ranges(DELETING, held, PARTITIONS, set(sealed)) == [HIGH] * is_writable
    assert ranges_without_word(KEPT, held) == ([] if has_word else [HIGH])


def test_the_word_of_an_earlier_deletion_does_not_count():
    back = table_undeleted(KEPT, "Back", "another", NOW)
    again = back.changed(status="DELETING", deletion=DELETING.deletion, revision=KEPT.revision + 2)
    held = [Held("a", LOW, KEPT), Held("a", HIGH, KEPT)]

    assert writable_ranges(again, held, PARTITIONS, set())
    assert ranges_without_word(table_deleted(again), held)


def test_a_table_that_has_never_served_waits_for_nothing():
    unserved = DELETING.changed(deletion=replace(DELETING.deletion, is_unfinished=True))

    assert not writable_ranges(unserved, [], [], set())
    assert not ranges_without_word(table_deleted(unserved), [])
