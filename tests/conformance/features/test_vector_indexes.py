"""Vector indexes: their definition and their life, and what they ask of and charge for a write."""

from __future__ import annotations

import time

import pytest

from support import blackbox
from support.api.control_plane import (
    UNITS,
    ControlPlane,
    attributes,
    index,
    provisioned,
    table_body,
)
from support.api.item_table import PARAMETER, constraint, enum, invalid, member_errors, refusal_of
from support.vectors import keys_of, search, vector, vector_index

ON_DEMAND_ONLY = invalid(PARAMETER + "Vector indexes are only supported for PAY_PER_REQUEST tables")
ONE_AT_A_TIME = (
    "LimitExceededException: Subscriber limit exceeded: Only 1 online index can be created or "
    "deleted simultaneously per table"
)
IN_USE = "ResourceInUseException: Attempt to change a resource which is still in use: "
NOT_FITTING = "ValidationException: One or more parameter values were invalid. Invalid "
TENANTS = attributes(pk="S", tenant="S", year="N")
OF_TENANTS = vector_index(hash_="tenant", filters="year")
FIVE = [vector_index(f"near-{number}") for number in range(5)]


def including(count):
    names = [f"a{number}" for number in range(count)]
    return {"Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": names}}


def with_indexes(*indexes, **members):
    return table_body(VectorIndexes=list(indexes), **members)


@pytest.mark.parametrize(
    "body, said",
    [
        (
            provisioned(VectorIndexes=[vector_index()]),
            "Vector indexes are only supported for PAY_PER_REQUEST tables",
        ),
        (
            with_indexes(vector_index(dimensions=4097)),
            "Number of dimensions must be between 1 and 4096 inclusive.",
        ),
        (
            with_indexes(vector_index(hash_="tenant year"), AttributeDefinitions=TENANTS),
            (
                "Value '2' at 'SearchSchema' failed to satisfy constraint: Member must have "
                "HASH count less than or equal to 1"
            ),
        ),
        (
            with_indexes(OF_TENANTS),
            "One element in SearchSchema is not defined in attribute definitions",
        ),
        (
            with_indexes(vector_index(Projection={"ProjectionType": "INCLUDE"})),
            "ProjectionType is INCLUDE, but NonKeyAttributes is not specified",
        ),
        (
            with_indexes(vector_index(), vector_index("wider", 4)),
            (
                "Conflicting attribute definition for 'v'. All VectorIndexes on the same vector "
                "attribute must use the same dimensions."
            ),
        ),
        (
            with_indexes(*FIVE, vector_index()),
            "VectorIndex count exceeds the per-table limit of 5",
        ),
        (
            with_indexes(vector_index(), GlobalSecondaryIndexes=[index("near", "pk")]),
            "Duplicate index name: near",
        ),
        (
            with_indexes(
                *(each | including(19) for each in FIVE),
                GlobalSecondaryIndexes=[index("other", "pk", **including(1))],
            ),
            (
                "Number of projected attributes in all indexes exceeds limit of 100, number of "
                "projected attributes:101"
            ),
        ),
    ],
)
def test_a_wrong_definition_is_refused(connection, body, said):
    assert refusal_of(connection.call("CreateTable", body)) == invalid(PARAMETER + said)
    assert connection.call("DescribeTable", {"TableName": body["TableName"]}).status == 400


@pytest.mark.parametrize(
    "body",
    [
        with_indexes(vector_index(), AttributeDefinitions=attributes(pk="S", v="S")),
        with_indexes(vector_index(VectorAttribute={"AttributeName": "pk"})),
        with_indexes(vector_index(hash_="pk", filters="pk")),
        with_indexes(vector_index(**including(20))),
        with_indexes(None),
        with_indexes(vector_index(SearchSchema=[None])),
        with_indexes(vector_index(SearchSchema=[])),
        with_indexes(vector_index(VectorAttribute={})),
    ],
)
def test_a_definition_that_cannot_work_is_refused(connection, body):
    assert connection.call("CreateTable", body).error == "ValidationException"


def test_members_have_their_constraints(connection):
    body, at = with_indexes(vector_index(dimensions=0, distance="L1")), "vectorIndexes.1.member"

    assert refusal_of(connection.call("CreateTable", body)) == member_errors(
        constraint(f"{at}.dimensions", 0, "have value greater than or equal to 1"),
        constraint(f"{at}.distanceFunction", "L1", enum("COSINE", "DOT_PRODUCT", "EUCLIDEAN")),
    )


@pytest.fixture(scope="module")
def tenants(make_table):
    return make_table(more_keys={"tenant": "S", "year": "N"}, VectorIndexes=[OF_TENANTS])


def test_it_is_described_as_given_and_is_no_global_secondary_index(tenants):
    described = tenants.call("DescribeTable")["Table"]
    (shown,) = described["VectorIndexes"]

    assert shown.pop("IndexSizeBytes") >= shown.pop("ItemCount") >= 0
    assert shown == OF_TENANTS | {
        "IndexStatus": "ACTIVE",
        "IndexArn": f"{described['TableArn']}/index/near",
    }
    assert "GlobalSecondaryIndexes" not in described
    assert tenants.call("UpdateTable", DeletionProtectionEnabled=False)
    assert tenants.client.list_tags_of_resource(ResourceArn=described["TableArn"])["Tags"] == []


def test_a_fraction_of_dimensions_is_cut_off(control):
    name = control.new_name()
    control.created.append(name)
    body = with_indexes(vector_index(dimensions=3.9), TableName=name)
    (shown,) = control.connection.call("CreateTable", body).body["TableDescription"][
        "VectorIndexes"
    ]

    assert (shown["Dimensions"], shown["IndexStatus"]) == (3, "CREATING")
    assert shown.keys().isdisjoint(("SearchSchema", "Backfilling"))


def creating(each):
    return {"VectorIndexUpdates": [{"Create": each}]}


def deleting(name):
    return {"VectorIndexUpdates": [{"Delete": {"IndexName": name}}]}


@pytest.mark.parametrize(
    "change, said",
    [
        ({"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS}, ON_DEMAND_ONLY),
        ({"VectorIndexUpdates": [{"Create": each} for each in FIVE[:2]]}, ONE_AT_A_TIME),
        (
            deleting("near") | {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "abc"}}]},
            ONE_AT_A_TIME,
        ),
        (deleting("far"), "ResourceNotFoundException: Requested resource not found: Index far for"),
        (
            {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "near"}}]},
            "ResourceNotFoundException: Requested resource not found: Index near for",
        ),
        (creating(vector_index()), invalid("Attempting to create an index which already exists")),
        (creating(vector_index("wider", 4)), invalid(PARAMETER + "Conflicting attribute")),
        (creating(vector_index("other", filters="x")), invalid(PARAMETER + "One element in")),
        (
            {
                "AttributeDefinitions": attributes(v="S"),
                "GlobalSecondaryIndexUpdates": [{"Create": index("by-v", "v")}],
            },
            invalid(PARAMETER + "Conflicting attribute definition for 'v'"),
        ),
        ({"VectorIndexUpdates": [{}]}, "ValidationException"),
        ({"VectorIndexUpdates": []}, invalid("At least one of")),
    ],
)
def test_a_wrong_change_is_refused_and_changes_nothing(tenants, change, said):
    assert tenants.sent_refusal("UpdateTable", **change).startswith(said)
    described = tenants.call("DescribeTable")["Table"]
    assert [each["IndexStatus"] for each in described["VectorIndexes"]] == ["ACTIVE"]
    assert len(described["AttributeDefinitions"]) == len(TENANTS)


def test_a_provisioned_table_gets_none(control):
    body = {"TableName": control.provision(), **creating(vector_index())}

    assert refusal_of(control.connection.call("UpdateTable", body)) == ON_DEMAND_ONLY


def test_a_new_index_takes_in_the_items_that_fit_and_goes_with_its_definitions(make_table):
    table, tenant = make_table(), {"tenant": {"S": "t"}}
    odd = {"short": vector(1), "text": {"S": "v"}, "huge": vector(1, 1, "1e39")}
    for pk, value in {"a": vector(1, 0, 0), "b": vector(0, 1, 0), **odd}.items():
        table.put({"pk": {"S": pk}, "v": value, **tenant})
    made = table.call("UpdateTable", AttributeDefinitions=TENANTS, **creating(OF_TENANTS))
    (shown,) = made["TableDescription"]["VectorIndexes"]
    assert (shown["IndexStatus"], shown["Backfilling"]) == ("CREATING", False)
    assert made["TableDescription"]["TableStatus"] == "UPDATING"
    table.put({"pk": {"S": "meanwhile"}, "v": vector(1, 1, 0), **tenant})
    blackbox.wait_until_active(table.client, table.name)

    found = table.call("SearchVectors", **search(1, 0, 0, where=tenant))
    assert keys_of(found) == ["a", "meanwhile", "b"]
    table.update({"pk": {"S": "short"}}, "REMOVE tag")  # What does not fit may stay.

    gone = table.call("UpdateTable", **deleting("near"))["TableDescription"]
    assert gone["VectorIndexes"][0]["IndexStatus"] == "DELETING"
    blackbox.wait_until_active(table.client, table.name)
    described = table.call("DescribeTable")["Table"]
    assert "VectorIndexes" not in described
    assert described["AttributeDefinitions"] == attributes(pk="S")
    assert table.refusal("SearchVectors", **search(1, 0, 0)) == invalid(
        "The table does not have the specified index: near"
    )


@pytest.mark.long
def test_each_phase_of_a_new_index_has_its_refusals(tmp_path):
    server = blackbox.Stator(tmp_path, "--table-delay-seconds", "1").start()
    control = ControlPlane(blackbox.boto3_client(server.url), blackbox.Connection(server.url))
    try:
        name = control.create()
        ask = lambda operation, **body: control.connection.call(
            operation, {"TableName": name, **body}
        )
        asked_at = time.monotonic()
        ask("UpdateTable", **creating(vector_index()))
        refusals = [
            ask("SearchVectors", **search(1, 0, 0)),
            ask("UpdateTable", **deleting("near")),
            ask("UpdateTable", **creating(vector_index("second"))),
            ask("DeleteTable"),
        ]
        assert time.monotonic() - asked_at > 1 or list(map(refusal_of, refusals)) == [
            invalid("The table does not have the specified index: near"),
            IN_USE + "Index creation is in resource allocation phase. Retry deletion during "
            f"backfilling phase or when the index is active. Table: {name} Index: near",
            ONE_AT_A_TIME,
            IN_USE + "Cannot delete table while indexes are being created, updated, or deleted.",
        ]
    finally:
        control.client.close()
        control.connection.close()
        server.stop()


@pytest.mark.parametrize(
    "value, said",
    [
        (
            {"NS": ["1", "2", "3"]},
            "type for parameter v, Expected: 32-bit floating point number list",
        ),
        (
            {"L": [{"N": "1"}, {"S": "2"}, {"N": "3"}]},
            "type for parameter v[1], Expected: 32-bit floating point number, Actual: S.",
        ),
        (vector(1, 2), "size for parameter v, Expected: 3, Actual: 2"),
        (vector(), "size for parameter v, Expected: 3, Actual: 0"),
        (
            vector(1, 2, "-3.5e38"),
            (
                "type for parameter v[2], Expected: 32-bit floating point number, Actual: a number "
                "beyond that range."
            ),
        ),
    ],
)
def test_every_write_refuses_a_vector_that_does_not_fit(tenants, value, said):
    key, said = tenants.new_key(), f"{NOT_FITTING}{said} IndexName: near"
    item, values = key | {"v": value}, {"ExpressionAttributeValues": {":v": value}}
    batch = {"RequestItems": {tenants.name: [{"PutRequest": {"Item": item}}]}}
    insert = f"""INSERT INTO "{tenants.name}" VALUE {{'pk': ?, 'v': ?}}"""
    statement = {"Statement": insert, "Parameters": [key["pk"], value]}
    transaction = {"TransactItems": [{"Put": {"TableName": tenants.name, "Item": item}}]}

    assert tenants.refusal("PutItem", Item=item) == said
    assert tenants.refusal("UpdateItem", Key=key, UpdateExpression="SET v = :v", **values) == said
    assert refusal_of(tenants.connection.call("BatchWriteItem", batch)) == said
    assert refusal_of(tenants.connection.call("ExecuteStatement", statement)) == said
    assert tenants.connection.call("TransactWriteItems", transaction).status == 400
    assert tenants.get(key) is None


def test_an_update_cannot_break_a_vector_from_within(tenants):
    key = tenants.stored(v=vector(1, 2, 3))

    assert tenants.refusal("UpdateItem", Key=key, UpdateExpression="REMOVE v[0]") == (
        f"{NOT_FITTING}size for parameter v, Expected: 3, Actual: 2 IndexName: near"
    )


@pytest.mark.parametrize("number", ["NaN", "Infinity"])
def test_a_vector_has_only_numbers(tenants, number):
    item = tenants.new_key() | {"v": vector(1, 2, number)}

    assert f"cannot be converted to a numeric value: {number}" in tenants.refusal(
        "PutItem", Item=item
    )


def test_the_attributes_of_the_schema_have_their_types(tenants):
    item = tenants.new_key() | {"v": vector(1, 2, 3)}

    assert tenants.refusal("PutItem", Item=item | {"tenant": {"S": ""}}) == invalid(
        "One or more parameter values are not valid. A value specified for a secondary index key "
        "is not supported. The AttributeValue for a key attribute cannot contain an empty string "
        "value. IndexName: near, IndexKey: tenant"
    )
    assert "Type mismatch" in tenants.refusal("PutItem", Item=item | {"year": {"S": "1"}})


@pytest.fixture(scope="module")
def wide(make_table):
    return make_table(VectorIndexes=[vector_index(dimensions=500)])


LONG = vector(*["0.12345678901234567890123456789012345678"] * 500)


def test_a_vector_counts_four_bytes_a_dimension_and_its_index_counts_bytes(wide):
    key, indexes = {"pk": {"S": "k"}}, {"ReturnConsumedCapacity": "INDEXES"}
    by_index = {"near": {"VectorWriteRequestBytes": 2000.0 + len("vpkk")}}
    two_units = {"TableName": wide.name, "CapacityUnits": 2.0}
    itemised = two_units | {"Table": {"CapacityUnits": 2.0}}

    put = lambda **members: wide.put(key | {"v": LONG}, **members)["ConsumedCapacity"]
    assert put(**indexes) == itemised | {"VectorIndexes": by_index}
    assert put(**indexes) == itemised  # The entry is as it was.
    assert wide.get(key) == key | {"v": LONG}
    read = wide.call("GetItem", Key=key, ConsistentRead=True, ReturnConsumedCapacity="TOTAL")
    assert read["ConsumedCapacity"]["CapacityUnits"] == 1.0
    assert wide.delete(key, ReturnConsumedCapacity="TOTAL")["ConsumedCapacity"] == two_units

    puts = [{"Item": {"pk": {"S": each}, "v": LONG}} for each in "ab"]
    batch = {"RequestItems": {wide.name: [{"PutRequest": each} for each in puts]}}
    together = [{"Put": {"TableName": wide.name, "Item": key | {"v": LONG}}}]
    (of_batch,) = wide.client.batch_write_item(**batch, **indexes)["ConsumedCapacity"]
    answer = wide.client.transact_write_items(TransactItems=together, **indexes)
    assert of_batch["VectorIndexes"] == {"near": {"VectorWriteRequestBytes": 4008.0}}
    assert answer["ConsumedCapacity"][0]["VectorIndexes"] == by_index


def test_a_small_entry_counts_a_kilobyte(tenants):
    item = tenants.new_key() | {"tenant": {"S": "small"}, "v": vector(1, 2, 3)}
    consumed = tenants.put(item, ReturnConsumedCapacity="INDEXES")["ConsumedCapacity"]

    assert consumed["VectorIndexes"] == {"near": {"VectorWriteRequestBytes": 1024.0}}


def test_the_limit_of_an_item_counts_the_digits_also_when_the_index_has_gone(make_table):
    table = make_table(VectorIndexes=[vector_index(dimensions=500)])
    key, text = table.stored(v=LONG), {"S": "x" * 400_000}
    growing = {"UpdateExpression": "SET t = :t", "ExpressionAttributeValues": {":t": text}}

    assert "exceeded" in table.refusal("PutItem", Item=key | {"v": LONG, "t": text})
    assert "exceeded" in table.refusal("UpdateItem", Key=key, **growing)
    table.call("UpdateTable", **deleting("near"))
    blackbox.wait_until_active(table.client, table.name)
    assert "exceeded" in table.refusal("UpdateItem", Key=key, **growing)
    assert table.update(key, "REMOVE v", ReturnValues="ALL_NEW")["Attributes"] == key


def test_only_a_search_reads_it(tenants):
    tenant = {"KeyConditionExpression": "tenant = :t"}
    tenant["ExpressionAttributeValues"] = {":t": {"S": "t"}}
    statement = {"Statement": f'SELECT * FROM "{tenants.name}"."near"'}
    unsupported = "operation not supported on this index type"

    assert tenants.refusal("Query", IndexName="near", **tenant) == invalid(f"Query {unsupported}.")
    assert tenants.refusal("Scan", IndexName="near") == invalid(f"Scan {unsupported}.")
    assert refusal_of(tenants.connection.call("ExecuteStatement", statement)) == invalid(
        f"Scan {unsupported}"
    )


@pytest.mark.long
def test_a_restore_has_the_vector_indexes_that_it_is_told_to(control):
    client, far = control.client, vector_index("far", distance="EUCLIDEAN")
    name = control.create(AttributeDefinitions=TENANTS, VectorIndexes=[OF_TENANTS, far])
    tenant = {"tenant": {"S": "t"}}
    client.put_item(TableName=name, Item={"pk": {"S": "a"}, "v": vector(1, 2, 3), **tenant})
    arn = client.create_backup(TableName=name, BackupName="vectors")["BackupDetails"]["BackupArn"]
    described = lambda: client.describe_backup(BackupArn=arn)["BackupDescription"]
    is_done = lambda: described()["BackupDetails"]["BackupStatus"] == "AVAILABLE" or None
    blackbox.wait_for(is_done, "the backup")
    assert described()["SourceTableFeatureDetails"] == {"VectorIndexes": [OF_TENANTS, far]}

    def restored(**overrides):
        control.created.append(target := control.new_name())
        client.restore_table_from_backup(BackupArn=arn, TargetTableName=target, **overrides)
        blackbox.wait_until_active(client, target)
        indexes = client.describe_table(TableName=target)["Table"].get("VectorIndexes", ())
        return target, [each["IndexName"] for each in indexes]

    whole, names = restored()
    assert names == ["near", "far"]
    assert keys_of(client.search_vectors(TableName=whole, **search(1, 1, 1, where=tenant))) == ["a"]
    assert restored(VectorIndexOverride=[far])[1] == ["far"]
    assert restored(VectorIndexOverride=[])[1] == []
    other = {"BackupArn": arn, "TargetTableName": "never", "VectorIndexOverride": [vector_index()]}
    assert "does not match" in refusal_of(control.connection.call("RestoreTableFromBackup", other))
    client.delete_backup(BackupArn=arn)
