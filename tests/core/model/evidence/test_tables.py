"""Which facts allow a table to be dropped."""

import pytest

from stator_core.errors import ValidationException
from stator_core.evidence import NoEvidence
from stator_core.model.evidence import tables as evidence
from stator_core.model.tables.status import SCRATCH
from stator_core.model.tables.table import Fill
from support.table_bodies import NOW, active, create_body

SERVED = active(create_body())
FILLING = SERVED.changed(status="CREATING", fill=Fill())
UNDIVIDED = FILLING.changed(fill=Fill(partitions=0))
REHEARSED = SERVED.changed(name=SCRATCH + SERVED.table_id)
ASKED = evidence.deletion_requested(SERVED, "a client")
CANCELLED = evidence.job_cancelled(FILLING, "restore", [])


@pytest.mark.parametrize(
    "table, reported, all_answer, holds",
    [
        (FILLING, [FILLING], True, True),
        (FILLING, [], False, False),
        (FILLING, [FILLING, SERVED], True, False),
        (SERVED, [FILLING], True, False),
        (UNDIVIDED, [], False, True),
        (UNDIVIDED, [SERVED], False, False),
    ],
)
def test_only_all_partitions_can_say_that_a_table_never_served(table, reported, all_answer, holds):
    assert bool(evidence.never_served(table, "import", reported, all_answer=all_answer)) == holds


def test_a_cancellation_does_not_cover_a_table_that_has_served():
    assert evidence.job_cancelled(FILLING, "restore", [SERVED]) is None
    with pytest.raises(NoEvidence):
        evidence.table_dropped(SERVED, FILLING, CANCELLED)


def test_a_name_alone_makes_no_scratch_table():
    assert evidence.scratch_table(REHEARSED)
    assert evidence.scratch_table(SERVED.changed(name=SCRATCH + "mine")) is None


def test_evidence_does_not_cover_a_later_table_of_the_name():
    later = SERVED.changed(table_id="later")
    with pytest.raises(NoEvidence):
        evidence.table_dropped(later, later, ASKED)


@pytest.mark.parametrize("table, given", [(SERVED, ASKED), (FILLING, CANCELLED)])
def test_the_present_protection_counts(table, given):
    assert evidence.table_dropped(table, table, given).status == "DELETING"
    with pytest.raises(ValidationException, match="protected"):
        evidence.table_dropped(table.changed(deletion_protection=True), table, given)


@pytest.mark.parametrize(
    "table, seconds, kept_until, is_unfinished",
    [
        (SERVED, 60, NOW + 60, False),
        (SERVED, 0, NOW, False),
        (FILLING, 60, NOW + 60, True),
        (UNDIVIDED, 60, NOW, True),
        (FILLING.changed(fill=Fill(is_done=True)), 60, NOW + 60, False),  # Its partitions serve.
        (REHEARSED, 60, NOW, False),
    ],
)
def test_only_a_table_for_clients_items_has_a_period(table, seconds, kept_until, is_unfinished):
    deletion = evidence.deletion_of(table, ASKED, NOW, seconds)
    assert (deletion.kept_until, deletion.is_unfinished) == (kept_until, is_unfinished)
