"""`stator undelete` and `purge` against one process, and their waits against scripted answers."""

import json
import sys
from contextlib import closing

import pytest

from stator_node.cli import commands
from stator_node.cli.deleted_tables.actions import DeletedTables
from stator_node.cli.endpoint import Refused, Unanswered
from support import blackbox
from support.table_bodies import create_body

GONE = Refused("not found", "ResourceNotFoundException")


@pytest.mark.long
def test_namesakes_are_listed_undeleted_and_purged(start_stator, capsys):
    server = start_stator("--keep-deleted-seconds=600", "--table-delay-seconds=0")

    def stator(*words, code=0):
        assert commands.run([*words, f"--endpoint-url={server.url}"]) == code
        return capsys.readouterr()[code]

    with closing(blackbox.boto3_client(server.url)) as client:
        for key in ("old", "new"):
            client.create_table(**create_body())
            client.put_item(TableName="Music", Item={"pk": {"S": key}})
            client.delete_table(TableName="Music")
        listed = json.loads(stator("undelete", "--output=json"))["DeletedTables"]
        old, new = (each["TableId"] for each in listed)

        assert old in stator("undelete", "Music", code=1)
        stator("purge", "Music", "--id=", code=1)
        assert "and ACTIVE" in stator("undelete", "Music", f"--id={old}", "--as=Back")
        assert client.scan(TableName="Back")["Items"] == [{"pk": {"S": "old"}}]
    assert f"({new}) is purged" in stator("purge", "Music")
    assert stator("undelete") == "No deleted table is kept.\n"


def table(status, table_id="id"):
    return {"TableName": "Music", "TableId": table_id, "TableStatus": status}


def undelete(*descriptions):
    """DescribeTable gives these in turn, and then repeats the last."""
    answers, pauses = list(descriptions), []

    def call(operation, _):
        if operation == "StatorUndeleteTable":
            return {"TableDescription": table("CREATING"), "Notes": ["A note."]}
        if isinstance(answer := answers.pop(0) if answers[1:] else answers[0], BaseException):
            raise answer
        return {"Table": answer}

    tables = DeletedTables(call, pauses.append, lambda: sum(pauses))
    tables.carry_out(commands.parse(["undelete", "Music"]), sys.stdout)


def test_it_says_once_what_it_waits_for(capsys):
    deleting, creating = table("DELETING"), table("CREATING")

    undelete(deleting, deleting, GONE, creating, creating, Unanswered("503"), table("ACTIVE"))

    assert capsys.readouterr().err.splitlines() == [
        "Music: waiting for its deletion to end",
        "Music: waiting for all partitions of the table and its indexes to serve",
        "Music: waiting for an answer (503)",
    ]


@pytest.mark.parametrize(
    "last, words",
    [
        (table("CREATING"), "not ACTIVE yet"),
        (table("ACTIVE", "another"), "deleted again"),
        (KeyboardInterrupt(), "goes on in the server"),
    ],
)
def test_a_wait_that_fails_still_shows_the_notes(capsys, last, words):
    with pytest.raises(Refused, match=words):
        undelete(GONE, last)

    assert "and CREATING.\nA note." in capsys.readouterr().out


def test_a_purge_is_repeated_until_the_last_backup_is_whole(capsys):
    refusals, pauses = [Refused("Table Music cannot be purged yet: …")] * 2, []

    def call(operation, _):
        if operation == "DescribeTable":
            raise GONE
        if refusals:
            raise refusals.pop()
        return {"DeletedTable": table("DELETED")}

    tables = DeletedTables(call, pauses.append, lambda: sum(pauses))
    tables.carry_out(commands.parse(["purge", "Music", "--output=json"]), sys.stdout)

    assert capsys.readouterr().err == "Music: waiting until it can be purged\n"


def test_undeleting_needs_no_permission_to_describe(capsys):
    undelete(Refused("denied", "AccessDeniedException"))

    assert "you may not describe it" in capsys.readouterr().err
