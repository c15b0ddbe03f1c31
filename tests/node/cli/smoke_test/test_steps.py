"""Each step fails for what it is there to find."""

import pytest

from stator_node.cli.endpoint import Refused
from stator_node.cli.smoke_test.deadline import Deadline
from stator_node.cli.smoke_test.steps import Steps


class OneAttempt(Deadline):
    def retry(self, attempt):
        return attempt()


def pool(zones="abc", lacking=0):
    nodes = [{"Zone": each, "Pod": f"pod-{each}", "Answers": each in zones} for each in "abc"]
    return {"Replicated": True, "Nodes": nodes, "States": {"NO_LEADER": 0, "LACKS_COPY": lacking}}


def steps(**changes):
    answers = {
        "StatorDescribeArchive": {"Configured": True},
        "StatorCreateBackup": {"BackupDetails": {"BackupStatus": "AVAILABLE", "BackupArn": "arn"}},
        "StatorRestore": {"Restore": {"Status": "COMPLETED"}},
        "DescribeTable": {"Table": {"TableStatus": "ACTIVE"}},
    } | changes
    return Steps(lambda operation, _: answers.get(operation, {}), OneAttempt(0))


@pytest.mark.parametrize(
    "step, answers, said",
    [
        (Steps.check_zones, {"StatorDescribePool": pool("ac")}, r"2 of 3 zones \(a, c\)"),
        (Steps.check_zones, {"StatorDescribePool": pool(lacking=2)}, "2 partitions lack"),
        (Steps.create_table, {"DescribeTable": {"Table": {"TableStatus": "CREATING"}}}, "CREATING"),
        (Steps.write_and_read, {}, "returns None in place of"),
        (Steps.restore, {}, "returns None in place of"),
        (
            Steps.restore,
            {"StatorRestore": {"Restore": {"Status": "FAILED", "Message": "x"}}},
            ": x",
        ),
    ],
)
def test_failures(step, answers, said):
    with pytest.raises(Refused, match=said):
        step(steps(**answers))


def test_timings_may_be_unknown_and_a_problem_is_a_warning():
    problems = {"Problems": [{"Cause": "DiskSlow", "Detail": "It is slow."}]}

    report = steps(StatorDescribePool=pool() | problems).check_zones()

    assert report.endswith("c, pod-c: sync unknown\nWarning: DiskSlow: It is slow.")


def test_without_an_archive_nothing_is_restored():
    assert "no archive" in steps(StatorDescribeArchive={"Configured": False}).restore()
