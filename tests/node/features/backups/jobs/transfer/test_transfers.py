"""The states of exports and imports, how long a token holds, and what counts against a limit."""

import pytest

from stator_core.errors import LimitExceededException
from stator_node.engine.object_store import bucket
from stator_node.features.backups.jobs.jobs import CANCELLED, FOR_ARCHIVE, FOR_TURN, Job
from stator_node.features.backups.jobs.transfer import transfers


def job(kind="export", **state):
    return Job(kind, "arn", {"shown": {"ClientToken": "t"}}, 0.0, **state)


@pytest.mark.parametrize(
    "state, shown",
    [
        ({"waits_for": FOR_TURN}, ("IN_PROGRESS", None, None)),
        ({"waits_for": FOR_ARCHIVE}, ("IN_PROGRESS", None, None)),
        ({"waits_for": "away", "failure": CANCELLED}, ("IN_PROGRESS", None, None)),
        ({"waits_for": "away", "ended": 1.0}, ("COMPLETED", None, None)),
        ({"failure": CANCELLED, "ended": 1.0}, ("FAILED", "Cancelled", CANCELLED)),
        ({"failure": "a bug", "ended": 1.0}, ("FAILED", "InternalServerError", "a bug")),
    ],
)
def test_an_export_has_only_dynamodbs_states_and_usual_waiting_is_no_failure(state, shown):
    described = transfers.described(job(**state))

    assert tuple(map(described.get, ("ExportStatus", "FailureCode", "FailureMessage"))) == shown


@pytest.mark.parametrize(
    "error, code",
    [
        (bucket.NoSuchBucket, "S3NoSuchBucket"),
        (bucket.NoSuchObject, "S3NoSuchKey"),
        (bucket.AccessRefused, "S3AccessDenied"),
        (bucket.ObjectChanged, "S3ObjectChanged"),
    ],
)
def test_what_waiting_will_not_mend_ends_the_job(error, code):
    with (
        pytest.raises(transfers.TransferFailed, match="why") as raised,
        transfers.asking_a_clients_bucket(),
    ):
        raise error("why")

    assert raised.value.outcome["FailureCode"] == code


def test_a_token_holds_while_its_job_runs_and_for_eight_hours_from_its_end():
    running, ended = job(), job(ended=100.0)

    assert transfers.with_token([running], "t", 1e9) is running
    assert transfers.with_token([running], "other", 1) is None
    assert transfers.with_token([ended], "t", 99 + 8 * 3600) is ended
    assert transfers.with_token([ended], "t", 100 + 8 * 3600) is None


def test_only_running_jobs_count_against_the_limit():
    transfers.check_job_limit([job(ended=1.0), job()], 2)
    with pytest.raises(LimitExceededException, match="Only 2 export operations"):
        transfers.check_job_limit([job(), job()], 2)
