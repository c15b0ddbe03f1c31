"""A team's key at a real pool, with every operation that the pool has."""

import base64
import json
from contextlib import ExitStack
from functools import partial

import pytest

from cluster.fake_operator import FakeOperator
from cluster.separate import ZONES, Pods
from stator_core.features.access.manifests.declaring import declare
from stator_core.model.tables.owner import FILTERED_OPERATIONS
from stator_operator.access.status import ACCOUNT
from stator_operator.access.team_access import manifests_of
from stator_operator.teams.shares import Team
from support import blackbox
from support.access.access_policies import allow, document
from support.access.every_request import OPERATIONS, request_for, values_for
from support.global_tables.two_regions import THERE, Client, endpoint

POOL, SECRET = ("home", "default"), "s" * 40
# These name no table. A session has no more rights than its user.
FREE = {"DescribeEndpoints", "sts:GetCallerIdentity", "sts:GetSessionToken", "ListTables"}
ON_ITS_OWN = """
    BatchExecuteStatement BatchGetItem BatchWriteItem DeleteItem ExecuteStatement ExecuteTransaction
    GetItem PutItem Query Scan SearchVectors TransactGetItems TransactWriteItems UpdateItem
    DescribeStream GetRecords GetShardIterator ListStreams DescribeBackup DescribeContinuousBackups
    DescribeExport DescribeTable DescribeTimeToLive GetResourcePolicy ListBackups ListExports
    ListTagsOfResource StatorDescribeChecks StatorListConflicts StatorListHotKeys StatorListTriggers
    StatorListDeletedTables
"""


def manifests(namespace):
    team = Team(POOL, {"namespace": namespace, "tablePrefix": "red."})
    return manifests_of(team, SECRET, audit_table="red.audit")


def test_the_longest_namespace_can_be_declared():
    assert declare(manifests("n" * 63), ACCOUNT).flaws == {}


def open_table(admin, name):
    """Create a table whose policy allows the team everything. Return what requests can name."""
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    table = admin.create(name, StreamSpecification=stream)
    arn, known = table["TableArn"], {"StreamArn": table["LatestStreamArn"]}
    for each in (arn, known["StreamArn"]):
        policy = document(
            allow("dynamodb:*", each, Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:user/team@red"})
        )
        admin.surely("PutResourcePolicy", ResourceArn=each, Policy=policy)
    shards = admin.surely("DescribeStream", **known)["StreamDescription"]["Shards"]
    known["ShardId"] = shards[0]["ShardId"]
    known |= admin.surely("GetShardIterator", **known, ShardIteratorType="LATEST")
    backup = admin.surely("CreateBackup", TableName=name, BackupName="one")["BackupDetails"]
    target = f"arn:aws:application-autoscaling:{THERE}:{ACCOUNT}:scalable-target/a"
    return known | {
        "TableArn": arn,
        "BackupArn": backup["BackupArn"],
        "application-autoscaling": target,
        "cloudwatch": arn.replace("dynamodb", "cloudwatch").replace("table/", "alarm:"),
    }


def started(folder, stack):
    """Return an administrator's client and the key of the team red, and a way to set the teams."""
    stack.callback((pods := Pods(folder)).end)
    (folder / "archive-keys").write_bytes(base64.b64encode(b"k" * 32))
    (folder / "buckets" / "lake").mkdir(parents=True)
    archive = (
        f"--archive={(folder / 'archive').as_uri()}",
        f"--archive-keys={folder / 'archive-keys'}",
        f"--store-buckets={folder / 'buckets'}",
    )
    for zone in ZONES:
        pods.start_node(zone, *archive)
    pods.start_supervisor(*archive, "--table-delay-seconds=0")
    admin_key = blackbox.ACCESS_KEY, blackbox.SECRET
    (keys := folder / "keys").write_text(" ".join(admin_key))
    url = pods.start_gateway("", f"--access-keys={keys}").url
    admin, (policy, user, _) = Client(url, THERE, admin_key, stack), manifests("red")
    tags = [{"Key": key, "Value": value} for key, value in user.spec["tags"].items()]
    admin.surely("iam:CreateUser", UserName=user.name, Tags=tags)
    text = json.dumps(policy.spec["document"])
    made = admin.surely("iam:CreatePolicy", PolicyName="team", PolicyDocument=text)
    admin.surely("iam:AttachUserPolicy", UserName=user.name, PolicyArn=made["Policy"]["Arn"])
    key = admin.surely("iam:CreateAccessKey", UserName=user.name)["AccessKey"]
    client = Client(url, THERE, (key["AccessKeyId"], key["SecretAccessKey"]), stack)
    blackbox.wait_for(lambda: "Error" not in client("ListTables") or None, "the team's key")
    return admin, client, partial(FakeOperator(pods.operator_port).ask, "PUT", "teams")


def is_refused(answer):
    return "AccessDenied" in answer.get("Error", "")


@pytest.mark.long
def test_the_key_uses_its_own_tables_and_nothing_else_whatever_their_policies_allow(tmp_path):
    with ExitStack() as stack:
        admin, client, set_teams = started(tmp_path, stack)
        tables = {"red.held": open_table(admin, "red.held")}
        set_teams(**{"red.": "red", "old.": "red", "blue.": "blue"})
        own = ["old.a", "red.own", "red.own.dead-letters"]
        for name in (*own, "blue.red.a", "red.dead-letters", "red.audit"):
            tables[name] = open_table(admin, name)
        set_teams(**{"red.": "red", "old.": "blue"})

        def allowed(name):
            values = values_for(name, tables[name])
            signed = set(OPERATIONS) - FREE - {"sts:AssumeRoleWithWebIdentity"}
            return {
                it for it in sorted(signed) if not is_refused(client(it, **request_for(it, values)))
            }

        assert allowed("red.own") == set(ON_ITS_OWN.split())
        assert allowed("old.a") == set(ON_ITS_OWN.split())
        for name in ("blue.red.a", "red.held", "red.dead-letters"):
            assert allowed(name) == set(FILTERED_OPERATIONS), name
            assert client("ListBackups", TableName=name) == {"BackupSummaries": []}
            assert (
                "NotFound" in client("DescribeBackup", BackupArn=tables[name]["BackupArn"])["Error"]
            )
        assert allowed("red.audit") == set()
        writes = {"PutItem", "UpdateItem", "BatchWriteItem", "TransactWriteItems"}
        assert allowed("red.own.dead-letters") & {*writes, "Scan"} == {"Scan"}
        assert "ResourceNotFound" in client("DescribeTable", TableName="red.absent")["Error"]
        assert is_refused(client("DescribeTable", TableName="blue.absent"))

        assert client("ListTables") == client("ListTables", Limit=3) == {"TableNames": own}
        first = client("ListTables", Limit=2)
        assert first == {"TableNames": own[:2], "LastEvaluatedTableName": own[1]}
        assert client("ListTables", ExclusiveStartTableName=own[1]) == {"TableNames": own[2:]}
        assert "Validation" in client("ListTables", Limit=0)["Error"]
        first = client("ListStreams", Limit=2)
        rest = client("ListStreams", ExclusiveStartStreamArn=first["LastEvaluatedStreamArn"])
        assert sorted(each["TableName"] for each in first["Streams"] + rest["Streams"]) == own
        assert "LastEvaluatedStreamArn" not in rest


@pytest.mark.long
def test_a_reused_prefix_shows_no_stream_backup_or_export_of_the_former_team(tmp_path):
    def with_copies(name):
        known = open_table(admin, name)
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        admin.surely("UpdateContinuousBackups", TableName=name, **recovery)
        export = partial(
            admin, "ExportTableToPointInTime", TableArn=known["TableArn"], S3Bucket="lake"
        )
        begun = blackbox.wait_for(lambda: export().get("ExportDescription"), "the export", 60)
        return known | {"ExportArn": begun["ExportArn"]}

    def reached(known):
        asked = {
            "DescribeStream": "StreamArn",
            "GetRecords": "ShardIterator",
            "DescribeBackup": "BackupArn",
            "DescribeExport": "ExportArn",
        }
        return [
            "Error" not in client(it, **{member: known[member]}) for it, member in asked.items()
        ]

    with ExitStack() as stack:
        admin, client, set_teams = started(tmp_path, stack)
        set_teams(**{"red.": "former"})
        former = with_copies("red.a")
        admin.surely("DeleteTable", TableName="red.a")
        blackbox.wait_for(
            lambda: admin("DescribeTable", TableName="red.a").get("Error"), "the deletion", 60
        )
        set_teams(**{"red.": "red"})
        assert reached(former) == [False] * 4
        assert is_refused(client("StatorListDeletedTables", TableName="red.a"))

        own = with_copies("red.a")

        assert (reached(former), reached(own)) == ([False] * 4, [True] * 4)
        assert "Error" not in admin("DescribeStream", StreamArn=former["StreamArn"])
        backups = client("ListBackups", BackupType="ALL", StatorTeam="former")["BackupSummaries"]
        assert [each["BackupArn"] for each in backups] == [own["BackupArn"]]
        assert [each["StreamArn"] for each in client("ListStreams")["Streams"]] == [
            own["StreamArn"]
        ]


@pytest.mark.long
def test_any_other_user_with_the_tag_lists_by_its_prefix(tmp_path):
    with endpoint(tmp_path) as server:
        admin, tag = server.admin[THERE], {"Key": "stator.dev/table-prefix", "Value": "red."}
        for name in ("blue.a", "red.a"):
            admin.create(name)
        admin.surely("iam:TagUser", UserName="ann", Tags=[tag])
        server.grant_only(allow("dynamodb:ListTables", "arn:*:dynamodb:*:*:table/red.*"))

        assert server.ann[THERE]("ListTables") == {"TableNames": ["red.a"]}
