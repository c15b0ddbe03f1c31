"""How the commands wait, repeat and end. With real servers: cluster/features/test_archive.py."""

import itertools

import pytest

from stator_node.cli import commands
from stator_node.cli.backups.actions import PATIENCE_SECONDS, ArchiveCommand
from stator_node.cli.endpoint import Unanswered

THERE = {"Configured": True}
RUNNING = {"Status": "IN_PROGRESS", "Message": "restoring"}
PASSED = {"Status": "PASSED", "Message": "All are equal."}
FAILED = {"Status": "FAILED", "Message": "one differs"}


def run(words, answers):
    """The exit code, and the time and token of each request after the first."""
    answers, slept, asked = iter(answers), [], []

    def call(_operation, members):
        asked.append((sum(slept), members.get("ClientToken")))
        if isinstance(answer := next(answers), BaseException):
            raise answer
        return answer

    command = ArchiveCommand(commands.parse(words.split()), call, slept.append, lambda: sum(slept))
    return command.run(), asked[1:]


def test_a_restart_of_the_server_begins_no_second_rehearsal(capsys):
    code, asked = run("rehearse Music", [THERE, Unanswered("away"), RUNNING, PASSED])

    assert (code, len({token for _, token in asked})) == (0, 1)
    assert capsys.readouterr() == ("Music passed. All are equal.\n", "stator: waiting: away\n")


def test_a_restore_of_a_part_says_so(capsys):
    ended = {"Status": "COMPLETED", "SourceTableName": "Music", "RestoreDateTime": 0, "Items": 1}
    answer = {"Restore": ended | {"Warning": "Items may be missing"}}

    assert run("archive restore Copy --table Music", [THERE, answer])[0] == 0
    assert capsys.readouterr().err == "stator: Items may be missing\n"


def test_rehearsals_keep_their_period_until_one_fails(capsys):
    code, asked = run("rehearse Music --every 6h", [THERE, RUNNING, PASSED, PASSED, FAILED])

    assert (code, len({token for _, token in asked})) == (1, 3)
    assert [when for when, _ in asked[2:]] == [6 * 3600, 12 * 3600]
    assert capsys.readouterr().err == "stator: failed: one differs\n"


def test_only_a_server_that_has_answered_is_waited_for_and_not_for_ever():
    silence = itertools.repeat(Unanswered("away"))
    code, asked = run("archive list", itertools.chain([THERE], silence))

    assert code == 1 and PATIENCE_SECONDS < asked[-1][0] < PATIENCE_SECONDS + 10
    assert run("archive list", silence) == (1, [])


def test_a_pool_without_an_archive_and_an_interruption_are_said(capsys):
    assert run("archive status", [{"Configured": False}])[0] == 1
    assert "has no archive" in capsys.readouterr().err
    assert run("rehearse Music", [THERE, KeyboardInterrupt()])[0] == 1
    assert "the server goes on" in capsys.readouterr().err


@pytest.mark.parametrize(
    "target,asked",
    [
        ("arn:export", ("StatorCancelExport", {"ExportArn": "arn:export"})),
        ("arn:backup", ("DeleteBackup", {"BackupArn": "arn:backup"})),
        ("New", ("StatorCancelImport", {"ImportArn": "arn:import"})),
        ("arn:bulk", ("CancelBulkOperation", {"BulkOperationArn": "arn:bulk"})),
        ("Music", ("StatorCancelRehearsal", {"TableName": "Music"})),
        ("Copy", ("StatorCancelRestore", {"TableName": "Copy"})),
        ("arn:ended", None),
    ],
)
def test_each_kind_of_job_is_cancelled_by_its_operation(target, asked):
    jobs = [
        {"Kind": "export", "Id": "arn:export", "TableName": "Music"},
        {"Kind": "backup", "Id": "arn:backup", "TableName": "Music"},
        {"Kind": "import", "Id": "arn:import", "TableName": "New"},
        {"Kind": "bulk", "Id": "arn:bulk", "TableName": "Music"},
        {"Kind": "rehearsal", "Id": "Music", "TableName": "Music"},
    ]
    calls = []

    def call(*request):
        calls.append(request)
        return THERE | {"Jobs": jobs}

    code = ArchiveCommand(commands.parse(["archive", "cancel", target]), call).run()
    assert (code, calls[1:]) == ((0, [asked]) if asked else (1, []))


def pool_restore(status, of_second, **more):
    tables = [
        {"TableName": name, "Source": "RECOVERY", "RestoreDateTime": 0, "Status": its, "Items": 5}
        for name, its in (("Ann", "COMPLETED"), ("Bob", of_second))
    ]
    planned = {"Owner": "ab", "RestoreDateTime": 0, "Tables": tables, "Records": {}, "Warnings": []}
    return {"Restore": planned | {"Status": status, "Percent": 60, "Items": 10, "Bytes": 0} | more}


def test_a_pool_s_restore_shows_its_progress_and_which_table_has_failed(capsys):
    running = [pool_restore("IN_PROGRESS", "IN_PROGRESS")] * 12
    failed = pool_restore("FAILED", "FAILED", Message="not restored: Bob")
    code, asked = run("archive restore --all", [THERE, *running, Unanswered("away"), failed])

    out, err = capsys.readouterr()
    assert (code, len({token for _, token in asked})) == (1, 1)
    assert "60%, 10 items, 0 B, 1 of 2 tables" in err
    assert out.splitlines()[2].split() == ["Bob", "recovery", "1970-01-01T00:00:00Z", "FAILED", "5"]
    assert "run this again" in out


def test_a_pool_s_restore_is_cancelled_by_its_owner():
    job, asked = {"Kind": "pool-restore", "Id": "ab", "TableName": "*"}, []

    def call(operation, members):
        asked.append((operation, members))
        return THERE | {"Jobs": [job], "Restore": {}}

    assert ArchiveCommand(commands.parse(["archive", "cancel", "ab"]), call).run() == 0
    assert asked[-1] == ("StatorRestoreAll", {"Owner": "ab", "Cancel": True})


def test_a_rehearsal_shows_how_far_its_restore_is(capsys):
    half = RUNNING | {"Restoring": {"Percent": 50, "Items": 7, "Bytes": 0}}

    assert run("rehearse Music", [THERE, *[half] * 12, PASSED])[0] == 0
    assert capsys.readouterr().err == "stator: 50%, 7 items, 0 B: restoring\n"
