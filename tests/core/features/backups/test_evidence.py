"""Which facts allow a backup or an object of the archive to be dropped."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.features.backups import evidence
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.requests import backup
from stator_core.model.tables.description import NOTHING_COUNTED
from support.table_bodies import NOW, active, create_body

TABLE = active(create_body())
POINT = RetainedPoint("name", Moment("o/l", 5), 5, TABLE)
SYSTEM, USER = (
    backup.Backup(replace(POINT, note={"backup": each}))
    for each in (
        backup.described_at_deletion(TABLE, NOTHING_COUNTED, NOW),
        backup.described(TABLE, NOTHING_COUNTED, "mine", NOW, "0" * 32),
    )
)


def record(is_lost=False, wary_seconds=0, spared=()):
    state = {"is_lost": is_lost, "wary_seconds": wary_seconds, "spared_owners": spared}
    return SimpleNamespace(**state, unpinned={"pins/o/a"})


def test_no_job_releases_a_backup():
    assert evidence.point_of_job(POINT)
    assert evidence.point_of_job(USER.pin) is None


def test_a_clock_that_jumps_expires_no_backup():
    later, day = NOW + 400 * 86_400, evidence.HIDDEN_SECONDS
    assert evidence.backup_expired(SYSTEM, later, day)
    assert evidence.backup_expired(SYSTEM, later, day - 1) is None
    assert evidence.backup_expired(SYSTEM, NOW, day) is None
    assert evidence.backup_expired(USER, later, day) is None


def test_only_a_system_backup_that_was_never_whole_is_given_up():
    whole = backup.Backup(replace(SYSTEM.pin, whole_at=9))
    assert [it for it in (SYSTEM, USER, whole) if evidence.backup_unfinished(it, "")] == [SYSTEM]


@pytest.mark.parametrize(
    "state, holds",
    [
        ({}, True),
        ({"is_lost": True}, False),
        ({"wary_seconds": 1}, False),
        ({"spared": ["o"]}, False),
        ({"spared": ["p"]}, True),
    ],
)
def test_a_record_that_may_be_outdated_is_no_evidence(state, holds):
    assert bool(evidence.outside_windows(record(**state), "o/l", [])) == holds
    assert bool(evidence.point_released(record(**state), "pins/o/a")) == holds
    assert bool(evidence.object_superseded(record(**state), "bundles/o/")) == holds
    assert evidence.point_released(record(**state), "pins/o/unknown") is None


def test_evidence_covers_only_its_own_timeline():
    partly = evidence.outside_windows(record(), "o/l", [(1, 2)])
    assert partly.covers(["data/o/l/bases/1"])
    assert not partly.covers(["data/o/l/bases/1", "data/o/later/bases/1"])
    assert not partly.covers(["lines/o/l"])
