"""A cross-Region log, stored as records."""

import pytest

from stator_core.features.global_tables.strong.log import Applied, Mark, StoredLog
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import read_region_log
from stator_core.raft.messages import Entry, EntryKind
from stator_core.raft.refusals import Compacted


def test_entries_are_replaced_and_dropped_and_the_layout_stays():
    records = {}

    def store(mark, *places):
        entries = [Entry(index, term, EntryKind.NORMAL, b"x") for index, term in places]
        writes = StoredLog(b"j", records.get).writes(mark, entries)
        records.update({key: value for _, key, value in writes})
        return StoredLog(b"j", records.get)

    log = store(Mark(last=4), (2, 2), (3, 2), (4, 2))
    assert [len(log.entries(2, 5, size)) for size in (0, 50, 999)] == [1, 2, 3]
    log = store(Mark(9, 7, 1, 3, 2, 2, 3, False, Applied(3, 7, 88, 0)), (3, 7))
    third = b"j" + bytes(7) + b"\x03"
    assert {key: read_region_log(key, value) for key, value in records.items() if value} == {
        b"j": (0, b"[9,7,1,3,2,2,3,false,[3,7,88,0]]"),
        third: (7, b"x"),
    }
    assert (log.first_index(), log.term(2), log.term(3), log.mark.applied.stamp) == (3, 2, 7, 88)
    with pytest.raises(Compacted):
        log.term(1)
    del records[third]
    with pytest.raises(Damaged):
        log.term(3)
