"""Debug logs of real processes name each failed request, and hold no item, key or secret."""

import asyncio
import json
import logging
from contextlib import closing
from types import SimpleNamespace

import pytest
from botocore.exceptions import ClientError

from stator_core.errors import DynamoDBError
from stator_node.cli.endpoint import Endpoint, Refused
from stator_node.client import Client
from stator_node.features.log_level.failed_requests import FailedRequests
from support.blackbox import Stator, surely, wait_for, wait_until_active
from support.encrypted_stores import FORMS, PARTITION_KEY, VALUE, files_showing
from support.service_clients import client_of
from support.table_bodies import create_body

SECRET = "Adm1nSecr3tMark"
TABLE = {"TableName": "Orders"}
KEY = {"pk": {"S": PARTITION_KEY}}
ITEM = KEY | {"v": {"S": VALUE}}
UNLESS_THERE = {"ConditionExpression": "attribute_not_exists(v)"}
WITH_ITEM = UNLESS_THERE | {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
FAILING = [
    ("put_item", TABLE | WITH_ITEM | {"Item": ITEM}),
    ("put_item", TABLE | {"Item": KEY | {"n": {"N": VALUE}}}),
    ("put_item", TABLE | {"Item": KEY | {"s": {"SS": [VALUE, VALUE]}}}),
    ("get_item", {"TableName": VALUE, "Key": KEY}),
    ("update_item", TABLE | {"Key": KEY, "UpdateExpression": f"SET v = '{VALUE}'"}),
    ("scan", TABLE | {"IndexName": VALUE}),
    ("batch_get_item", {"RequestItems": {"Orders": {"Keys": [KEY, KEY]}}}),
    ("transact_write_items", {"TransactItems": [{"Put": TABLE | WITH_ITEM | {"Item": ITEM}}]}),
    ("execute_statement", {"Statement": f"INSERT INTO Orders VALUE {{'pk': '{PARTITION_KEY}'}}"}),
    ("execute_statement", {"Statement": f"SELECT '{VALUE}' FROM {VALUE} WHERE"}),
]


def test_without_debug_logs_a_request_goes_straight_to_the_next_stage(caplog):
    inner = SimpleNamespace(operations=frozenset(), execute=lambda *_: b"{}")
    stage = FailedRequests(inner, dict)
    assert stage.execute is inner.execute
    with caplog.at_level(logging.DEBUG, "stator_node"):
        stage.follow_level()
        assert stage.execute is not inner.execute
    stage.follow_level()
    assert stage.execute is inner.execute


def line_about(server, call, **members):
    """Make a call that fails, and return the line that has its answer's id."""
    with pytest.raises(ClientError) as failed:
        surely(call, **members)
    answer = failed.value.response
    wanted = f"request_id={answer['ResponseMetadata']['RequestId']}"
    (line,) = (each for each in server.written.splitlines() if wanted in each and "failed" in each)
    assert f"error={answer['Error']['Code']}" in line
    return line


async def fail_by_grpc(server):
    async with Client(f"127.0.0.1:{server.grpc_port}", "admin", SECRET, tls=False) as client:
        with pytest.raises(DynamoDBError):
            await client.delete_item(**TABLE, Key=KEY, **UNLESS_THERE)


def be_denied_as_a_user(server):
    """Return the user's secrets."""
    with closing(client_of("iam", server.url, "query", key="admin", secret=SECRET)) as iam:
        iam.create_user(UserName="ann")
        made = iam.create_access_key(UserName="ann")["AccessKey"]
        assert "iam:CreateUser" in line_about(server, iam.create_user, UserName="ann")
    key, secret = made["AccessKeyId"], made["SecretAccessKey"]
    with closing(client_of("sts", server.url, "query", key=key, secret=secret)) as sts:
        session = sts.get_session_token()["Credentials"]
    with closing(client_of("dynamodb", server.url, key=key, secret=secret)) as user:
        line = line_about(server, user.get_item, **TABLE, Key=KEY)
    assert "operation=GetItem table=Orders principal=arn:aws:iam::111122223333:user/ann" in line
    endpoint = Endpoint(server.url, {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret})
    with pytest.raises(Refused, match=r"AccessDenied.*StatorUpdateLogLevel"):
        endpoint.call("StatorUpdateLogLevel", {"Level": "error"})
    return secret, session["SecretAccessKey"], session["SessionToken"]


@pytest.mark.long
@pytest.mark.timeout(180)
@pytest.mark.parametrize("zones", [1, 3])
def test_debug_logs_name_failures_and_hold_no_marked_value(tmp_path, zones):
    server = Stator(tmp_path, f"--zones={zones}", f"--audit={tmp_path / 'audit'}")
    server.environment = {"STATOR_ACCESS_KEYS": f"admin:{SECRET}"}
    admin = {"AWS_ACCESS_KEY_ID": "admin", "AWS_SECRET_ACCESS_KEY": SECRET}
    try:
        server.start()
        answer = Endpoint(server.url, admin).call("StatorUpdateLogLevel", {"Level": "debug"})
        assert [it["Level"] for it in answer["Processes"]] == ["debug"] * (1 if zones == 1 else 4)
        with closing(client_of("dynamodb", server.url, key="admin", secret=SECRET)) as client:
            client.create_table(**create_body(**TABLE))
            wait_until_active(client, "Orders")
            surely(client.put_item, **TABLE, Item=ITEM)
            assert surely(client.scan, **TABLE, ConsistentRead=True)["Items"] == [ITEM]
            lines = [line_about(server, getattr(client, name), **it) for name, it in FAILING]
        assert "operation=PutItem table=Orders principal=administrator address=127" in lines[0]
        asyncio.run(fail_by_grpc(server))
        secrets = be_denied_as_a_user(server)
        with pytest.raises(Refused):
            Endpoint(server.url, {"AWS_ACCESS_KEY_ID": VALUE}).call("GetItem", TABLE | {"Key": KEY})
        wait_for(lambda: "refused request: operation=GetItem" in server.written or None, "a line")
        assert server.stop() == 0
    finally:
        server.kill()

    assert "operation=DeleteItem table=Orders" in server.written
    assert ("election: partition=" in server.written) == (zones == 3)
    (logs := tmp_path / "logs").mkdir()
    (logs / "output").write_text(server.written)
    assert files_showing(logs, *FORMS, SECRET, *secrets) == []
    records = map(json.loads, (tmp_path / "audit").read_text().splitlines())
    changes = [it for it in records if it["eventName"] == "StatorUpdateLogLevel"]
    assert changes[0]["requestParameters"] == {"level": "debug"}
    assert changes[-1]["errorCode"] == "AccessDenied"
