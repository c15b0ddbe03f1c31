"""Both APIs give the same answers: DynamoDB's JSON over HTTP, and its typed twin over gRPC.

The same requests go through boto3 and through unary calls; answers and errors are
equal. Legacy parameters are not in the gRPC contract. Ours only: no other server
has it, so these tests start a server of their own.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import grpc
import pytest

from stator_node.api.grpc.contract import OPERATIONS
from support import blackbox
from support.api import unary_json
from support.api.endpoints import Endpoints, Members
from support.table_bodies import attributes, create_body
from support.vectors import keys_of, search, vector, vector_index

NAME = "endpoints"


@pytest.fixture(scope="module")
def endpoints(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Endpoints]:
    server = blackbox.Stator(tmp_path_factory.mktemp("endpoints")).start()
    opened = Endpoints(server)
    opened.http(
        "create_table",
        TableName=NAME,
        KeySchema=[
            {"AttributeName": "pk", "KeyType": "HASH"},
            {"AttributeName": "sk", "KeyType": "RANGE"},
        ],
        AttributeDefinitions=[
            {"AttributeName": name, "AttributeType": kind}
            for name, kind in (("pk", "S"), ("sk", "N"), ("kind", "S"))
        ],
        BillingMode="PAY_PER_REQUEST",
        LocalSecondaryIndexes=[
            {
                "IndexName": "local",
                "KeySchema": [
                    {"AttributeName": "pk", "KeyType": "HASH"},
                    {"AttributeName": "kind", "KeyType": "RANGE"},
                ],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "global",
                "KeySchema": [{"AttributeName": "kind", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["s"]},
            }
        ],
    )
    blackbox.wait_until_active(opened.client, NAME)
    for number in range(5):
        opened.http("put_item", TableName=NAME, Item=item(number))
    yield opened
    opened.close()
    server.stop()


def item(number: int) -> Members:
    return {
        "pk": {"S": "p"},
        "sk": {"N": str(number)},
        "kind": {"S": "odd" if number % 2 else "even"},
        "s": {"S": "é" * number},
        "n": {"N": "1E-5"},
        "b": {"B": bytes(range(number))},
        "t": {"BOOL": number > 2},
        "nothing": {"NULL": True},
        "ss": {"SS": ["b", "a"]},
        "ns": {"NS": ["2", "10"]},
        "bs": {"BS": [b"\xff", b"\x00"]},
        "l": {"L": [{"S": "a"}, {"L": []}, {"M": {}}]},
        "m": {"M": {"deep": {"M": {"deeper": {"N": "-0.5"}, "empty": {"S": ""}}}}},
    }


KEY = {"pk": {"S": "p"}, "sk": {"N": "1"}}
MISSING = {"pk": {"S": "p"}, "sk": {"N": "99"}}
BY_PK: Members = {
    "KeyConditionExpression": "pk = :p",
    "ExpressionAttributeValues": {":p": {"S": "p"}},
}


@pytest.mark.parametrize(
    "method, members",
    [
        pytest.param("get_item", {"Key": KEY}, id="an item of every type"),
        pytest.param("get_item", {"Key": MISSING}, id="no item"),
        pytest.param(
            "get_item",
            {
                "Key": KEY,
                "ProjectionExpression": "#m.deep, l[1], s",
                "ExpressionAttributeNames": {"#m": "m"},
                "ConsistentRead": True,
                "ReturnConsumedCapacity": "INDEXES",
            },
            id="a projection and its capacity",
        ),
        pytest.param(
            "get_item", {"Key": KEY, "ProjectionExpression": "absent"}, id="an empty item"
        ),
        pytest.param("query", BY_PK, id="a query"),
        pytest.param(
            "query", BY_PK | {"Limit": 2, "ScanIndexForward": False}, id="a page, backwards"
        ),
        pytest.param("query", BY_PK | {"ExclusiveStartKey": KEY}, id="the rest of a page"),
        pytest.param("query", BY_PK | {"Select": "COUNT"}, id="a count"),
        pytest.param(
            "query",
            BY_PK
            | {
                "FilterExpression": "t = :t",
                "ExpressionAttributeValues": {":p": {"S": "p"}, ":t": {"BOOL": True}},
                "ReturnConsumedCapacity": "TOTAL",
            },
            id="a filter",
        ),
        pytest.param(
            "query",
            BY_PK | {"IndexName": "local", "ReturnConsumedCapacity": "INDEXES"},
            id="a local index",
        ),
        pytest.param(
            "query",
            {
                "IndexName": "global",
                "KeyConditionExpression": "kind = :k",
                "ExpressionAttributeValues": {":k": {"S": "odd"}},
                "ReturnConsumedCapacity": "INDEXES",
                "Limit": 1,
            },
            id="a global index",
        ),
        pytest.param("scan", {}, id="a scan"),
        pytest.param("scan", {"Segment": 1, "TotalSegments": 2}, id="a segment"),
        pytest.param("scan", {"IndexName": "global", "Limit": 3}, id="a scan of an index"),
        pytest.param("describe_table", {}, id="a table"),
        pytest.param("describe_time_to_live", {}, id="time to live"),
    ],
)
def test_reads_are_answered_alike(endpoints, method, members):
    through_http = endpoints.http(method, TableName=NAME, **members)

    assert "error" not in through_http
    assert endpoints.grpc(method, TableName=NAME, **members) == through_http


@pytest.mark.parametrize("method", ["describe_limits", "list_tables"])
def test_account_wide_reads_are_answered_alike(endpoints, method):
    assert endpoints.grpc(method) == endpoints.http(method)


def test_each_server_tells_its_own_address(endpoints):
    for answer, address in (
        (endpoints.http("describe_endpoints"), endpoints.http_address),
        (endpoints.grpc("describe_endpoints"), endpoints.grpc_address),
    ):
        assert answer == {"Endpoints": [{"Address": address, "CachePeriodInMinutes": 1_440}]}


def test_batches_are_answered_alike(endpoints):
    wanted = {NAME: {"Keys": [KEY, MISSING], "ProjectionExpression": "s, sk"}}
    members = {"RequestItems": wanted, "ReturnConsumedCapacity": "TOTAL"}

    assert endpoints.grpc("batch_get_item", **members) == endpoints.http(
        "batch_get_item", **members
    )


def written(endpoints: Endpoints, ask: Callable[..., Members]) -> list[Members]:
    """The answers to a series of writes that ends as it began."""
    key = {"pk": {"S": "written"}, "sk": {"N": "1"}}
    old = {"ReturnValues": "ALL_OLD", "ReturnConsumedCapacity": "INDEXES"}
    metrics = {"ReturnItemCollectionMetrics": "SIZE"}
    value = {":v": {"NS": ["1", "2"]}}
    batch = [{"PutRequest": {"Item": key}}, {"DeleteRequest": {"Key": MISSING}}]
    return [
        ask("put_item", TableName=NAME, Item=key | {"a": {"L": [{"B": b"\x01"}]}}, **metrics),
        ask("put_item", TableName=NAME, Item=key | {"kind": {"S": "k"}}, **old),
        ask(
            "update_item",
            TableName=NAME,
            Key=key,
            UpdateExpression="SET a = :v REMOVE kind",
            ConditionExpression="attribute_exists(kind)",
            ExpressionAttributeValues=value,
            ReturnValues="UPDATED_NEW",
            ReturnConsumedCapacity="INDEXES",
        ),
        ask(
            "update_item",
            TableName=NAME,
            Key=key,
            UpdateExpression="ADD a :v",
            ExpressionAttributeValues={":v": {"NS": ["3"]}},
            ReturnValues="ALL_NEW",
        ),
        ask(
            "put_item",
            TableName=NAME,
            Item=key,
            ConditionExpression="attribute_not_exists(pk)",
            ReturnValuesOnConditionCheckFailure="ALL_OLD",
        ),
        ask("delete_item", TableName=NAME, Key=key, **old),
        ask(
            "batch_write_item",
            RequestItems={NAME: batch},
            ReturnConsumedCapacity="INDEXES",
            **metrics,
        ),
        ask("delete_item", TableName=NAME, Key=key),
    ]


def test_writes_are_answered_alike(endpoints):
    through_http = written(endpoints, endpoints.http)

    assert written(endpoints, endpoints.grpc) == through_http
    failed = through_http[4]
    assert failed["error"] == "ConditionalCheckFailedException"
    assert failed["Item"]["a"] == {"NS": ["1", "2", "3"]}


@pytest.mark.parametrize(
    "method, members",
    [
        pytest.param("get_item", {"TableName": "none", "Key": KEY}, id="no table"),
        pytest.param("get_item", {"Key": {}}, id="no key"),
        pytest.param("get_item", {"Key": KEY | {"a": {"S": "a"}}}, id="another key"),
        pytest.param("get_item", {"TableName": "ab", "Key": KEY}, id="short name"),
        pytest.param("put_item", {"Item": {"pk": {"S": "p"}}}, id="half a key"),
        pytest.param("put_item", {"Item": KEY | {"a": {"N": "x"}}}, id="no number"),
        pytest.param("put_item", {"Item": KEY | {"a": {"SS": []}}}, id="an empty set"),
        pytest.param("put_item", {"Item": KEY | {"a": {"NULL": False}}}, id="NULL that is false"),
        pytest.param("put_item", {"Item": KEY | {"kind": {"N": "1"}}}, id="an index key's type"),
        pytest.param("put_item", {"Item": KEY | {"s": {"S": "x" * 409_600}}}, id="too large"),
        pytest.param(
            "update_item",
            {
                "Key": KEY,
                "UpdateExpression": "SET pk = :v",
                "ExpressionAttributeValues": {":v": {"S": "a"}},
            },
            id="a key that changes",
        ),
        pytest.param("update_item", {"Key": KEY, "UpdateExpression": "SET"}, id="syntax"),
        pytest.param("query", {}, id="a query for nothing"),
        pytest.param("query", BY_PK | {"ExclusiveStartKey": {"pk": {"S": "p"}}}, id="start key"),
        pytest.param("query", BY_PK | {"IndexName": "none"}, id="no index"),
        pytest.param("scan", {"Segment": 3, "TotalSegments": 2}, id="segments"),
        pytest.param("update_table", {}, id="no change"),
        pytest.param(
            "create_table",
            {
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
                "BillingMode": "PAY_PER_REQUEST",
            },
            id="a table that exists",
        ),
        pytest.param("delete_table", {"TableName": "none"}, id="nothing to delete"),
        pytest.param(
            "update_time_to_live",
            {"TimeToLiveSpecification": {"Enabled": False, "AttributeName": "a"}},
            id="disabled already",
        ),
    ],
)
def test_mistakes_are_refused_alike(endpoints, method, members):
    members = {"TableName": NAME} | members
    through_http = endpoints.http(method, **members)

    assert "error" in through_http
    assert endpoints.grpc(method, **members) == through_http


@pytest.mark.parametrize(
    "method, members",
    [
        ("batch_get_item", {"RequestItems": {NAME: {"Keys": [KEY, KEY]}}}),
        ("batch_get_item", {"RequestItems": {"none": {"Keys": [KEY]}}}),
        ("batch_write_item", {"RequestItems": {}}),
        ("list_tables", {"Limit": 101}),
        ("tag_resource", {"ResourceArn": "x", "Tags": []}),
        ("list_tags_of_resource", {"ResourceArn": "arn:aws:s3:::x"}),
    ],
    ids=["a key twice", "no table", "no writes", "limit", "no tags", "no table's ARN"],
)
def test_mistakes_of_other_operations_are_refused_alike(endpoints, method, members):
    through_http = endpoints.http(method, **members)

    assert "error" in through_http
    assert endpoints.grpc(method, **members) == through_http


def test_tags_written_by_one_server_are_read_by_the_other(endpoints):
    arn = endpoints.http("describe_table", TableName=NAME)["Table"]["TableArn"]
    tags = [{"Key": "a", "Value": ""}, {"Key": "b", "Value": "c"}]

    assert endpoints.grpc("tag_resource", ResourceArn=arn, Tags=tags) == {}
    assert endpoints.http("list_tags_of_resource", ResourceArn=arn) == {"Tags": tags}
    assert endpoints.http("untag_resource", ResourceArn=arn, TagKeys=["a"]) == {}
    assert endpoints.grpc("list_tags_of_resource", ResourceArn=arn) == {"Tags": tags[1:]}


def test_streams(endpoints: Endpoints) -> None:
    name = "endpoints-stream"
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    endpoints.http(
        "create_table",
        TableName=name,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification=stream,
    )
    blackbox.wait_until_active(endpoints.client, name)
    endpoints.http("put_item", TableName=name, Item=item(3))
    endpoints.http("put_item", TableName=name, Item=item(3) | {"more": {"NS": ["1", "2", "3"]}})
    endpoints.http("delete_item", TableName=name, Key={"pk": item(3)["pk"]})

    def same(method: str, **members: Any) -> Members:
        answer = endpoints.http(method, **members)
        assert endpoints.grpc(method, **members) == answer
        return answer

    (listed,) = same("list_streams", TableName=name, Limit=5)["Streams"]
    arn = listed["StreamArn"]
    described = same("describe_stream", StreamArn=arn)["StreamDescription"]
    (shard,) = described["Shards"]
    wanted = {"StreamArn": arn, "ShardId": shard["ShardId"]}
    given = endpoints.grpc("get_shard_iterator", ShardIteratorType="TRIM_HORIZON", **wanted)
    position = given["ShardIterator"]
    by_http, by_grpc = (
        call("get_records", ShardIterator=position, Limit=9)
        for call in (endpoints.http, endpoints.grpc)
    )
    assert by_http["Records"] == by_grpc["Records"]
    assert [each["eventName"] for each in by_http["Records"]] == ["INSERT", "MODIFY", "REMOVE"]
    assert {"NextShardIterator"} == set(by_http) - {"Records"} == set(by_grpc) - {"Records"}
    same("get_records", ShardIterator="x")
    same("describe_stream", StreamArn="fake-stream" * 4)
    same("get_shard_iterator", ShardIteratorType="AT_SEQUENCE_NUMBER", **wanted)
    endpoints.http("delete_table", TableName=name)


OLD_ITEM = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
UNITS = {"ReturnConsumedCapacity": "INDEXES"}
DEEPEST = functools.reduce(lambda value, _: {"M": {"a": value}}, range(31), {"SS": ["x"]})


def errors_of(answers: list[Members]) -> list[str]:
    return [each["error"].removesuffix("Exception") for each in answers if "error" in each]


def transacted(ask: Callable[..., Members], token: str) -> list[Members]:
    """The answers to a series of transactions that ends as it began."""
    one, two = ({"pk": {"S": "together"}, "sk": {"N": number}} for number in "12")
    absent = {"ConditionExpression": "attribute_not_exists(pk)"} | OLD_ITEM
    adding = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    actions = [
        {"Put": {"TableName": NAME, "Item": item(3) | one | {"deepest": DEEPEST}} | absent},
        {"Update": {"TableName": NAME, "Key": two} | adding},
        {"ConditionCheck": {"TableName": NAME, "Key": MISSING} | absent},
    ]
    gets = [{"Get": {"TableName": NAME, "Key": key}} for key in (one, two, MISSING)]
    write = functools.partial(ask, "transact_write_items", ReturnItemCollectionMetrics="SIZE")
    return [
        write(TransactItems=actions, ClientRequestToken=token, **UNITS),
        write(TransactItems=actions, ClientRequestToken=token, **UNITS),
        ask("transact_get_items", TransactItems=gets, **UNITS),
        write(TransactItems=actions),
        write(TransactItems=actions[1:], ClientRequestToken=token),
        write(TransactItems=actions * 2),
        write(TransactItems=[{}]),
        write(TransactItems=[{"Delete": {"TableName": NAME, "Key": key}} for key in (one, two)]),
    ]


def test_transactions_are_answered_alike(endpoints):
    answers = transacted(endpoints.grpc, "by gRPC")

    assert answers == transacted(endpoints.http, "by HTTP")
    assert errors_of(answers) == [
        "TransactionCanceled",
        "IdempotentParameterMismatch",
        *["Validation"] * 2,
    ]
    put, counted, missing = answers[2]["Responses"]
    assert (put["Item"]["deepest"], counted["Item"]["n"], missing) == (DEEPEST, {"N": "1"}, {})
    assert answers[3]["CancellationReasons"][0]["Item"] == put["Item"]


def test_a_token_of_one_server_holds_at_the_other(endpoints):
    key = {"pk": {"S": "token"}, "sk": {"N": "1"}}
    put = {"TableName": NAME, "Item": item(3) | key}
    members = {"TransactItems": [{"Put": put}], "ClientRequestToken": "both"}

    assert endpoints.http("transact_write_items", **members) == {}
    endpoints.http("delete_item", TableName=NAME, Key=key)
    assert endpoints.grpc("transact_write_items", **members) == {}
    assert endpoints.http("get_item", TableName=NAME, Key=key) == {}


def stated(ask: Callable[..., Members]) -> list[Members]:
    """The answers to a series of statements that ends as it began."""
    where = "WHERE pk = 'stated' AND sk = 1"
    insert = {
        "Statement": f"INSERT INTO {NAME} VALUE {{'pk': 'stated', 'sk': 1, 'b': ?, 'deepest': ?}}",
        "Parameters": [{"B": b"\xff"}, DEEPEST],
    }
    update = {"Statement": f"UPDATE {NAME} SET n = 1 {where} AND n IS MISSING"} | OLD_ITEM
    reads = [{"Statement": f"SELECT * FROM {NAME} {where}{digit}"} for digit in ("", "0")]
    return [
        ask("execute_statement", **insert, **UNITS),
        ask("execute_statement", **insert),
        ask("execute_transaction", TransactStatements=[update], **UNITS),
        ask("execute_transaction", TransactStatements=[update]),
        ask("execute_statement", **update),
        ask("execute_statement", Statement="SELECT FROM"),
        ask("execute_transaction", TransactStatements=reads),
        ask("batch_execute_statement", Statements=reads, **UNITS),
        ask("batch_execute_statement", Statements=[update]),
        ask("execute_statement", Statement=f"DELETE FROM {NAME} {where} RETURNING ALL OLD *"),
    ]


def test_statements_are_answered_alike(endpoints):
    answers = stated(endpoints.grpc)

    assert answers == stated(endpoints.http)
    assert errors_of(answers) == [
        "DuplicateItem",
        "TransactionCanceled",
        "ConditionalCheckFailed",
        "Validation",
    ]
    failed = answers[-2]["Responses"][0]["Error"]
    assert (failed["Code"], [failed["Item"]]) == ("ConditionalCheckFailed", answers[-1]["Items"])


def test_a_token_leads_to_every_page_of_a_statement(endpoints):
    select = f"SELECT sk FROM {NAME} WHERE pk = 'p'"
    pages = endpoints.statement_pages(Statement=select, Limit=2)

    assert ["".join(each["sk"]["N"] for each in page["Items"]) for page in pages] == [
        "01",
        "23",
        "4",
    ]


@pytest.fixture(params=["1", pytest.param("3", marks=pytest.mark.long)])
def zoned(request, tmp_path):
    if request.param == "1":
        yield request.getfixturevalue("endpoints")
        return
    server = blackbox.Stator(tmp_path, "--zones", request.param).start()
    with closing(Endpoints(server)) as opened:
        yield opened
    server.stop()


def test_vector_indexes_are_made_searched_and_deleted_alike(zoned):
    table, shop = {"TableName": "vectors"}, {"shop": {"S": "north"}}
    near, far = vector_index(hash_="shop"), vector_index("far", 3, "DOT_PRODUCT", filters="pk")
    defined = {"AttributeDefinitions": attributes(pk="S", shop="S")}

    def alike(method, **members):
        answer = zoned.grpc(method, **table | members)
        assert answer == zoned.http(method, **table | members)
        return answer

    def indexes():
        blackbox.wait_until_active(zoned.client, "vectors")
        over_grpc, over_http = (
            ask("describe_table", **table)["Table"]["VectorIndexes"]
            for ask in (zoned.grpc, zoned.http)
        )
        assert over_grpc == over_http
        return [{name: each[name] for name in near} for each in over_grpc]

    zoned.grpc("create_table", **create_body(**table, **defined, VectorIndexes=[near]))
    assert indexes() == [near]
    zoned.grpc("update_table", **table, **defined, VectorIndexUpdates=[{"Create": far}])
    assert indexes() == [near, far]
    for ask, name, elements in ((zoned.grpc, "a", (1, 0, 0)), (zoned.http, "b", (0.3, 2, 0))):
        item = {"pk": {"S": name}, "v": vector(*elements), **shop}
        used = ask("put_item", **table, Item=item, ReturnConsumedCapacity="INDEXES")
        written = {each: {"VectorWriteRequestBytes": 1024} for each in ("near", "far")}
        assert used["ConsumedCapacity"]["VectorIndexes"] == written

    def agree(asked):
        """Replicas of three zones get an entry at different moments."""
        one, other = (ask("search_vectors", **table, **asked) for ask in (zoned.grpc, zoned.http))
        return one if one == other and len(one.get("SearchResults", ())) == 2 else None

    asked = search(0, 1, 0, where=shop, ReturnConsumedCapacity="TOTAL")
    found = blackbox.wait_for(lambda: agree(asked), "both items, alike")
    assert keys_of(found) == ["b", "a"]
    assert found["ConsumedCapacity"] == {"VectorSearchRequestBytes": 1024}
    asked = search(1, 0, 0, index="far", ProjectionExpression="v")
    last = blackbox.wait_for(lambda: agree(asked), "both vectors, alike")["SearchResults"][-1]
    assert last == {"Item": {"v": vector(0.3, 2, 0)}, "Score": 0.30000001192092896}
    wide = {"SearchConditionExpression": "pk <> :s AND attribute_exists(pk)"}
    asked = search(1, 0, 0, index="far", ExpressionAttributeValues={":s": {"S": "south"}}, **wide)
    assert keys_of(blackbox.wait_for(lambda: agree(asked), "both matches, alike")) == ["a", "b"]
    nowhere = search(1, 0, 0, where={"shop": {"S": "south"}})
    assert alike("search_vectors", **nowhere) == {"SearchResults": []}
    refused = [
        alike("search_vectors", **search(1, 0, where=shop)),
        alike("search_vectors", **search(1, 0, 0)),
        alike("search_vectors", **nowhere | {"TopK": 101}),
        alike("search_vectors", **nowhere | {"SearchVector": [{"S": "1"}]}),
        alike("put_item", Item={"pk": {"S": "c"}, "v": vector(1)}),
        alike("scan", IndexName="near"),
        alike("search_vectors", **nowhere, TableName="absent"),
    ]
    assert errors_of(refused) == [*["Validation"] * 6, "ResourceNotFound"]
    zoned.grpc("update_table", **table, VectorIndexUpdates=[{"Delete": {"IndexName": "far"}}])
    assert indexes() == [near]


@pytest.mark.parametrize(
    "members, status, words",
    [
        ({"SearchVector": []}, "INVALID_ARGUMENT", "length greater than or equal to 1"),
        ({"TopK": None}, "INVALID_ARGUMENT", "missing field `TopK`"),
        ({"TopK": 0}, "INVALID_ARGUMENT", "value greater than or equal to 1"),
        ({"SearchVector": [{}]}, "INVALID_ARGUMENT", "SerializationException"),
        ({"IndexName": "global"}, "INVALID_ARGUMENT", "does not have the specified index"),
        ({"TableName": "absent"}, "NOT_FOUND", "not found"),
    ],
)
def test_a_refused_search_has_its_status(endpoints, members, status, words):
    operation = OPERATIONS["SearchVectors"]
    request = unary_json.serialized(operation.request, search(1, TableName=NAME) | members)

    with (
        grpc.insecure_channel(endpoints.grpc_address) as channel,
        pytest.raises(grpc.RpcError) as refused,
    ):
        channel.unary_unary(operation.method)(request, timeout=30)

    assert refused.value.code().name == status
    assert words in refused.value.details()
