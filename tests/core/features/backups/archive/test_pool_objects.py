"""The bytes of a pool's records and watermark, and which records may go."""

import pytest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import pool_objects
from stator_core.features.backups.archive.pool_objects import Changed, PoolRecord
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import KeyAttribute, KeySchema, Table

RECORD = PoolRecord("ab", 7, (), {"alarms": b"{}"}, "123456789012", "cluster one")
COVERS = {"ab/cd": [Cover(0, 2**64, 5, 17, 16)]}
GOLDEN_RECORD = (
    b'\x1b\x9bFnG\x87\xe1\xaf\x01\x00\x00\x00<{"account":"12345'
    b'6789012","label":"cluster one"'
    b',"tables":[]}\x00\x00\x00\x06\x00\x00\x00\x02alarms{}'
)
GOLDEN_WATERMARK = (
    b'\x13K\xddA\x1e\x85\x95\xe4\x01\x00\x00\x003{"ab/cd":[["0","1'
    b'0000000000000000","5","11","10'
    b'"]]}'
)


def test_golden_bytes():
    assert pool_objects.encode_record(RECORD) == GOLDEN_RECORD
    assert pool_objects.read_record("ab", 7, GOLDEN_RECORD) == RECORD
    assert pool_objects.encode_watermark("ab", COVERS) == GOLDEN_WATERMARK
    assert pool_objects.read_watermark("ab", GOLDEN_WATERMARK) == COVERS


def test_a_record_has_its_tables_with_their_timelines():
    key = (KeyAttribute("pk", "S"),)
    table = Table("Ann", 1, "id", "arn", KeySchema(key), key, 1.0, archive_timeline="ab/cd")
    record = PoolRecord("ab", 7, (table.changed(recovery_days=3),))

    assert pool_objects.read_record("ab", 7, pool_objects.encode_record(record)) == record


def test_the_times_of_a_record_s_changes_and_the_cover_of_all_records_have_golden_forms():
    record = PoolRecord("ab", 32, (), changed=Changed(16, 31), is_covered=True)
    stored = pool_objects.encode_record(record)

    assert b'"changed":["10","1f"],"covered":true' in stored
    assert pool_objects.read_record("ab", 32, stored) == record
    assert pool_objects.records_covers("ab", 9) == {"ab/records": [Cover(0, 2**64, 0, 9, 9)]}
    assert pool_objects.records_covers("ab", 0) == {}


def test_a_successor_s_record_names_its_former_owners():
    record = PoolRecord("ab", 7, (), former_owners=("cd", "ef"))
    stored = pool_objects.encode_record(record)

    assert b'"former":["cd","ef"]' in stored
    assert pool_objects.read_record("ab", 7, stored) == record


def test_no_object_stands_in_for_another_and_no_damage_passes():
    with pytest.raises(NotRestorable, match="records/ab/0000000000000008 is damaged"):
        pool_objects.read_record("ab", 8, GOLDEN_RECORD)
    for end in range(len(GOLDEN_WATERMARK)):
        with pytest.raises(NotRestorable, match="watermarks/ab"):
            pool_objects.read_watermark("ab", GOLDEN_WATERMARK[:end])


@pytest.mark.parametrize("horizon, old", [(19, []), (20, [10]), (29, [10]), (99, [10, 20])])
def test_the_record_that_holds_at_the_horizon_stays(horizon, old):
    assert pool_objects.outdated([10, 20, 30], horizon) == old


def test_other_files_are_no_records():
    names = ["records/ab/000000000000001f", "records/ab/.DS_Store", "records/ab/0000000000000002"]
    assert pool_objects.stamps_in(names) == [2, 31]
