"""A job's shares keep the members that this code does not know."""

from stator_node.features.backups.jobs.facts import shares_from, update_shares
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.transfer.import_run import Progress


def test_a_share_that_advances_keeps_an_unknown_member():
    job = Job("import", "arn", {"shares": [{"rows": 1, "later": True}]}, 0.0)
    (share,) = shares_from(Progress, job)
    share.rows += 1

    update_shares(job, [share, Progress("second")])

    assert shares_from(Progress, job) == [Progress(rows=2), Progress("second")]
    assert [stored.get("later") for stored in job.facts["shares"]] == [True, None]
