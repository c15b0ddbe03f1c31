"""TransactWriteItems and TransactGetItems through boto3, in one process and over three zones.

Two tables are two partitions, so over three zones a transaction of both takes two phases.
AWS: Developer Guide, "Amazon DynamoDB Transactions: How it works".
"""

from __future__ import annotations

import json
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from conformance import transaction_faults as faults
from support import blackbox
from support.api.item_table import PARAMETER, invalid, refusal_of
from support.api.stream_reader import StreamReader
from support.requests.transaction_bodies import (
    ABSENT,
    ALL_OLD,
    INDEXES,
    PRESENT,
    body,
    check,
    delete,
    get,
    item,
    put,
    update,
    values,
)

FINE = {"Code": "None"}
FAILED = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
MISMATCH = (
    "IdempotentParameterMismatchException: Specified idempotent token was used with different "
    "request parameters within the idempotency window"
)
IN_PROGRESS = (
    "TransactionInProgressException: Transaction from previous request is still in progress"
)


@pytest.fixture(scope="module")
def client(url_of_clock):
    with closing(blackbox.boto3_client(url_of_clock)) as made:
        yield made


@pytest.fixture(scope="module")
def connection(url_of_clock):
    with closing(blackbox.Connection(url_of_clock)) as made:
        yield made


@pytest.fixture(scope="module")
def indexed(make_table):
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    return make_table("S", "S", {"a": "S", "b": "N"}, StreamSpecification=stream, **INDEXES)


class Calls:
    """One of the two operations, with this module's tables for `Music` and `Indexed`."""

    def __init__(self, method, table, indexed):
        self.method, self.names = method, {"Music": table.name, "Indexed": indexed.name}

    def named(self, request):
        text = json.dumps(request)
        for word, name in self.names.items():
            text = text.replace(f'"{word}"', f'"{name}"')
        return json.loads(text)

    def send(self, request):
        answer = self.method(**self.named(request))
        del answer["ResponseMetadata"]
        return answer

    def __call__(self, *actions, **members):
        return self.send(body(*actions, **members))

    def refusal(self, request):
        """The error's name and text; None if there is none."""
        try:
            self.send(request)
        except ClientError as refused:
            return "{Code}: {Message}".format(**refused.response["Error"])
        return None

    def reasons(self, *actions, **members):
        with pytest.raises(ClientError, match="TransactionCanceledException") as cancelled:
            self(*actions, **members)
        return cancelled.value.response["CancellationReasons"]


@pytest.fixture(scope="module")
def write(client, table, indexed):
    return Calls(client.transact_write_items, table, indexed)


@pytest.fixture(scope="module")
def read(client, table, indexed):
    return Calls(client.transact_get_items, table, indexed)


@pytest.fixture
def key(table):
    return table.new_key()


@pytest.fixture
def pair(indexed):
    return indexed.new_key(sk={"S": "1"})


@pytest.fixture
def token():
    return {"ClientRequestToken": str(uuid.uuid4())}


def fault(message):
    return {"Code": "ValidationError", "Message": message}


def count(key, table="Music", **members):
    return update(key, "ADD n :one", table, **values(one=1), **members)


def units(number, kind="Write"):
    return {"CapacityUnits": number, f"{kind}CapacityUnits": number}


def by_table(answer):
    return {each.pop("TableName"): each for each in answer["ConsumedCapacity"]}


# ------------------------------------------------------------------------------------ what is done


def test_all_four_kinds_are_done_over_two_tables(write, table, indexed, key, pair):
    old, checked = table.stored(), table.stored(**item(n=1))
    absent, never_there = table.new_key(), table.new_key()

    answer = write(
        put(key | {"n": {"N": "0044.00"}}, **ABSENT),
        count(pair, "Indexed"),
        delete(old, **PRESENT),
        delete(never_there),
        check(checked, **PRESENT),
        check(absent, **ABSENT),
    )

    assert answer == {}
    assert indexed.attributes(pair) == item(n=1)
    found = [table.attributes(each) for each in (key, checked, old, never_there, absent)]
    assert found == [item(n=44), item(n=1), None, None, None]


def test_a_hundred_items_are_written_and_read_in_request_order(write, read, table):
    keys = [table.new_key() for _ in range(100)]

    write(*map(put, keys))

    assert read(*map(get, keys)) == {"Responses": [{"Item": each} for each in keys]}


def test_what_is_absent_or_projected_away_is_an_empty_response(read, table, indexed, key, pair):
    indexed.put(pair | item(n=1))

    answer = read(
        get(key),
        get(pair, "Indexed", ProjectionExpression="#n", ExpressionAttributeNames={"#n": "n"}),
        get(table.stored(), ProjectionExpression="n"),
    )

    assert answer == {"Responses": [{}, {"Item": item(n=1)}, {}]}


def test_placeholders_without_an_expression_are_taken(write, read, key, pair):
    names = {"ExpressionAttributeNames": {"#n": "n"}}

    write(put(key, **names), delete(pair, "Indexed", **values(v=1)))

    assert read(get(key, **names)) == {"Responses": [{"Item": key}]}


def test_a_table_is_the_same_by_its_arn(write, read, table, key):
    arn = table.call("DescribeTable")["Table"]["TableArn"]

    write(put(key, arn))

    assert read(get(key, arn)) == {"Responses": [{"Item": key}]}
    assert write.refusal(body(put(key), delete(key, arn))) == faults.TWICE


def test_four_megabytes_are_written_and_read_but_no_more(write, read, table, indexed, pair):
    filling = item(f=faults.FILLING)
    places = [(pair, "Indexed"), *((table.new_key(), "Music") for _ in range(9))]
    gets = [get(*place) for place in places]

    write(*(put(key | filling, name) for key, name in places))

    assert read(*gets)["Responses"] == [{"Item": key | filling} for key, _ in places]
    refusal = read.refusal(body(*gets, get(table.stored(**filling))))
    assert refusal == invalid("Payload in response is too large.")


# --------------------------------------------------------------------------- refused and cancelled


@pytest.mark.parametrize("case", faults.REFUSED_WRITES)
def test_a_write_is_refused_whole(case, write, table, connection):
    request, refusal = faults.REFUSED_WRITES[case]

    assert refusal_of(connection.call("TransactWriteItems", write.named(request))) == refusal
    assert table.get(faults.KEY) is None


@pytest.mark.parametrize("case", faults.REFUSED_GETS)
def test_a_read_is_refused_whole(case, read, connection):
    request, refusal = faults.REFUSED_GETS[case]

    assert refusal_of(connection.call("TransactGetItems", read.named(request))) == refusal


@pytest.mark.parametrize("case", faults.WRONG_KEYS)
def test_a_wrong_key_cancels_before_any_condition_is_checked(case, write, key):
    action, message = faults.WRONG_KEYS[case]

    assert write.reasons(check(key, **PRESENT), action) == [FINE, fault(message)]


def test_an_index_key_of_another_type_cancels(write, key, pair):
    message = PARAMETER + "Type mismatch for Index Key b Expected: N Actual: S IndexName: global"

    for action in (
        put(pair | item(b="x"), "Indexed"),
        update(pair, "SET b = :v", "Indexed", **values(v="x")),
    ):
        assert write.reasons(put(key), action) == [FINE, fault(message)]


def test_a_wrong_or_empty_key_cancels_a_read(read, key):
    assert read.reasons(get(key), get({})) == [FINE, fault(faults.NO_MATCH)]
    assert read.reasons(get(item(pk="")))[0]["Code"] == "ValidationError"


@pytest.mark.parametrize("text", faults.IMPOSSIBLE_UPDATES)
def test_an_impossible_update_is_told_beside_false_conditions(text, write, indexed, key, pair):
    members, message = faults.IMPOSSIBLE_UPDATES[text]
    indexed.put(pair | faults.STORED)

    reasons = write.reasons(update(pair, text, "Indexed", **members), put(key, **PRESENT))

    assert reasons == [fault(message), FAILED]
    assert write.reasons(update(pair, text, "Indexed", **members, **ABSENT)) == [FAILED]


def test_every_kind_shows_the_item_that_failed_its_condition(write, table, indexed, key, pair):
    keys = [table.stored(**item(n=7)) for _ in range(4)]
    kinds = zip((put, count, delete, check), keys, strict=True)

    reasons = write.reasons(
        put(pair, "Indexed", **ALL_OLD),
        check(key, **PRESENT, **ALL_OLD),
        *(kind(each, **ABSENT, **ALL_OLD) for kind, each in kinds),
    )

    assert reasons == [FINE, FAILED, *(FAILED | {"Item": each | item(n=7)} for each in keys)]
    assert indexed.get(pair) is None


def test_a_cancellation_on_the_wire(connection, table, indexed, key, pair):
    actions = check(pair, indexed.name, **PRESENT), put(key, table.name)

    answer = connection.call("TransactWriteItems", body(*actions, ReturnConsumedCapacity="TOTAL"))

    assert answer.status == 400
    assert answer.body == {
        "__type": "com.amazonaws.dynamodb.v20120810#TransactionCanceledException",
        "CancellationReasons": [FAILED, FINE],
        "Message": "Transaction cancelled, please refer cancellation reasons for specific reasons "
        "[ConditionalCheckFailed, None]",
    }
    assert table.get(key) is None


def test_one_client_never_meets_its_own_earlier_transaction(write, read, table, indexed, key, pair):
    for _ in range(5):
        write(count(key), count(pair, "Indexed"))
        assert write.reasons(count(key, **ABSENT), count(pair, "Indexed")) == [FAILED, FINE]
        indexed.update(pair, "ADD n :one", **values(one=1))
        write(count(key), count(pair, "Indexed"))
        answer = read(get(key), get(pair, "Indexed"))

    assert answer["Responses"] == [{"Item": key | item(n=10)}, {"Item": pair | item(n=15)}]


# ------------------------------------------------------------------------------------------ tokens


def test_a_token_is_known_for_ten_minutes(write, table, indexed, key, pair, token, clock):
    for seconds, counted in ((0, 1), (540, 1), (70, 2), (0, 2)):
        clock(seconds)

        assert write(count(key), count(pair, "Indexed"), **token) == {}
        assert table.attributes(key) == indexed.attributes(pair) == item(n=counted)


def test_without_a_token_a_repeat_counts(connection, table, key):
    for _ in range(2):
        connection.call("TransactWriteItems", body(count(key, table.name)))

    assert table.attributes(key) == item(n=2)


def test_another_request_under_a_token_is_refused(write, table, key, token):
    write(count(key), **token)

    for other in (
        body(delete(key)),
        body(count(key, **PRESENT)),
        body(count(key, **ALL_OLD)),
        body(count(key), ReturnConsumedCapacity="TOTAL"),
        body(count(key), ReturnItemCollectionMetrics="SIZE"),
    ):
        assert write.refusal(other | token) == MISMATCH
    assert write(count(key), ReturnConsumedCapacity="NONE", **token) == {}
    assert table.attributes(key) == item(n=1)


def test_a_cancelled_call_leaves_its_token_free(write, table, indexed, key, pair, token):
    actions = count(key), delete(pair, "Indexed", **PRESENT)
    assert write.reasons(*actions, **token) == [FINE, FAILED]
    indexed.put(pair)

    assert write(*actions, **token) == write(*actions, **token) == {}
    assert table.attributes(key) == item(n=1)


def test_of_many_first_uses_of_a_token_one_writes(write, table, indexed, key, pair, token):
    request = body(count(key), count(pair, "Indexed"), **token)

    with ThreadPoolExecutor(8) as clients:
        heard = set(clients.map(write.refusal, [request] * 8))

    assert heard - {IN_PROGRESS} == {None}
    assert table.attributes(key) == indexed.attributes(pair) == item(n=1)


# ------------------------------------------------------------------------------------------- units


def test_writes_cost_double_and_their_replay_costs_reads(write, table, indexed, key, pair, token):
    request = body(
        put(key | item(f="x" * 1500)),
        delete(table.stored(**item(f="x" * 4500))),
        check(table.stored(**item(f="x" * 2500)), **PRESENT),
        put(pair | item(a="x", b=1), "Indexed", **ABSENT),
        ReturnConsumedCapacity="INDEXES",
        ReturnItemCollectionMetrics="SIZE",
        **token,
    )

    first, replay = write.send(request), write.send(request)

    assert by_table(first) == {
        table.name: {**units(4 + 10 + 6), "Table": units(20)},
        indexed.name: {
            **units(4),
            "Table": units(2),
            "LocalSecondaryIndexes": {"local": units(1)},
            "GlobalSecondaryIndexes": {"global": units(1)},
        },
    }
    assert first["ItemCollectionMetrics"] == {
        indexed.name: [{"ItemCollectionKey": {"pk": pair["pk"]}, "SizeEstimateRangeGB": [0, 1]}]
    }
    assert by_table(replay) == {
        table.name: {**units(2 + 4 + 2, "Read"), "Table": units(8, "Read")},
        indexed.name: {**units(2, "Read"), "Table": units(2, "Read")},
    }
    assert "ItemCollectionMetrics" not in replay


def test_reads_cost_double_whatever_is_projected(read, table, indexed, key, pair):
    large = get(table.stored(**item(f="x" * 4500)), ProjectionExpression="pk")

    answer = read(large, get(pair, "Indexed"), get(key), ReturnConsumedCapacity="TOTAL")

    assert by_table(answer) == {table.name: units(6, "Read"), indexed.name: units(2, "Read")}


# ------------------------------------------------------------------------------------ what follows


def test_indexes_and_the_stream_see_what_was_committed(write, indexed, key, token, url_of_clock):
    one, two, three = (item(pk="followed", sk=each) for each in "123")
    entry = item(a="x", b=77)
    write(put(key), put(one | entry, "Indexed"), put(two | entry, "Indexed"))
    write.reasons(check(key, **ABSENT), put(three | entry, "Indexed"))
    write(put(key), check(one, "Indexed", **PRESENT), delete(three, "Indexed"))
    for _ in range(2):
        write(put(key), count(one, "Indexed"), delete(two, "Indexed"), **token)
    last = one | entry | item(n=1)

    def entries(index, name):
        condition = {"KeyConditionExpression": f"{name} = :v", **values(v=last[name])}
        return indexed.call("Query", IndexName=index, **condition)["Items"]

    blackbox.wait_for(lambda: entries("global", "b") == [last] or None, "the global index")
    blackbox.wait_for(lambda: entries("local", "pk") == [last] or None, "the local index")
    with closing(blackbox.boto3_streams(url_of_clock)) as streams:
        arn = indexed.call("DescribeTable")["Table"]["LatestStreamArn"]
        records = StreamReader(streams, arn).read_all()

    def story(of):
        own = (each for each in records if each["dynamodb"]["Keys"] == of)
        return [(each["eventName"], each["dynamodb"].get("NewImage")) for each in own]

    assert story(one) == [("INSERT", one | entry), ("MODIFY", last)]
    assert story(two) == [("INSERT", two | entry), ("REMOVE", None)]
    assert story(three) == []


def test_time_to_live_goes_by_what_a_transaction_wrote(write, make_table, key, clock):
    ending = make_table()
    setting = {"Enabled": True, "AttributeName": "ends"}
    ending.call("UpdateTimeToLive", TimeToLiveSpecification=setting)
    soon = int(clock(0)) + 100
    goes, rescued = ending.new_key(), ending.stored(**item(ends=soon - 1))

    write(
        put(key),
        put(goes | item(ends=soon), ending.name),
        update(rescued, "REMOVE ends", ending.name),
    )
    clock(200)

    blackbox.wait_for(lambda: ending.get(goes) is None or None, "the item's end")
    assert ending.get(rescued) == rescued
