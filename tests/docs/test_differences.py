"""Every row of behaviour in docs/differences.md is so.

Each has a test here or in a test_differences_of_*.py, by the name that the page gives; a test
that fails may be good news, and then the row goes.
"""

from __future__ import annotations

import asyncio
import hashlib
import re
import time
from pathlib import Path
from typing import Any

import pytest

from docs.pages import ROOT, table_rows
from stator_core.errors import (
    TransactionCanceledException,
    UnrecognizedClientException,
)
from stator_core.services import ServiceError
from support import blackbox
from support.access import web_identity
from support.access.access_policies import deny, document
from support.access.session_gateway import Gateway, key_of
from support.access.tagged_requests import needs_allow_of_tags
from support.backups.file_rows import BOATS
from support.backups.transferring import in_a_harbour
from support.blackbox import Connection, Start
from support.bulk_putting import with_boats
from support.engine.two_tables import HOME, add, on_two_tables, put
from support.monitoring.past_minutes import alarm
from support.requests.transaction_bodies import ABSENT, ALL_OLD
from support.service_clients import client_of
from support.triggers import kinesis_destination
from support.triggers.triggering import in_one_process, poisoned
from support.vectors import search, vector, vector_index

PAGE = (ROOT / "docs" / "differences.md").read_text(encoding="utf-8")
# The table that a row stands in says whether `--strict` restores it.
BEHAVIOUR = [row for head in ("by default", "here", "Stator") for row in table_rows(PAGE, head)]


def test_every_row_of_behaviour_names_a_test_of_this_file() -> None:
    named = [row[2].strip("`") for row in BEHAVIOUR]
    source = Path(__file__).read_text(encoding="utf-8")
    below = source.rpartition("behaviour, row by row")[2]
    for path in Path(__file__).parent.glob("test_differences_of_*.py"):
        below += path.read_text(encoding="utf-8")
    written = re.findall(r"^(?:async )?def (test_\w+)", below, re.MULTILINE)

    assert sorted(named) == sorted(written)


@pytest.mark.long
def test_a_table_of_one_write_unit_takes_any_number_of_writes(
    client: Any, create_table: Any
) -> None:
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    table = create_table(BillingMode="PROVISIONED", ProvisionedThroughput=units)

    for number in range(400):  # more than five minutes of unused units
        client.put_item(TableName=table, Item={"pk": {"S": str(number)}})


def test_an_item_past_its_time_to_live_goes_soon(client: Any, create_table: Any) -> None:
    table = create_table()
    client.update_time_to_live(
        TableName=table,
        TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"},
    )
    item = {"pk": {"S": "a"}, "expires": {"N": f"{int(time.time()) - 1}"}}
    client.put_item(TableName=table, Item=item)

    def is_gone() -> bool | None:
        return "Item" not in client.get_item(TableName=table, Key={"pk": {"S": "a"}}) or None

    blackbox.wait_for(is_gone, "the item gone")


def test_time_to_live_is_switched_twice_in_a_row(client: Any, create_table: Any) -> None:
    table = create_table()
    for enabled in (True, False, True):
        client.update_time_to_live(
            TableName=table,
            TimeToLiveSpecification={"Enabled": enabled, "AttributeName": "expires"},
        )


def test_an_import_finds_the_header_and_logs_to_its_bucket() -> None:
    @in_a_harbour
    async def _(harbour):
        harbour.bucket.objects["boats.csv"] = b"Boats\nname;berth\nPip;1\n;2"
        source = {
            "ClientToken": "t",
            "S3BucketSource": {"S3Bucket": "harbour"},
            "InputFormat": "CSV",
        }
        begun = await harbour.described("ImportTable", TableCreationParameters=BOATS, **source)

        assert await harbour.node.status("boats") == "CREATING"
        assert (await harbour.ended(begun))["ImportedItemCount"] == 1
        assert b"Missing the key" in harbour.bucket.objects.popitem()[1]


def test_a_bulk_put_writes_a_file_of_errors_for_each_step() -> None:
    @with_boats
    async def _(bulk):
        await bulk.put(dict.fromkeys(("in/a", "in/b"), b'{"Item": {}}'))

        names = [name.rpartition("/")[2] for name in bulk.outputs()]
        assert names == ["output-00000.json.gz", "output-00001.json.gz", "manifest-files.json"]


def test_an_export_that_names_no_encryption_leaves_it_to_the_bucket() -> None:
    @in_a_harbour
    async def _(harbour):
        table = await harbour.node.create(BOATS)
        await harbour.node.archive_manager.set_recovery(table, 1)
        target = {"S3Bucket": "harbour"}
        begun = await harbour.described("ExportTableToPointInTime", TableArn=table.arn, **target)

        assert (await harbour.ended(begun))["ExportStatus"] == "COMPLETED"
        assert {terms.algorithm for terms in harbour.bucket.uploaded_on.values()} == {""}


def test_a_shard_has_any_number_of_readers(client: Any, streams: Any, create_table: Any) -> None:
    table = create_table(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
    arn = client.describe_table(TableName=table)["Table"]["LatestStreamArn"]
    (shard,) = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    positions = [
        streams.get_shard_iterator(
            StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
        )["ShardIterator"]
        for _ in range(8)
    ]
    client.put_item(TableName=table, Item={"pk": {"S": "a"}})

    for position in positions * 3:
        assert len(streams.get_records(ShardIterator=position)["Records"]) == 1


def test_a_global_index_has_every_answered_write(client: Any, create_table: Any) -> None:
    index = {
        "IndexName": "by.colour",
        "KeySchema": [{"AttributeName": "colour", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    }
    definition = {"AttributeName": "colour", "AttributeType": "S"}
    table = create_table(GlobalSecondaryIndexes=[index], MoreAttributeDefinitions=[definition])

    for number in range(50):
        item = {"pk": {"S": str(number)}, "colour": {"S": "red"}}
        client.put_item(TableName=table, Item=item)
        found = client.query(
            TableName=table,
            IndexName="by.colour",
            KeyConditionExpression="colour = :c",
            ExpressionAttributeValues={":c": {"S": "red"}},
        )
        assert found["Count"] == number + 1


def test_a_search_sees_every_answered_write(client, create_table):
    table = create_table(VectorIndexes=[vector_index(distance="EUCLIDEAN")])

    for number in range(20):
        client.put_item(TableName=table, Item={"pk": {"S": str(number)}, "v": vector(number, 0, 0)})
        found = client.search_vectors(TableName=table, **search(20, 0, 0, top_k=1))
        assert found["SearchResults"][0]["Item"] == {"pk": {"S": str(number)}}


def test_an_older_item_counts_the_digits_of_its_vector(client, create_table):
    table, key = create_table(), {"pk": {"S": "a"}}
    put = {"TableName": table, "Item": key | {"v": vector(*["0." + "1" * 38] * 500)}}
    get = {"TableName": table, "Key": key, "ReturnConsumedCapacity": "TOTAL"}
    units = lambda: client.get_item(**get)["ConsumedCapacity"]["CapacityUnits"]
    client.put_item(**put)
    client.update_table(TableName=table, VectorIndexUpdates=[{"Create": vector_index("near", 500)}])
    blackbox.wait_until_active(client, table)

    assert units() == 1.5
    client.put_item(**put)
    assert units() == 0.5


def test_an_eventually_consistent_read_sees_the_last_write(client: Any, create_table: Any) -> None:
    table = create_table()
    for number in range(50):
        item = {"pk": {"S": "a"}, "n": {"N": str(number)}}
        client.put_item(TableName=table, Item=item)
        read = client.get_item(TableName=table, Key={"pk": {"S": "a"}}, ConsistentRead=False)
        assert read["Item"] == item


@pytest.mark.long
@on_two_tables
async def test_with_three_zones_reasons_carry_sixteen_megabytes_of_items(cluster):
    names = "abcdefg"
    for name in names:
        await cluster.write(put(HOME, name, f={"S": "\1" * 400_000}))  # 2.4 MB as JSON

    with pytest.raises(TransactionCanceledException) as raised:
        await cluster.write(*(add(HOME, name, **ABSENT, **ALL_OLD) for name in names))

    reasons = raised.value.members["CancellationReasons"]
    assert ["Item" in reason for reason in reasons] == [True] * 6 + [False]


def test_a_table_is_active_within_a_second(create_table: Any) -> None:
    begun = time.monotonic()
    create_table()  # waits until it is ACTIVE

    assert time.monotonic() - begun < 5  # of which four are for a busy machine


@pytest.mark.long
def test_recovery_begins_at_once_and_is_seconds_behind(client, create_table):
    table, on = create_table(), {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=on)
    switched = time.time()

    def has_moved():
        shown = client.describe_continuous_backups(TableName=table)["ContinuousBackupsDescription"]
        latest = shown["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"]
        return latest.timestamp() > switched or None

    blackbox.wait_for(has_moved, "a later restorable time")


def test_the_item_count_is_that_of_this_moment(client: Any, create_table: Any) -> None:
    table = create_table()
    client.put_item(TableName=table, Item={"pk": {"S": "abc"}})
    described = client.describe_table(TableName=table)["Table"]

    assert (described["ItemCount"], described["TableSizeBytes"]) == (1, 5)


def test_any_signature_is_taken_where_there_are_no_access_keys(
    url: str, start_stator: Start, tmp_path: Path
) -> None:
    blackbox.boto3_client(url, "anyone", "anything").list_tables()
    keys = tmp_path / "keys"
    keys.write_text("AKIA secret\n")
    strict = blackbox.boto3_client(start_stator("--access-keys", str(keys)).url, "AKIA", "wrong")
    with pytest.raises(strict.exceptions.ClientError, match="signature we calculated"):
        strict.list_tables()


def hiding(key: str) -> str:
    hidden = {"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": key}}
    return document(deny(Principal="*", Condition=hidden))


def test_a_number_has_one_form_in_leading_keys(client: Any, create_table: Any) -> None:
    table = create_table("N", ResourcePolicy=hiding("10"))
    write = {"PutRequest": {"Item": {"pk": {"N": "10.0"}}}}

    with pytest.raises(client.exceptions.ClientError, match="explicit deny"):
        client.batch_write_item(RequestItems={table: [write]})


def test_a_select_with_one_refused_key_is_refused_whole(client: Any, create_table: Any) -> None:
    table = create_table(ResourcePolicy=hiding("b"))

    with pytest.raises(client.exceptions.ClientError, match="explicit deny"):
        client.execute_statement(Statement=f"SELECT * FROM \"{table}\" WHERE pk IN ['a', 'b']")


def web_session(**provider: Any) -> tuple[Gateway, Any]:
    issuer, roles = web_identity.Issuer(), {"r": web_identity.role(web_identity.trusting_token())}
    gateway = Gateway(roles=roles, providers={web_identity.ISSUER: issuer.provider() | provider})
    asked = {"RoleArn": web_identity.role_arn("r"), "RoleSessionName": "web"}
    token = issuer.token(gateway.clock.now())
    return gateway, key_of(
        gateway.ask("AssumeRoleWithWebIdentity", WebIdentityToken=token, **asked)
    )


def test_a_web_session_ends_with_its_roles_trust() -> None:
    gateway, key = web_session()
    providers = {web_identity.ISSUER: {"audiences": [web_identity.AUDIENCE]}}
    gateway.declare(roles={"r": web_identity.role()}, providers=providers)

    with pytest.raises(UnrecognizedClientException):
        gateway.caller(key)


def test_a_providers_keys_are_not_fetched() -> None:
    with pytest.raises(ServiceError, match="has no key"):
        web_session(jwks="")


def test_a_policy_whose_condition_cannot_hold_is_refused(client: Any, create_table: Any) -> None:
    never = {"StringEquals": {"dynamodb:LeadingKeys": "a"}}

    with pytest.raises(client.exceptions.ClientError, match="write ForAllValues:StringEquals"):
        create_table(ResourcePolicy=document(deny(Principal="*", Condition=never)))


def test_tags_of_a_new_target_need_no_allow() -> None:
    assert [needs_allow_of_tags(is_strict=it) for it in (False, True)] == [{False}, {True}]


def test_iam_has_no_instance_profiles(url: str) -> None:
    with pytest.raises(blackbox.ClientError, match="InvalidAction"):
        client_of("iam", url, "query").create_instance_profile(InstanceProfileName="it")


def test_every_region_has_the_same_tables(connection: Connection, create_table: Any) -> None:
    table = create_table()
    elsewhere = blackbox.AUTHORIZATION.replace(blackbox.REGION, "eu-central-1")
    answer = connection.call("DescribeTable", {"TableName": table}, Authorization=elsewhere)

    assert answer.status == 200


@in_one_process
async def test_a_mapping_begins_with_the_items_that_exist(songs: Any) -> None:
    await songs.put(1, 2)
    await asyncio.sleep(0.01)

    await songs.map(StartingPosition="EXISTING_ITEMS")

    await songs.has_taken(2)


@in_one_process
async def test_a_mapping_takes_no_key_for_its_filters(songs: Any) -> None:
    with pytest.raises(ServiceError, match="KMSKeyArn cannot be used"):
        await songs.map(KMSKeyArn="arn:aws:kms:us-east-1:111122223333:key/k")


@in_one_process
async def test_what_a_mapping_gives_up_is_a_dead_letter(songs: Any) -> None:
    queue = {"OnFailure": {"Destination": "arn:aws:sqs:us-east-1:111122223333:failures"}}
    songs.function.handler = poisoned(1)
    made = await songs.map(MaximumRetryAttempts=0, DestinationConfig=queue)

    await songs.put(1)

    await songs.until(lambda: songs.status.counts["DeadLetters"] == 1)
    assert made["DestinationConfig"] == queue


def test_only_the_latest_stream_has_tags(client: Any, create_table: Any) -> None:
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    table = create_table(StreamSpecification=stream)
    first = client.describe_table(TableName=table)["Table"]["LatestStreamArn"]
    for wanted in ({"StreamEnabled": False}, stream):
        assert client.list_tags_of_resource(ResourceArn=first)["Tags"] == []
        client.update_table(TableName=table, StreamSpecification=wanted)
        blackbox.wait_until_active(client, table)

    with pytest.raises(client.exceptions.ResourceNotFoundException):
        client.list_tags_of_resource(ResourceArn=first)


def test_an_alarms_action_is_stored_and_its_state_logged(start_stator: Start) -> None:
    server, topic = start_stator(), "arn:aws:sns:us-east-1:111122223333:none"
    cloudwatch = client_of("cloudwatch", server.url)
    cloudwatch.put_metric_alarm(**alarm("Drill", AlarmActions=[topic]))
    cloudwatch.set_alarm_state(AlarmName="Drill", StateValue="ALARM", StateReason="a drill")
    server.kill()

    [found] = client_of("cloudwatch", start_stator().url).describe_alarms()["MetricAlarms"]

    assert (found["AlarmActions"], found["StateValue"]) == ([topic], "ALARM")
    assert "alarm 'Drill' goes from INSUFFICIENT_DATA to ALARM" in server.written
    assert "a drill" not in server.written


def test_a_kinesis_stream_may_be_of_another_account_and_region() -> None:
    async def story(table):
        table.ask("Enable", "arn:aws:kinesis:eu-west-3:000000000000:stream/changes")
        await table.is_("ACTIVE")

    kinesis_destination.story_of(story)()


def test_a_table_that_asks_for_no_encryption_is_plain(start_stator: Start, tmp_path: Path) -> None:
    server = start_stator()
    client = blackbox.boto3_client(server.url)
    created = client.create_table(
        TableName="secret",
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )
    blackbox.wait_until_active(client, "secret")
    client.put_item(TableName="secret", Item={"pk": {"S": "a word that is easy to find"}})
    server.kill()

    assert "SSEDescription" not in created["TableDescription"]
    files = (path for path in (tmp_path / "data").rglob("*") if path.is_file())
    assert any(b"easy to find" in path.read_bytes() for path in files)


def test_of_a_large_body_the_signature_is_verified_first(connection: Connection) -> None:
    for size, error in ((1_000, "SerializationException"), (300_000, "MissingAuthentication")):
        answer = connection.call("PutItem", b"{" * size, Authorization="")
        assert str(answer.error).startswith(error)


def test_a_very_deep_value_is_no_json(connection: Connection) -> None:
    value = b'{"L":[' * 600 + b"]}" * 600
    body = b'{"TableName":"things","Item":{"pk":{"S":"a"},"l":%b}}' % value

    assert connection.call("PutItem", body).error == "SerializationException"


def test_a_body_of_too_many_values_is_refused(connection: Connection) -> None:
    values = b",".join([b'{"S":""}'] * 213_000)
    body = b'{"TableName":"things","Item":{"pk":{"S":"a"},"l":{"L":[' + values + b"]}}}"

    assert connection.call("PutItem", body).error == "RequestEntityTooLargeException"


COLOUR = {"AttributeName": "colour", "AttributeType": "S"}
BY_COLOUR = {
    "IndexName": "by.colour",
    "KeySchema": [{"AttributeName": "colour", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "KEYS_ONLY"},
}
LETTERS = list("abcdefghijkl")


@pytest.fixture
def letters(client: Any, create_table: Any) -> str:
    """A table of twelve tiny items that differ in their keys alone."""
    table = create_table(GlobalSecondaryIndexes=[BY_COLOUR], MoreAttributeDefinitions=[COLOUR])
    same = {"colour": {"S": "red"}, "numbers": {"NS": ["3", "1", "2"]}}
    puts = [{"PutRequest": {"Item": {"pk": {"S": each}, **same}}} for each in reversed(LETTERS)]
    client.batch_write_item(RequestItems={table: puts})
    return str(table)


def keys_of(page: Any) -> list[str]:
    return [item["pk"]["S"] for item in page["Items"]]


def test_a_scan_and_its_segments_go_by_a_hash_of_our_own(client: Any, letters: str) -> None:
    theirs = {each: hashlib.md5(f"Outliers{each}".encode()).digest() for each in LETTERS}
    first, second = (
        keys_of(client.scan(TableName=letters, Segment=each, TotalSegments=2)) for each in (0, 1)
    )

    assert keys_of(client.scan(TableName=letters)) == first + second
    assert first + second != sorted(LETTERS, key=theirs.__getitem__)
    assert set(first) != {each for each in LETTERS if theirs[each][0] < 128}


def test_ties_on_an_index_come_in_the_order_of_the_tables_keys(client: Any, letters: str) -> None:
    assert keys_of(client.scan(TableName=letters, IndexName="by.colour")) == LETTERS


def test_a_scan_gives_a_number_set_sorted(client: Any, letters: str) -> None:
    assert client.scan(TableName=letters)["Items"][0]["numbers"] == {"NS": ["1", "2", "3"]}
    rows = client.execute_statement(Statement=f'SELECT numbers FROM "{letters}"')["Items"]
    assert rows[0] == {"numbers": {"NS": ["1", "2", "3"]}}
    get = {"Get": {"TableName": letters, "Key": {"pk": {"S": LETTERS[0]}}}}
    (response,) = client.transact_get_items(TransactItems=[get])["Responses"]
    assert response["Item"]["numbers"] == {"NS": ["1", "2", "3"]}


def test_a_scan_of_a_tiny_table_costs_one_unit(client: Any, letters: str) -> None:
    page = client.scan(TableName=letters, ConsistentRead=True, ReturnConsumedCapacity="TOTAL")

    assert page["ConsumedCapacity"]["CapacityUnits"] == 1


def test_any_warm_throughput_is_active_at_once(client: Any, create_table: Any) -> None:
    table = create_table(WarmThroughput={"ReadUnitsPerSecond": 10**6, "WriteUnitsPerSecond": 10**6})

    assert client.describe_table(TableName=table)["Table"]["WarmThroughput"]["Status"] == "ACTIVE"


def test_class_encryption_and_billing_change_again_and_again(
    client: Any, create_table: Any
) -> None:
    table = create_table()
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    classes = [{"TableClass": each} for each in ("STANDARD_INFREQUENT_ACCESS", "STANDARD")]
    encryption = [{"SSESpecification": {"Enabled": each}} for each in (True, False)]
    billing = [
        {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units},
        {"BillingMode": "PAY_PER_REQUEST"},
    ]
    protection = [{"DeletionProtectionEnabled": each} for each in (True, False)]

    def is_done() -> bool | None:
        return "UPDATING" not in str(client.describe_table(TableName=table)) or None

    for change in (*classes * 2, *encryption * 3, *billing * 5, *protection):
        client.update_table(TableName=table, **change)
        blackbox.wait_for(is_done, "the change done")


def test_a_table_gets_more_units_than_the_quotas(create_table: Any) -> None:
    units = {"ReadCapacityUnits": 80_001, "WriteCapacityUnits": 1}

    create_table(BillingMode="PROVISIONED", ProvisionedThroughput=units)


@pytest.mark.long
def test_more_than_250_tables_with_indexes_are_made_at_a_time(start_stator: Start) -> None:
    client = blackbox.boto3_client(start_stator("--table-delay-seconds", "600").url)
    for number in range(251):
        client.create_table(
            TableName=f"table{number}",
            AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}, COLOUR],
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            GlobalSecondaryIndexes=[BY_COLOUR],
            BillingMode="PAY_PER_REQUEST",
        )

    assert client.describe_table(TableName="table0")["Table"]["TableStatus"] == "CREATING"


def test_a_batch_reads_more_than_a_megabyte_of_one_partition_key(
    client: Any, create_table: Any
) -> None:
    table = create_table(range_key="S")
    keys = [{"pk": {"S": "a"}, "sk": {"S": each}} for each in "abcd"]
    for key in keys:
        client.put_item(TableName=table, Item=key | {"v": {"S": "v" * 390_000}})

    assert len(client.batch_get_item(RequestItems={table: {"Keys": keys}})["Responses"][table]) == 4


def test_a_delete_of_nothing_is_no_reason_for_a_cancellation(connection, letters):
    deletes = [f"DELETE FROM \"{letters}\" WHERE pk = '{pk}' AND n = 1" for pk in ("absent", "a")]
    body = {"TransactStatements": [{"Statement": each} for each in deletes]}

    assert "[None, ConditionalCheckFailed]" in connection.call("ExecuteTransaction", body).message


def test_a_select_of_many_keys_keeps_their_order(client, letters):
    text = f'SELECT * FROM "{letters}" WHERE pk IN {LETTERS[::-1]}'
    first = client.execute_statement(Statement=text)
    second = client.execute_statement(Statement=text, NextToken=first["NextToken"])

    assert keys_of(first) + keys_of(second) == LETTERS


def test_an_insight_rule_is_over_keys_and_not_over_logs(url: str) -> None:
    cloudwatch = client_of("cloudwatch", url)
    definition = '{"Schema": {"Name": "CloudWatchLogRule", "Version": 1}}'

    with pytest.raises(cloudwatch.exceptions.InvalidParameterValueException, match="no logs"):
        cloudwatch.put_insight_rule(RuleName="logs", RuleDefinition=definition)


def test_a_few_refusals_differ_in_order_or_detail(connection: Connection) -> None:
    query = {"TableName": "things", "KeyConditionExpression": "pk <> sk", "FilterExpression": ""}
    batch = {"RequestItems": {"!": [{"PutRequest": {"Item": {"pk": {"S": "x" * 70_000}}}}]}}

    assert "Invalid operator used" in str(connection.call("Query", query).message)
    assert "x...' at 'requestItems'" in str(connection.call("BatchWriteItem", batch).message)
