"""How a recovery's job is described."""

from dataclasses import replace

import pytest

from stator_core import records
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_node.features.backups.jobs.jobs import FOR_TURN, Job
from stator_node.features.quorum_recovery.job import status


def job_of(seal=Seal.SEALED, *, is_copied=False):
    facts = {"notes": [], "doubtful": [], "serves": is_copied, "is_copied": is_copied}
    facts["recovery"] = records.to_json(Recovery("plan", Scope.TABLES, "pool", seal=seal))
    return Job("recovery", "plan", facts, 0)


def filling(name, size, shares=None, waits_for=None, damaged=0):
    copy = {"name": name, "size": size, "source_id": "", "becomes": name, "copy_id": "new"}
    facts = {"shares": shares, "damaged": [{}] * min(damaged, 100), "damaged_count": damaged}
    child = Job("recovery-table", name, facts, 0, waits_for=waits_for)
    return copy | {"serves": True, "missing_since": 0}, None if shares is None else child


@pytest.mark.parametrize(
    "job, state",
    [
        (job_of(), "COPYING"),
        (replace(job_of(), failure="why"), "FAILED"),
        (replace(job_of(Seal.CANCELLED), failure="why"), "CANCELLED"),
        (job_of(Seal.FINAL), "COPYING"),
        (job_of(Seal.FINAL, is_copied=True), "RECOVERED"),
        (job_of(Seal.ACCEPTED, is_copied=True), "ACCEPTED"),
    ],
)
def test_the_state_follows_from_the_seal_and_the_copy(job, state):
    assert status.of_job(job, [])["State"] == state


def test_tables_count_by_their_size_and_a_fault_is_shown_before_a_turn():
    fillings = [
        filling("Large", 2_999, [(7, 3_000, True, "")], FOR_TURN, damaged=150),
        filling("Small", 999, [], "its disk is full"),
        filling("Empty", 0),
    ]

    shown = status.of_job(job_of(), fillings)

    assert (shown["Percent"], shown["Items"], shown["Bytes"]) == (74, 7, 3_000)
    assert shown["Message"] == "Small: its disk is full"
    assert shown["Notes"] == ["150 items or ranges were damaged, and 100 are listed."]
