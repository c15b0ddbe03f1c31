"""What `stator local --strict` asks of batches, backups and global tables, through boto3."""

import contextlib
import time

import pytest

from stator_core.errors import ThrottlingException
from stator_node.features.capacity.strict.executor import StrictExecutor
from stator_node.memory import ManualClock
from support.api.strict_server import AWAY, HOME, QUICK, refusal, serving
from support.blackbox import free_port, surely, wait_for
from support.one_node import CALLER
from support.table_bodies import attributes, index, keys

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("strict"), *QUICK) as running:
        yield running


def check_a_batch_reads_a_megabyte_of_a_partition_key(server):
    server.create(
        "wide", AttributeDefinitions=attributes(pk="S", sk="S"), KeySchema=keys("pk", "sk")
    )
    client = server.client()
    desired = [{"pk": {"S": pk}, "sk": {"S": sk}} for pk, sk in ("a1", "a2", "a3", "b1")]

    def is_put(key):
        with contextlib.suppress(client.exceptions.ThrottlingException):
            return surely(client.put_item, TableName="wide", Item=key | {"v": {"S": "v" * 360_000}})

    for key in desired:
        wait_for(lambda key=key: is_put(key), "a write that is not throttled")
    settings = {"ProjectionExpression": "pk, sk", "ConsistentRead": True}

    first = surely(client.batch_get_item, RequestItems={"wide": {"Keys": desired, **settings}})

    assert first["Responses"]["wide"] == [*desired[:2], desired[3]]
    assert first["UnprocessedKeys"] == {"wide": {"Keys": [desired[2]], **settings}}
    rest = surely(client.batch_get_item, RequestItems=first["UnprocessedKeys"])
    assert (rest["Responses"], rest["UnprocessedKeys"]) == ({"wide": [desired[2]]}, {})


def test_a_batch_reads_a_megabyte_of_a_partition_key(server):
    check_a_batch_reads_a_megabyte_of_a_partition_key(server)


def check_a_third_reader_of_a_shard_is_refused(server):
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    arn = server.create("followed", StreamSpecification=stream)["LatestStreamArn"]
    streams = server.client(service="dynamodbstreams")
    shard = surely(streams.describe_stream, StreamArn=arn)["StreamDescription"]["Shards"][0]
    start = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
    positions = [streams.get_shard_iterator(**start)["ShardIterator"] for _ in range(3)]

    def read_in_turns():
        for position in positions * 20:
            streams.get_records(ShardIterator=position)

    expected = "LimitExceededException: Too many operations for a given subscriber."
    assert refusal(read_in_turns) == expected


def test_a_third_reader_of_a_shard_is_refused(server):
    check_a_third_reader_of_a_shard_is_refused(server)


def test_units_are_enforced(server):
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    server.create("small", BillingMode="PROVISIONED", ProvisionedThroughput=units)

    def flood():
        for key in "abcde":  # Each is more than five minutes' units.
            item = {"pk": {"S": key}, "v": {"S": "v" * 390_000}}
            server.client().put_item(TableName="small", Item=item)

    assert refusal(flood).startswith("ProvisionedThroughputExceededException")


@pytest.mark.long
def test_backups_of_a_new_table_are_not_ready_and_recovery_lags_five_minutes(server):
    client, begun = server.client(), time.monotonic()
    server.create("kept")
    for call, members in (
        (client.create_backup, {"BackupName": "early"}),
        (client.update_continuous_backups, RECOVERY),
    ):
        if time.monotonic() - begun < 3:
            assert refusal(call, TableName="kept", **members) == (
                "ContinuousBackupsUnavailableException: Backups are being enabled for the table: "
                "kept. Please retry later"
            )
    server.advance(5)
    client.update_continuous_backups(TableName="kept", **RECOVERY)
    for key, seconds in (("old", 400), ("new", 200)):
        client.put_item(TableName="kept", Item={"pk": {"S": key}})
        server.advance(seconds)

    def restorable_seconds():
        time.sleep(0.1)  # Ten calls a second are allowed.
        shown = client.describe_continuous_backups(TableName="kept")
        times = shown["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        span = times["LatestRestorableDateTime"] - times["EarliestRestorableDateTime"]
        return span.total_seconds() if span.total_seconds() >= 300 else None

    assert wait_for(restorable_seconds, "the changes in the archive") < 400
    client.restore_table_to_point_in_time(
        SourceTableName="kept", TargetTableName="copy", UseLatestRestorableTime=True
    )
    server.rested("copy")
    assert client.scan(TableName="copy")["Items"] == [{"pk": {"S": "old"}}]


def test_calls_about_backups_have_a_rate(server):
    def flood():
        for _ in range(1_000):
            server.client().list_backups()

    assert refusal(flood) == "ThrottlingException: Rate exceeded"


def test_a_refused_call_does_not_count_and_each_operation_has_its_own_rate():
    class Answering:
        operations = frozenset()
        execute = staticmethod(lambda *_: b"{}")

    front = StrictExecutor(Answering(), {}, clock := ManualClock())

    def taken(operation):
        answers = []
        for _ in range(20):
            with contextlib.suppress(ThrottlingException):
                answers.append(front.execute(operation, {}, CALLER))
        clock.advance(0.5)
        return len(answers)

    assert [taken("ListBackups") for _ in range(3)] == [5, 0, 5]
    assert taken("DescribeBackup") == 10


@pytest.mark.long
def test_two_strict_regions_one_of_them_with_three_zones(tmp_path):
    linked = (*QUICK, "--regions", f"{HOME}=127.0.0.1:{free_port()},{AWAY}=127.0.0.1:{free_port()}")
    with (
        serving(tmp_path / "home", *linked, "--region", HOME, "--zones", "3") as server,
        serving(tmp_path / "away", *linked, "--region", AWAY),
    ):
        check_a_batch_reads_a_megabyte_of_a_partition_key(server)
        check_a_third_reader_of_a_shard_is_refused(server)
        home, away = server.client(), server.client(AWAY)
        assert f":{AWAY}:" in server.create("wide", AWAY)["TableArn"]
        assert refusal(server.client("ap-south-1").list_tables) == (
            "InvalidSignatureException: Credential should be scoped to a valid region. "
        )

        server.create("global")
        group = [{"RegionName": each} for each in (HOME, AWAY)]
        for client in (home, away):
            said = refusal(
                client.create_global_table, GlobalTableName="global", ReplicationGroup=group
            )
            assert "version 2017.11.29 is not supported" in said
        server.update("global", ReplicaUpdates=[{"Create": group[1]}])
        assert home.list_global_tables()["GlobalTables"] == []
        assert refusal(home.describe_global_table, GlobalTableName="global").startswith(
            "GlobalTableNotFoundException"
        )

        units = {"ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}}
        server.create(
            "scaled",
            AttributeDefinitions=attributes(pk="S", a="S"),
            GlobalSecondaryIndexes=[index("by-a", "a", **units)],
            BillingMode="PROVISIONED",
            **units,
        )
        for word, resource in (("Table", "table/scaled"), ("GSI", "table/scaled/index/by-a")):
            assert refusal(server.update, "scaled", ReplicaUpdates=[{"Create": group[1]}]) == (
                f"ValidationException: {word} write capacity should either be Pay-Per-Request or "
                "AutoScaled."
            )
            server.scale_writes(resource)
        server.update("scaled", ReplicaUpdates=[{"Create": group[1]}])

        # The replica follows a switch that its own clock would not allow yet.
        for enabled, status in ((True, "ENABLED"), (False, "DISABLED")):
            setting = {"Enabled": enabled, "AttributeName": "expires"}
            home.update_time_to_live(TableName="global", TimeToLiveSpecification=setting)
            wait_for(
                lambda status=status: (
                    f"'{status}'" in str(away.describe_time_to_live(TableName="global")) or None
                ),
                f"time to live {status} in the replica",
            )
            server.advance(3_600)
