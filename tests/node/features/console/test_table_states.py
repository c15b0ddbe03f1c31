"""Pages in states that a test's server passes too quickly, or only has on Kubernetes."""

import asyncio
from types import SimpleNamespace

from multidict import MultiDict

from stator_node.features.console.client.api import Api, Refused
from stator_node.features.console.views import (
    backups,
    indexes,
    overview,
    replicas,
    table_list,
    triggers,
)
from stator_node.features.console.web import rendering
from stator_node.features.console.web.visit import Visit
from support.console.console_tables import HOSTILE
from support.console.console_visitor import Shown
from support.table_bodies import create_body, keys

TEMPLATES = rendering.environment()
TABLE = create_body() | {"TableArn": "arn", "TableId": "id", "TableStatus": "ACTIVE"}
TABLE["CreationDateTime"] = 0


class Answers:
    """An operation without an answer is denied, and one whose answer is None never answers."""

    pages, region, endpoint = Api.pages, "here", ""

    def __init__(self, answers):
        self._answers = answers

    async def __call__(self, operation, **_):
        if operation not in self._answers:
            raise Refused(operation, "AccessDeniedException", f"Not {operation}.", {}, 400)
        return self._answers[operation] or await asyncio.Future()


def shown(view, table=(), **answers):
    request = SimpleNamespace(path="/", headers={}, match_info={"table": "Music", "uuid": "u"})
    api = Answers({"DescribeTable": {"Table": TABLE | dict(table)}} | answers)
    response = asyncio.run(view(Visit(request, api, MultiDict(), TEMPLATES, None, False)))
    assert "<img src=x" not in response.text
    return Shown(response.status, None, response.text)


def test_the_list_does_not_wait_for_a_description():
    page = shown(table_list.tables, ListTables={"TableNames": ["Music"]}, DescribeTable=None)

    assert "Music …" in page.text
    assert "data-refresh" in page.html


def test_who_may_not_list_tables_can_open_one_by_name():
    assert "Name of a table that you may use" in shown(table_list.tables).text


def test_an_index_and_a_restore_show_how_far_they_are():
    index = {"IndexName": "far", "KeySchema": keys("pk"), "Projection": {"ProjectionType": "ALL"}}
    index |= {"IndexStatus": "CREATING", "Backfilling": True}
    restored = {"RestoreSummary": {"RestoreInProgress": True, "RestoreDateTime": 0}}
    archive = {"Restores": [{"TargetTableId": "id", "Percent": 41.5, "Items": 1234}]}

    building = shown(indexes.indexes, {"GlobalSecondaryIndexes": [index]})
    restoring = shown(overview.overview, restored, StatorDescribeArchive=archive)

    assert "CREATING Reading the table's items" in building.text
    assert "41% are restored: 1,234 items" in restoring.text


def test_jobs_that_failed_say_why():
    export = {"ExportArn": "table/Gone/export/1", "ExportStatus": "FAILED", "S3Bucket": "b"}
    export |= {"FailureCode": "S3NoSuchBucket", "FailureMessage": HOSTILE}
    restore = {"Status": "FAILED", "TargetTableName": "Copy", "StartTime": 0, "Message": "No key."}
    window = {"EarliestRestorableDateTime": 0, "LatestRestorableDateTime": 9, "LagSeconds": 2.5}

    page = shown(
        backups.of_all,
        ListExports={"ExportSummaries": [export], "NextToken": "next"},
        DescribeExport={"ExportDescription": export},
        StatorDescribeArchive={
            "Configured": True,
            "Trouble": {"Reason": "StoreAway", "Message": "No answer."},
            "Restores": [restore],
            "Tables": [{"TableName": "Music", "RecoveryPeriodInDays": 7, **window}],
        },
    )

    for said in (f"S3NoSuchBucket {HOSTILE}", "has failed. No key.", "StoreAway", "7 2.5 s"):
        assert said in page.text
    assert "Not ListBackups." in page.text
    assert page.link("Older") == "?exports=next"


def test_the_regions_of_a_global_table_object_are_only_shown():
    region = {"Name": "there", "State": "ACTIVE", "Paused": False, "LinkUp": False}
    region["Trouble"] = {"Reason": "Unreachable", "Message": HOSTILE}
    conflict = {"Key": {"pk": {"S": HOSTILE}}, "LostDateTime": 0, "WinnerRegion": "there"}
    links = {"Region": "here", "Tables": [{"State": "ACTIVE", "Regions": [region]}]}

    page = shown(
        replicas.replicas,
        {"Replicas": [{"RegionName": "there"}]},
        StatorDescribeReplication=links,
        StatorListConflicts={"Conflicts": [conflict]},
        StatorDescribeOwners={"GlobalTable": True},
    )

    assert "belong to a GlobalTable object" in page.text
    assert f"there ACTIVE Down unknown unknown unknown Unreachable {HOSTILE}" in page.text
    assert "1970-01-01 00:00:00 UTC there" in page.text
    assert "<form" not in page.html


def test_the_trigger_of_an_object_is_only_shown():
    trigger = {"UUID": "u", "Function": "f", "Owner": "shop/new-orders", "State": "Enabled"}
    trigger |= {"LagSeconds": 0, "Counts": {"Delivered": 1}}

    page = shown(triggers.trigger, StatorListTriggers={"Triggers": [trigger]})

    assert "belongs to the Trigger object shop/new-orders" in page.text
    assert "<form" not in page.html


def test_the_deletions_dialog_promises_only_what_the_server_has_said():
    keeping = {"DeletedTables": [], "Notes": []}

    assert "you can undelete it" in shown(overview.overview, StatorListDeletedTables=keeping).text
    assert "may be gone for good" in shown(overview.overview).text


def test_a_backup_or_export_that_lacks_items_says_so():
    backup = {"BackupArn": "arn", "BackupName": "b", "TableName": "Music", "Warning": HOSTILE}
    backup |= {"BackupStatus": "AVAILABLE", "BackupCreationDateTime": 0}
    export = {"ExportArn": "table/Music/export/1", "ExportStatus": "COMPLETED", "Warning": "A part"}

    page = shown(
        backups.of_all,
        ListBackups={"BackupSummaries": [backup]},
        ListExports={"ExportSummaries": [export]},
        DescribeExport={"ExportDescription": export},
    )

    assert f"Incomplete {HOSTILE}" in page.text and "Incomplete A part" in page.text
