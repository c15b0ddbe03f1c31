"""What its indexes ask of every request to a table, whichever operation it is."""

from __future__ import annotations

import pytest

from support.api.item_table import FAILED_CONDITION, NOT_FOUND, PARAMETER, invalid

A, B, ONE, EMPTY = {"S": "a"}, {"S": "b"}, {"N": "1"}, {"S": ""}
KEY = {"pk": A, "sk": A}
BY_PK = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": A}}
FALSE = {"ConditionExpression": "attribute_exists(nothing)"}
MISMATCH = invalid(
    PARAMETER + "Type mismatch for Index Key x Expected: S Actual: N IndexName: wide"
)
NOT_VALID = "One or more parameter values are not valid. "
NOT_EMPTY = "The AttributeValue for a key attribute cannot contain an empty string value."


def index(name, **roles):
    schema = [{"AttributeName": key, "KeyType": role} for key, role in roles.items()]
    return {"IndexName": name, "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}


@pytest.fixture(scope="module")
def indexed(make_table):
    return make_table(
        range_key="S",
        more_keys={"x": "S", "y": "S"},
        LocalSecondaryIndexes=[index("local", pk="HASH", x="RANGE")],
        GlobalSecondaryIndexes=[index("wide", x="HASH", y="HASH")],
    )


def puts(table, *items):
    return {table.name: [{"PutRequest": {"Item": item}} for item in items]}


def test_a_global_index_is_named_before_a_local_one(indexed):
    item = KEY | {"x": ONE}

    assert indexed.refusal("PutItem", Item=item) == MISMATCH
    assert indexed.sent_refusal("BatchWriteItem", RequestItems=puts(indexed, item)) == MISMATCH


def test_a_batch_finds_all_its_tables_before_it_looks_at_a_key(indexed):
    writes = puts(indexed, KEY | {"x": ONE}) | {"none": [{"DeleteRequest": {"Key": KEY}}]}
    reads = {indexed.name: {"Keys": [{"x": A}]}, "none": {"Keys": [KEY]}}

    assert indexed.sent_refusal("BatchWriteItem", RequestItems=writes) == NOT_FOUND
    assert indexed.sent_refusal("BatchGetItem", RequestItems=reads) == NOT_FOUND


def test_a_batch_counts_local_entries_in_the_size_of_an_item_and_writes_nothing(indexed):
    small, large = indexed.new_key(sk=A), indexed.new_key(sk=A) | {"v": {"S": "v" * 390_000}}

    refusal = indexed.sent_refusal(
        "BatchWriteItem", RequestItems=puts(indexed, small, large | {"x": A})
    )

    assert refusal == invalid("Item size has exceeded the maximum allowed size")
    assert indexed.get(small) is None
    assert indexed.send("BatchWriteItem", RequestItems=puts(indexed, large)).status == 200


@pytest.mark.parametrize("text", ["SET x = :v", "ADD x :v", "SET x = if_not_exists(x, :v)"])
def test_a_given_value_of_another_type_is_refused_before_the_condition(indexed, text):
    update = {"UpdateExpression": text, "ExpressionAttributeValues": {":v": ONE}}

    assert indexed.refusal("UpdateItem", Key=KEY, **update, **FALSE) == MISMATCH


def test_attribute_updates_are_refused_before_what_is_expected(indexed):
    def refusal(value):
        return indexed.refusal(
            "UpdateItem",
            Key=KEY,
            AttributeUpdates={"x": {"Value": value}},
            Expected={"nothing": {"Value": A}},
        )

    assert refusal(A) == FAILED_CONDITION
    assert refusal(ONE) == MISMATCH
    assert refusal(EMPTY).endswith("to a value that is not supported. " + NOT_EMPTY)


def test_a_value_from_the_item_is_refused_after_the_condition(indexed):
    update = {"Key": indexed.new_key(sk=A), "UpdateExpression": "SET x = n"}
    indexed.put(update["Key"] | {"n": ONE})

    assert indexed.refusal("UpdateItem", **update, **FALSE) == FAILED_CONDITION
    assert indexed.refusal("UpdateItem", **update) == invalid(
        "The update expression attempted to update the secondary index key to unsupported type"
    )


@pytest.mark.parametrize("path", ["y.a", "y[0]"])
def test_no_read_steps_into_the_key_of_any_index(indexed, path):
    projection, filter_ = {"ProjectionExpression": path}, {"FilterExpression": f"{path} = n"}
    batch = {indexed.name: {"Keys": [KEY], **projection}}

    refusals = {indexed.sent_refusal("BatchGetItem", RequestItems=batch)}
    for members in (projection, filter_, filter_ | {"IndexName": "local"}):
        refusals.add(indexed.refusal("Scan", **members))
        refusals.add(indexed.refusal("Query", **BY_PK, **members))

    assert refusals == {
        invalid(
            "Key attributes must be scalars; list random access '[]' and map lookup '.' are not "
            "allowed: IndexKey: y"
        )
    }


def test_of_an_empty_start_key_only_a_scan_names_an_index(indexed):
    start = KEY | {"pk": EMPTY}

    assert indexed.refusal("Query", ExclusiveStartKey=start, **BY_PK) == invalid(
        f"{NOT_VALID}{NOT_EMPTY} Key: pk"
    )
    assert indexed.refusal(
        "Scan", IndexName="local", ExclusiveStartKey=start | {"x": A}
    ) == invalid(
        f"{NOT_VALID}A value specified for a secondary index key is not supported. {NOT_EMPTY} "
        "IndexName: local, IndexKey: pk"
    )


def test_a_start_key_of_another_partition_is_told_by_the_attribute_that_differs(indexed):
    query = BY_PK | {"IndexName": "wide", "KeyConditionExpression": "x = :a AND y = :a"}

    assert indexed.refusal("Query", ExclusiveStartKey=KEY | {"x": B, "y": A}, **query) == invalid(
        "The query can return at most one row and cannot be restarted"
    )
    assert indexed.refusal("Query", ExclusiveStartKey=KEY | {"x": A, "y": B}, **query) == invalid(
        "The provided starting key is outside query boundaries based on provided conditions"
    )
