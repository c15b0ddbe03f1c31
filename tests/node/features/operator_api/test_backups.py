"""Which backups are deleted with a table, and which operations are refused."""

import orjson
import pytest

from stator_core.errors import BackupInUseException, BackupNotFoundException
from stator_node.features.operator_api.backups import OperatorBackups
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from support.one_node import CALLER
from support.virtual_time import run

TABLE_IDS = {"a": "this", "b": "an earlier table of that name", "c": "this", "d": "this"}


def one_a_page(body, _):
    assert (body["TableName"], body["BackupType"]) == ("Music", "USER")
    arn, *later = (each for each in TABLE_IDS if each > body.get("ExclusiveStartBackupArn", ""))
    page = {"BackupSummaries": [{"BackupArn": arn, "TableId": TABLE_IDS[arn]}]}
    return orjson.dumps(page | ({"LastEvaluatedBackupArn": arn} if later else {}))


def deleted(**errors):
    arns = []

    def delete(body, _):
        if error := errors.get(body["BackupArn"]):
            raise error
        arns.append(body["BackupArn"])
        return b"{}"

    backups = OperatorBackups({"ListBackups": one_a_page, "DeleteBackup": delete}, None, CALLER)
    run(
        backups.delete_of(OperatorRequest("DELETE", ("backups", "Music"), {}, {"table_id": "this"}))
    )
    return arns


def test_only_those_of_this_very_table_go_and_one_that_is_gone_stops_nothing():
    assert deleted(c=BackupNotFoundException("gone")) == ["a", "d"]


def test_a_backup_in_use_makes_the_operator_ask_again():
    with pytest.raises(Refused, match="cannot be deleted yet: it is being restored") as raised:
        deleted(c=BackupInUseException("it is being restored"))

    assert (raised.value.status, raised.value.reason) == (409, "Deleting")


@pytest.mark.parametrize(
    "archive, name, said",
    [
        (None, "ListBackups", "has no archive"),
        (object(), "DeleteTable", "no operation DeleteTable"),
    ],
)
def test_only_operations_of_backups_run_and_only_with_an_archive(archive, name, said):
    backups = OperatorBackups({"ListBackups": one_a_page}, archive, CALLER)

    with pytest.raises(Refused, match=said):
        run(backups.run(OperatorRequest("POST", ("backups", name))))
