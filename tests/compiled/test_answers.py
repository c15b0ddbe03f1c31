"""A request with one wrong member gets the same answer from both builds.

Compiled code checks its annotations, so a value of a wrong type could become a TypeError and a 500.
Python's debug allocator makes a use of freed memory end the server.
"""

import copy
import json
import re
from contextlib import ExitStack, closing

import pytest

from fuzz import seeds
from fuzz.mutation import at, nodes
from fuzz.world import ITEMS, SIMPLE_TABLE, table_body
from support import blackbox

OPERATIONS = [
    *("GetItem", "PutItem", "UpdateItem", "DeleteItem", "Query", "Scan"),
    *("BatchGetItem", "BatchWriteItem", "TransactGetItems", "TransactWriteItems"),
    *("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"),
]
WRONG = (None, True, 1, 2**63, 0.5, "", "x", [], [None], {}, {"x": None}, {"S": None, "N": "1"})
TOKEN = re.compile(rb'"NextToken":"[^"]*"')  # It names a table of its own server.
DEPTHS = (30, 33, 200, 500, 1_000, 100_000)


@pytest.fixture(
    scope="module", params=[pytest.param(it, marks=pytest.mark.xdist_group(it)) for it in "13"]
)
def zones(request):
    """Each size stays with one worker, so that its servers start only once."""
    return request.param


@pytest.fixture(scope="module")
def connections(zones, compiled, interpreted, tmp_path_factory):
    with ExitStack() as stack:
        made = []
        for environment in (interpreted, compiled | {"PYTHONMALLOC": "debug"}):
            server = blackbox.Stator(tmp_path_factory.mktemp("server"), "--zones", zones)
            server.environment = environment
            stack.callback(server.start().stop)
            with closing(blackbox.boto3_client(server.url)) as client:
                for table in (table_body("Music"), SIMPLE_TABLE):
                    client.create_table(**table)
                    blackbox.wait_until_active(client, table["TableName"])
            made.append(stack.enter_context(closing(blackbox.Connection(server.url))))
        yield made


def answer_of(connection, operation, body):
    answer = connection.call(operation, body)
    return connection.surely(operation, body) if answer.status == 503 else answer


def differences(connections, zones, operation, bodies):
    for body in bodies:
        answers = [answer_of(each, operation, body) for each in connections]
        # In three zones a read may lag behind a write, so only errors must have the same text.
        texts = [it.text if zones == "1" or it.error else b"" for it in answers]
        seen = [(it.status, TOKEN.sub(b"", text)) for it, text in zip(answers, texts, strict=True)]
        if seen[0] != seen[1] or answers[1].status >= 500:
            yield str(body)[:1_000], *(text[:300] for _, text in seen)


def with_one_wrong_member(body):
    for *parent, last in filter(None, nodes(body)):
        for value in WRONG:
            changed = json.loads(json.dumps(body))  # A seed may have one object in two places.
            at(changed, parent)[last] = copy.deepcopy(value)
            yield changed


@pytest.mark.parametrize("operation", OPERATIONS)
def test_a_member_of_any_type(connections, zones, operation):
    for body in seeds.BODIES[operation]:
        for item in ITEMS:
            for each in connections:
                assert not each.surely("PutItem", {"TableName": "Music", "Item": item}).error
        bodies = [body, *with_one_wrong_member(body)]

        assert next(differences(connections, zones, operation, bodies), None) is None


def nested(depth):
    """Yield operations and bodies with something that is nested so deeply."""
    key = {"TableName": "Simple", "Key": {"pk": {"S": "deep"}}}
    for opening, closer in (('{"L":[', "]}"), ('{"M":{"a":', "}}"), ("[", "]")):
        value = opening * depth + '{"N":"1"}' + closer * depth
        for operation, body in (
            ("PutItem", {"TableName": "Simple", "Item": key["Key"] | {"a": "@"}}),
            ("GetItem", key | {"Key": {"pk": "@"}}),
            ("UpdateItem", key | {"AttributeUpdates": {"a": {"Value": "@"}}}),
            ("ExecuteStatement", {"Statement": "SELECT * FROM Simple", "Parameters": ["@"]}),
        ):
            yield operation, json.dumps(body).replace('"@"', value).encode()
    values = key | {"ExpressionAttributeValues": {":v": {"L": []}}}
    for opening, closer in (("(", ")"), ("NOT ", ""), ("NOT(", ")"), ("a=:v OR(", ")")):
        yield (
            "DeleteItem",
            values | {"ConditionExpression": f"{opening * depth}a=:v{closer * depth}"},
        )
    for opening in ("(", "size(", "list_append(:v,", "if_not_exists(a,"):
        yield "UpdateItem", values | {"UpdateExpression": f"SET a={opening * depth}:v{')' * depth}"}
    yield "GetItem", key | {"ProjectionExpression": "a" + ".a" * depth}
    for opening, closer in (("[", "]"), ("(", ")"), ("{'a':", "}")):
        statement = f"SELECT * FROM Simple WHERE a = {opening * depth}1{closer * depth}"
        yield "ExecuteStatement", {"Statement": statement}


@pytest.mark.parametrize("depth", DEPTHS)
def test_nesting_of_any_depth(connections, zones, depth):
    for operation, body in nested(depth):
        assert next(differences(connections, zones, operation, [body]), None) is None
