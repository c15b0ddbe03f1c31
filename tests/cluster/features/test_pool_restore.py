"""A pool of real processes is killed under load, and one command brings it back elsewhere."""

from __future__ import annotations

import contextlib
import http.client
import json
import random
import secrets
import threading
import time

import pytest
from botocore.exceptions import ClientError

from cluster.archived import Archived
from cluster.zoned_pool import PROTOCOLS
from cluster.zones import TABLE, Zones
from support.blackbox import Connection, Stator, boto3_client, boto3_streams, wait_until_active
from support.service_clients import client_of
from support.table_bodies import attributes, index, keys

BANKS, ACCOUNTS, BALANCE = ("Checking", "Savings"), 10, 1000
TABLES = sorted((*BANKS, "Idle", "Cache"))
TARGET = {
    "ServiceNamespace": "dynamodb",
    "ResourceId": "table/Idle",
    "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
}
REFUSING = "handler = lambda *_: object()"  # No JSON holds it, so it fails with no traceback.


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


class Pool(Archived):
    def __init__(self, stack, kind, folder, archive, key):
        folder.mkdir()
        (folder / "keys").write_text(key)
        flags = "--archive", archive.as_uri(), "--archive-keys", f"{folder}/keys"
        (folder / "app.py").write_text(REFUSING)
        server = kind(folder, *flags, "--function=refusing=app.handler")
        self.kill = server.end if kind is Zones else server.kill
        stack.callback(self.kill)
        super().__init__(server.start(), None)

    def client(self, service="dynamodb", **credentials):
        if service == "dynamodb" and not credentials:
            return boto3_client(self.server.url, tries=4)
        return client_of(service, self.server.url, PROTOCOLS.get(service, "json"), **credentials)

    def restore(self, *more):
        return self.command("archive", "restore", "--all", *more)

    def settings(self):
        """All that must come back, without what is new in a new table."""
        client, found = self.client(), {}
        for name in client.list_tables()["TableNames"]:
            table = client.describe_table(TableName=name)["Table"]
            shown = {"TableArn", "StreamSpecification", "DeletionProtectionEnabled", "KeySchema"}
            found[name] = {member: table.get(member) for member in shown} | {
                "units": table["ProvisionedThroughput"]["ReadCapacityUnits"],
                "indexes": [each["IndexName"] for each in table.get("GlobalSecondaryIndexes", ())],
                "tags": client.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"],
                "ttl": client.describe_time_to_live(TableName=name)["TimeToLiveDescription"],
                "days": client.describe_continuous_backups(TableName=name)[
                    "ContinuousBackupsDescription"
                ]["PointInTimeRecoveryDescription"].get("RecoveryPeriodInDays"),
            }
        found["policy"] = client.get_resource_policy(ResourceArn=found["Idle"]["TableArn"])[
            "Policy"
        ]
        [alarm] = self.client("cloudwatch").describe_alarms()["MetricAlarms"]
        found["alarm"] = {name: it for name, it in alarm.items() if not name.startswith("State")}
        scaling = self.client("application-autoscaling")
        found["targets"] = scaling.describe_scalable_targets(ServiceNamespace="dynamodb")[
            "ScalableTargets"
        ]
        found["cache groups"] = self.client("dax").describe_parameter_groups()["ParameterGroups"]
        found["users"] = self.client("iam").list_users()["Users"]
        return found


def make_tables(pool):
    client = pool.client()
    plain = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
    bank = plain | {
        "AttributeDefinitions": attributes(pk="S", balance="N"),
        "BillingMode": "PAY_PER_REQUEST",
        "GlobalSecondaryIndexes": [index("by-balance", "balance")],
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        "DeletionProtectionEnabled": True,
        "Tags": [{"Key": "team", "Value": "ledger"}],
    }
    plain["ProvisionedThroughput"] = {"ReadCapacityUnits": 7, "WriteCapacityUnits": 7}
    own = {"Cache": {"StreamSpecification": bank["StreamSpecification"]}}
    for name in TABLES:
        client.create_table(
            TableName=name, **(bank if name in BANKS else plain), **own.get(name, {})
        )
    for name in TABLES:
        wait_until_active(client, name)
        item = lambda number: {"pk": {"S": f"{number}"}, "balance": {"N": f"{BALANCE}"}}
        puts = [{"PutRequest": {"Item": item(number)}} for number in range(ACCOUNTS)]
        pool.call("BatchWriteItem", RequestItems={name: puts})
    for name in (*BANKS, "Idle"):
        wish = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 9}
        pool.call("UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=wish)
    expiring = {"Enabled": True, "AttributeName": "until"}
    client.update_time_to_live(TableName="Idle", TimeToLiveSpecification=expiring)
    arn = client.describe_table(TableName="Idle")["Table"]["TableArn"]
    denial = policy(Effect="Deny", Principal="*", Action="dynamodb:DeleteItem", Resource=arn)
    client.put_resource_policy(ResourceArn=arn, Policy=denial)


def make_records(pool):
    """Returns the credentials of a user who may only scan, and of a session of hers."""
    pool.client("application-autoscaling").register_scalable_target(
        **TARGET, MinCapacity=5, MaxCapacity=50
    )
    pool.client("cloudwatch").put_metric_alarm(
        AlarmName="errors",
        Namespace="AWS/DynamoDB",
        MetricName="SystemErrors",
        Statistic="Sum",
        Period=60,
        EvaluationPeriods=1,
        Threshold=1,
        ComparisonOperator="GreaterThanThreshold",
    )
    pool.client("dax").create_parameter_group(ParameterGroupName="brief")
    iam, reading = pool.client("iam"), policy(Effect="Allow", Action="dynamodb:Scan", Resource="*")
    iam.create_user(UserName="teller")
    iam.put_user_policy(UserName="teller", PolicyName="reads", PolicyDocument=reading)
    key = iam.create_access_key(UserName="teller")["AccessKey"]
    user = {"key": key["AccessKeyId"], "secret": key["SecretAccessKey"]}
    session = pool.client("sts", **user).get_session_token()["Credentials"]
    named = {"key": "AccessKeyId", "secret": "SecretAccessKey", "token": "SessionToken"}
    return user, {name: session[member] for name, member in named.items()}


def give_up_a_record(pool, uuid=None):
    """Returns the mapping's UUID. With one, that mapping is enabled."""
    mappings = pool.client("lambda")
    if uuid is None:
        stream = pool.call("DescribeTable", TableName="Cache")["Table"]["LatestStreamArn"]
        named = {"EventSourceArn": stream, "FunctionName": "refusing", "StartingPosition": "LATEST"}
        uuid = mappings.create_event_source_mapping(**named, MaximumRetryAttempts=0)["UUID"]
    pool.call("PutItem", TableName="Cache", Item={"pk": {"S": "refused"}})
    mappings.update_event_source_mapping(UUID=uuid, Enabled=True)
    letters = lambda: pool.call("StatorListDeadLetters", UUID=uuid)["DeadLetters"] or None
    pool.until(letters, "a dead letter")
    return uuid


def check_mapping(pool, uuid):
    """It is disabled, and the restored table of dead letters is its own."""
    listed = lambda: pool.client("lambda").list_event_source_mappings()["EventSourceMappings"]
    states = lambda: {each["UUID"]: each["State"] for each in listed()}
    pool.until(lambda: states() == {uuid: "Disabled"} or None, "the mapping")
    give_up_a_record(pool, uuid)
    names = pool.call("ListTables")["TableNames"]
    assert [name for name in names if name.endswith(".dead-letters")] == ["Cache.dead-letters"]


def transfer_until_killed(url, seed, answered):
    chance = random.Random(seed)

    def update(table, amount):
        return {
            "Update": {
                "TableName": table,
                "Key": {"pk": {"S": f"{chance.randrange(ACCOUNTS)}"}},
                "UpdateExpression": "ADD balance :amount, transfers :one",
                "ExpressionAttributeValues": {":amount": {"N": f"{amount}"}, ":one": {"N": "1"}},
            }
        }

    killed = contextlib.suppress(OSError, http.client.HTTPException)
    with contextlib.closing(Connection(url)) as connection, killed:
        while True:
            amount = chance.randrange(1, 100)
            actions = [update(BANKS[0], -amount), update(BANKS[1], amount)]
            if not connection.call("TransactWriteItems", {"TransactItems": actions}).error:
                answered.append(time.time())
            time.sleep(0.01)


def lose_under_load(pool, reader):
    """Returns when the transfers began, and when each was answered."""
    answered, began = [], time.time()
    clerks = [
        threading.Thread(target=transfer_until_killed, args=(pool.server.url, seed, answered))
        for seed in range(2)
    ]
    for clerk in clerks:
        clerk.start()

    def is_idle_table_archived():
        ends = {it["TableName"]: it["LatestRestorableDateTime"] for it in reader.listed()["Tables"]}
        return len(ends) == 3 and min(ends.values()) > began + 3 and len(answered) > 20

    try:
        pool.until(is_idle_table_archived, "the idle table's window follows the busy ones")
    finally:
        pool.kill()
        for clerk in clerks:
            clerk.join()
    return began, answered


def total(items, name):
    return sum(int(each.get(name, {"N": 0})["N"]) for each in items.values())


@pytest.mark.long
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "lost, new", [(Zones, Stator), pytest.param(Stator, Zones, marks=pytest.mark.thorough)]
)
def test_a_pool_that_is_lost_under_load_comes_back_whole(tmp_path, lost, new):
    archive, key = tmp_path / "archive", secrets.token_hex(32)
    with contextlib.ExitStack() as stack:
        old = Pool(stack, lost, tmp_path / "old", archive, key)
        make_tables(old)
        if lost is Zones:
            for name in (BANKS[0], "Idle"):
                old.server.ask("split", name)
        user, session = make_records(old)
        mapping, settings = give_up_a_record(old), old.settings()
        pool = Pool(stack, new, tmp_path / "new", archive, key)
        began, answered = lose_under_load(old, pool)

        (pool.server.folder / "keys").write_text(secrets.token_hex(32))
        refused = pool.restore()
        assert (refused.code, "add the key that it was written with" in refused.err) == (1, True)
        (pool.server.folder / "keys").write_text(key)
        pool.client("iam").create_group(GroupName="own")
        refused = pool.restore()
        assert (refused.code, "its own groups/own: delete them" in refused.err) == (1, True)
        pool.client("iam").delete_group(GroupName="own")
        refused = pool.restore()
        assert (refused.code, "no items of Cache, Cache.dead" in refused.err) == (1, True)
        planned = pool.restore("--dry-run", "--allow-empty")
        assert "Warning: Cache: it has neither point-in-time recovery nor a backup" in planned.out
        assert all(each in planned.out for each in ("users: 1", "keys: 1", "alarms: 1")), planned
        assert pool.tables() == pool.client("iam").list_users()["Users"] == []

        begun = pool.call("StatorRestoreAll", AllowEmpty=True)["Restore"]
        pool.kill()
        pool.server.start()
        said = pool.restore("--output", "json")
        assert said.code == 0, said
        instant = json.loads(said.out)["RestoreDateTime"]
        assert began + 3 < instant == begun["RestoreDateTime"]

        checking, savings = map(pool.scan, BANKS)
        assert total(checking, "balance") + total(savings, "balance") == 2 * ACCOUNTS * BALANCE
        transfers = total(checking, "transfers")
        assert total(savings, "transfers") == transfers >= sum(at < instant for at in answered) > 0
        assert (len(pool.scan("Idle")), pool.scan("Cache")) == (ACCOUNTS, {})
        assert pool.call("Scan", TableName=BANKS[0], IndexName="by-balance")["Count"] == ACCOUNTS
        assert pool.settings() == settings
        for credentials in (user, session):
            client = pool.client(**credentials)
            assert client.scan(TableName="Idle")["Count"] == ACCOUNTS
            with pytest.raises(ClientError, match="user/teller is not authorized"):
                client.list_tables()
        check_stream_and_expiry(pool)
        check_mapping(pool, mapping)

        table_id = lambda: pool.call("DescribeTable", TableName="Idle")["Table"]["TableId"]
        before = table_id()
        assert (pool.restore("--output", "json").out, table_id()) == (said.out, before)
        assert "Traceback" not in pool.server.written + old.server.written


@pytest.mark.long
@pytest.mark.timeout(120)
def test_a_restore_to_an_earlier_time_revives_nothing_that_was_revoked(tmp_path):
    archive, key = tmp_path / "archive", secrets.token_hex(32)
    reading = policy(Effect="Allow", Action="dynamodb:Scan", Resource="*")
    with contextlib.ExitStack() as stack:
        old = Pool(stack, Stator, tmp_path / "old", archive, key)
        pool = Pool(stack, Stator, tmp_path / "new", archive, key)
        old.make_table()
        old.recover()
        iam, users = old.client("iam"), {}
        for name in ("stays", "leaked", "disabled", "demoted"):
            iam.create_user(UserName=name)
            iam.put_user_policy(UserName=name, PolicyName="reads", PolicyDocument=reading)
            made = iam.create_access_key(UserName=name)["AccessKey"]
            users[name] = {"key": made["AccessKeyId"], "secret": made["SecretAccessKey"]}
        pool.until(lambda: "keys: 4" in pool.restore("--dry-run").out, "the keys")
        then, items = old.moment()
        iam.delete_user_policy(UserName="demoted", PolicyName="reads")
        disabled = {"AccessKeyId": users["disabled"]["key"], "Status": "Inactive"}
        iam.update_access_key(UserName="disabled", **disabled)
        iam.delete_access_key(UserName="leaked", AccessKeyId=users["leaked"]["key"])
        pool.until(lambda: "keys: 3" in pool.restore("--dry-run").out, "the revocation")
        pool.until(lambda: not pool.restore("--dry-run", "--time", then).code, "that time")
        old.kill()

        said = pool.restore("--time", then)

        assert (said.code, users["leaked"]["key"] in said.out) == (0, True), said
        assert pool.client(**users["stays"]).scan(TableName=TABLE)["Count"] == len(items)
        assert pool.client("iam").list_access_keys(UserName="leaked")["AccessKeyMetadata"] == []
        for name, refusal in (("disabled", "UnrecognizedClient"), ("demoted", "AccessDenied")):
            with pytest.raises(ClientError, match=refusal):
                pool.client(**users[name]).scan(TableName=TABLE)


def check_stream_and_expiry(pool):
    """The stream shows new writes alone, and time to live deletes."""
    item = {"pk": {"S": "new"}, "until": {"N": f"{int(time.time()) - 5}"}}
    for name in (BANKS[1], "Idle"):
        pool.call("PutItem", TableName=name, Item=item)
    arn = pool.call("DescribeTable", TableName=BANKS[1])["Table"]["LatestStreamArn"]
    streams = boto3_streams(pool.server.url)
    [shard] = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    place = streams.get_shard_iterator(
        StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
    )["ShardIterator"]
    records = pool.until(lambda: streams.get_records(ShardIterator=place)["Records"] or None, "one")
    assert [each["dynamodb"]["NewImage"] for each in records] == [item]
    pool.until(lambda: "new" not in pool.scan("Idle"), "the expiry")
