"""Policies, the audit and quotas through an undeletion, with real processes."""

import json
from contextlib import ExitStack
from urllib.request import Request, urlopen

import pytest

from cluster.fake_operator import HEADERS
from cluster.separate import ZONES, Pods
from support.access.access_policies import deny, document
from support.blackbox import wait_for
from support.global_tables.two_regions import ANN, THERE, Endpoint, arn_of, endpoint, is_denied

pytestmark = pytest.mark.long

FLAGS = "--table-delay-seconds=0", "--keep-deleted-seconds=600"
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
TAGS = [{"Key": "team", "Value": "red"}]


def delete(admin, name):
    admin.surely("DeleteTable", TableName=name)
    wait_for(lambda: "Error" in admin("DescribeTable", TableName=name) or None, "the deletion")


@pytest.mark.parametrize("zones", [1, 3])
def test_every_deny_holds_under_another_name(tmp_path, zones):
    with endpoint(tmp_path, f"--zones={zones}", f"--audit={tmp_path}/audit", *FLAGS) as server:
        admin, ann = server.admin[THERE], server.ann[THERE]
        old = admin.create("Music", StreamSpecification=STREAM, Tags=TAGS)
        stream = old["LatestStreamArn"]
        admin.surely("TagResource", ResourceArn=stream, Tags=TAGS)
        for arn in (old["TableArn"], stream):
            policy = document(deny(resource=arn, Principal={"AWS": ANN}))
            admin.surely("PutResourcePolicy", ResourceArn=arn, Policy=policy)
        delete(admin, "Music")
        admin.create("Music")
        asked = {"TableName": "Music", "TableId": old["TableId"], "TargetTableName": "Back"}

        server.grant(deny("dynamodb:Scan", arn_of(THERE, "Music")))
        assert f"own withholds Music from {ANN}" in admin("StatorUndeleteTable", **asked)["Error"]
        server.grant()
        for operation in ("StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable"):
            assert is_denied(ann(operation, **asked))
        new = admin.surely("StatorUndeleteTable", **asked)["TableDescription"]

        def is_guarded():
            answers = [
                ann("DescribeStream", StreamArn=it) for it in (stream, new["LatestStreamArn"])
            ]
            answers += [ann(it, TableName="Back") for it in ("Scan", "DescribeTable")]
            assert [each for each in answers if "Error" not in each] == []
            return all(map(is_denied, answers)) or None

        wait_for(is_guarded, "the Denies")
        admin.rested("Back")
        assert is_guarded()
        for arn in (new["TableArn"], new["LatestStreamArn"]):
            assert admin("ListTagsOfResource", ResourceArn=arn) == {"Tags": TAGS}
        repeated = admin.surely("StatorUndeleteTable", **asked)
        assert repeated["TableDescription"]["TableId"] == new["TableId"]
        delete(admin, "Back")
        admin.surely("StatorPurgeTable", TableName="Back", TableId=new["TableId"])
        assert is_denied(ann("DescribeStream", StreamArn=stream))

        def audited():
            lines = (tmp_path / "audit").read_text().split("\n")[:-1]
            return next((json.loads(each) for each in lines if '"deletedTable"' in each), None)

        assert wait_for(audited, "the record")["requestParameters"]["tableId"] == new["TableId"]


def test_quotas_hold_and_a_deny_of_purging_binds_an_administrator(tmp_path):
    units = {"ReadCapacityUnits": 40_000, "WriteCapacityUnits": 1}
    large = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units}
    policy = document(deny("dynamodb:StatorPurgeTable", Principal="*"))
    with endpoint(tmp_path, "--strict", *FLAGS) as server:
        admin = server.admin[THERE]
        admin.create("Music", ResourcePolicy=policy, **large)
        delete(admin, "Music")
        for name in ("One", "Two"):
            admin.create(name, **large)

        assert "LimitExceededException" in admin("StatorUndeleteTable", TableName="Music")["Error"]
        assert is_denied(admin("StatorPurgeTable", TableName="Music"))


def test_a_gateway_of_its_own_knows_the_policy_at_once_and_the_table_stays_in_its_team(tmp_path):
    with ExitStack() as stack:
        stack.callback((pods := Pods(tmp_path)).end)
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor("--table-delay-seconds=0.5")
        url = f"http://127.0.0.1:{pods.operator_port}/v1/teams"
        urlopen(Request(url, b'{"red.": "red"}', HEADERS, method="PUT"), timeout=10).close()
        assert pods.pool()["teams"] == {"red.": "red"}
        server = Endpoint(pods.start_gateway(), stack)
        admin, ann = server.admin[THERE], server.ann[THERE]
        server.grant()
        policy = document(deny(resource=arn_of(THERE, "red.a"), Principal={"AWS": ANN}))
        admin.create("red.a", ResourcePolicy=policy)
        delete(admin, "red.a")

        refused = admin("StatorUndeleteTable", TableName="red.a", TargetTableName="plain")
        assert "begins with 'red.'" in refused["Error"]
        admin.surely("StatorUndeleteTable", TableName="red.a", TargetTableName="red.b")
        assert is_denied(ann("GetResourcePolicy", ResourceArn=arn_of(THERE, "red.b")))
        admin.rested("red.b")
        assert is_denied(ann("Scan", TableName="red.b"))
