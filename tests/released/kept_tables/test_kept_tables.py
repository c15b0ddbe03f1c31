"""A release's kept and undeleted tables, locks, teams, objects and Trigger go on today."""

import pytest

from released import answers, story, workloads
from released.deployments import DEPLOYMENTS, Pool, nobody_at
from released.kept_tables import recording
from released.kept_tables.recording import FUNCTION, KEPT, RECORDINGS, RENAMED, SENT, UNDELETED
from released.releases import WITH_KEPT_TABLES, latest_in_ci, unpack
from released.test_features import payments_are_whole

IN_CI = ("kept-one-process", "kept-pool-encrypted")


@pytest.mark.long
@pytest.mark.parametrize(
    "file",
    [
        pytest.param(each, marks=[] if each in IN_CI else pytest.mark.thorough)
        for each in RECORDINGS
    ],
)
@pytest.mark.parametrize("release", latest_in_ci(WITH_KEPT_TABLES))
def test_all_is_there_and_goes_on(release, file, tmp_path):
    expected = unpack(release, file, tmp_path)
    kind = DEPLOYMENTS[RECORDINGS[file]]
    with nobody_at(expected["ports"]), kind(tmp_path, expected["now"]) as deployment:
        recording.start(deployment, None)
        server = deployment.server

        assert story.tables(server) == ["Credits", "Debits", UNDELETED, RENAMED, SENT]
        answers.assert_answered_alike(server, expected["exchanges"])
        payments_are_whole(server, expected["paid"])
        if isinstance(deployment, Pool):
            the_objects_go_on(deployment, expected)
        the_kept_table_comes_back(server, expected)
        if isinstance(deployment, Pool):
            assert owners(deployment, KEPT) == [recording.TEAM]

        deployment.settle()
        deployment.stop()
        deployment.verify(*deployment.key_flags())


def owners(pool, *names):
    return [recording.operator_of(pool).ask("GET", f"owners/{name}")["owner"] for name in names]


def the_objects_go_on(pool, expected):
    then = expected["operator"]
    holders = then.pop("holders")["holders"]
    assert answers.cut_to(then, recording.told_to_the_operator(pool)) == then
    assert holders[KEPT] == recording.TEAM
    assert owners(pool, UNDELETED, RENAMED, SENT) == [recording.TEAM] * 3
    assert owners(pool, "Debits") == [holders.get("Debits")]
    of_another_team = {"TableName": KEPT, "TargetTableName": "Kept"}
    refusal = answers.error_of(pool.server, "StatorUndeleteTable", **of_another_team)
    assert refusal == "ValidationException"

    with workloads.Targets() as targets:
        assert recording.put_trigger(pool, targets) == expected["uuid"]
        workloads.put(pool.server, SENT, "new")
        story.wait_until(
            lambda: "new" in workloads.keys_in(targets.taken[FUNCTION]), "the delivery"
        )
        assert workloads.keys_in(targets.taken[FUNCTION])[-2:] == ["waiting", "new"]


def the_kept_table_comes_back(server, expected):
    def lasting(tables):
        members = "TableName", "TableId", "DeletionDateTime", "KeptUntilDateTime", "Reason"
        return [{member: table[member] for member in members} for table in tables]

    assert lasting(recording.kept_tables(server)) == lasting(expected["kept"]) != []

    recording.undelete(server, KEPT)

    assert story.items(server, KEPT) == expected["kept items"]
    for name in (KEPT, UNDELETED, RENAMED):
        story.write(server, name, 14)
    story.wait_until_done(server, [KEPT, UNDELETED, RENAMED])
