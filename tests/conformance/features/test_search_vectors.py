"""SearchVectors: its results and scores, and its refusals in their order."""

from __future__ import annotations

import re

import pytest

from support.api.item_table import (
    NOT_FOUND,
    constraint,
    constraint_without_value,
    enum,
    enveloped,
    invalid,
    refusal_of,
)
from support.vectors import (
    keys_of,
    nearest_by_hand,
    random_vectors,
    score_by_hand,
    search,
    vector,
    vector_index,
)

DISTANCES = ("COSINE", "DOT_PRODUCT", "EUCLIDEAN")
FLOAT_MAX = 3.4028234663852886e38
BAD_VECTOR = invalid(
    "Search vector contains invalid values. All values in the search vector must be a 32-bit "
    "floating-point number attribute"
)
CONDITION = "SearchConditionExpression"
OF_TENANT = {"tenant": {"S": "t"}}


@pytest.fixture(scope="module")
def tenants(make_table):
    """An index for each distance, named after it, and `keys` and `some` with their projections."""
    schema = {"hash_": "tenant", "filters": "year"}
    indexes = [vector_index(each, distance=each, **schema) for each in DISTANCES]
    some = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["a"]}
    indexes.append(vector_index("keys", Projection={"ProjectionType": "KEYS_ONLY"}, **schema))
    indexes.append(vector_index("some", Projection=some, **schema))
    return make_table(more_keys={"tenant": "S", "year": "N"}, VectorIndexes=indexes)


def tenant_with(table, **vectors):
    """A tenant of its own, with these items."""
    tenant = {"tenant": table.new_key()["pk"]}
    for pk, elements in vectors.items():
        table.put({"pk": {"S": pk}, "v": vector(*elements), **tenant})
    return tenant


def scores(table, tenant, distance, *elements):
    answer = table.call("SearchVectors", **search(*elements, index=distance, where=tenant))
    return [(each["Item"]["pk"]["S"], each["Score"]) for each in answer["SearchResults"]]


@pytest.mark.parametrize("distance", DISTANCES)
def test_a_small_index_gives_exactly_the_nearest(make_table, distance):
    table = make_table(VectorIndexes=[vector_index(dimensions=8, distance=distance)])
    vectors, query = random_vectors(50, 8, seed=1), [0.5, -1, 2, 0, 0.25, 1, -3, 1]
    puts = [
        {"PutRequest": {"Item": {"pk": {"S": pk}, "v": vector(*each)}}}
        for pk, each in vectors.items()
    ]
    for half in (puts[:25], puts[25:]):
        table.client.batch_write_item(RequestItems={table.name: half})

    answer = table.call("SearchVectors", **search(*query, top_k=7))

    assert keys_of(answer) == nearest_by_hand(distance, vectors, query, 7)
    assert [each["Score"] for each in answer["SearchResults"]] == pytest.approx(
        [score_by_hand(distance, vectors[each], query) for each in keys_of(answer)], abs=1e-12
    )
    assert list(answer) == ["SearchResults"]


def test_scores_have_their_direction_and_range(tenants):
    tenant = tenant_with(tenants, same=(2, 0, 0), across=(0, 3, 0), opposite=(-4, 0, 0))
    of = lambda distance, *elements: scores(tenants, tenant, distance, *elements)

    assert of("COSINE", 1, 0, 0) == [("same", 0), ("across", 1), ("opposite", 2)]
    assert of("EUCLIDEAN", 4, 0, 0) == [("same", 2), ("across", 5), ("opposite", 8)]
    assert of("DOT_PRODUCT", 1, 0, 0) == [("same", 2), ("across", 0), ("opposite", -4)]
    assert {score for _, score in of("COSINE", 0, 0, 0)} == {1}
    assert [it for _, it in of("DOT_PRODUCT", "3e38", 0, 0)] == [FLOAT_MAX, 0, -FLOAT_MAX]


def test_elements_are_rounded_to_32_bits_and_summed_in_64(tenants):
    tenant = tenant_with(tenants, third=(0.3, 0, 0), sum=(0, 2**24, 1))

    assert scores(tenants, tenant, "DOT_PRODUCT", "+1", "1.0", "01") == [
        ("sum", 2**24 + 1),
        ("third", 0.30000001192092896),
    ]


def test_it_follows_every_write(tenants):
    tenant, other = (
        tenant_with(tenants, a=(1, 0, 0), b=(1, 1, 0), c=(0, 1, 0)),
        tenant_with(tenants),
    )
    found = lambda of: [pk for pk, _ in scores(tenants, of, "COSINE", 1, 0, 0)]
    change = lambda pk, text, value: tenants.update(
        {"pk": {"S": pk}}, text, ExpressionAttributeValues={":x": value}
    )
    tenants.put({"pk": {"S": "no vector"}, **tenant})
    tenants.put({"pk": {"S": "no tenant"}, "v": vector(1, 0, 0)})
    assert (found(tenant), found(other)) == (["a", "b", "c"], [])

    change("a", "SET v[0] = :x", {"N": "-1"})
    assert found(tenant) == ["b", "c", "a"]
    change("b", "SET tenant = :x", other["tenant"])
    assert (found(tenant), found(other)) == (["c", "a"], ["b"])
    tenants.update({"pk": {"S": "c"}}, "REMOVE v")
    tenants.delete({"pk": {"S": "b"}})
    assert (found(tenant), found(other)) == (["a"], [])
    put = {"TableName": tenants.name, "Item": {"pk": {"S": "d"}, "v": vector(1, 0, 0), **tenant}}
    tenants.client.transact_write_items(TransactItems=[{"Put": put}])
    assert found(tenant) == ["d", "a"]


def test_the_condition_is_applied_before_the_nearest_are_taken(tenants):
    tenant = tenant_with(tenants, yearless=(0, 0, 0))
    for number in range(12):
        year = {"N": str(2000 + number // 10)}
        tenants.put({"pk": {"S": str(number)}, "v": vector(number, 0, 0), "year": year, **tenant})
    wanted = search(0, 0, 0, index="EUCLIDEAN", top_k=1, where=tenant | {"year": {"N": "2001.0"}})

    assert keys_of(tenants.call("SearchVectors", **wanted)) == ["10"]
    wanted[CONDITION] = "(:year = #year) and #tenant = :tenant"
    assert keys_of(tenants.call("SearchVectors", **wanted)) == ["10"]
    wanted["TopK"] = 2
    for text, nearest in (
        ("#year >= :year", ["10", "11"]),
        ("#year <> :year", ["0", "yearless"]),
        ("(#year IN (:year) OR NOT attribute_exists(#year))", ["10", "yearless"]),
    ):
        wanted[CONDITION] = f"#tenant = :tenant AND {text}"
        assert sorted(keys_of(tenants.call("SearchVectors", **wanted))) == nearest


def test_an_item_has_what_is_projected_and_its_vector_only_on_request(tenants):
    tenant, written = tenant_with(tenants), vector("0.1234567890123456789", -2, 3)
    keys = {"pk": {"S": "projected"}, "year": {"N": "1"}, **tenant}
    a, b = {"a": {"M": {"x": {"S": "1"}, "y": {"S": "2"}}}}, {"b": {"BOOL": True}}
    tenants.put(keys | a | b | {"v": written})

    def item(index, **members):
        answer = tenants.call(
            "SearchVectors", **search(1, 1, 1, index=index, where=tenant, **members)
        )
        return answer["SearchResults"][0]["Item"]

    assert (item("COSINE"), item("some"), item("keys")) == (keys | a | b, keys | a, keys)
    assert item("keys", ProjectionExpression="v, a, b") == {"v": written}
    assert item("some", ProjectionExpression="v[1], a.y, #tenant") == {
        "v": vector(-2),
        "a": {"M": {"y": {"S": "2"}}},
        **tenant,
    }


@pytest.mark.parametrize("mode", ["TOTAL", "INDEXES"])
def test_it_counts_the_bytes_that_it_examines_and_returns(make_table, mode):
    table = make_table(VectorIndexes=[vector_index(dimensions=300)])
    wanted = search(*[1] * 300, top_k=1, ReturnConsumedCapacity=mode)
    consumed = lambda **more: table.call("SearchVectors", **wanted, **more)["ConsumedCapacity"]

    assert consumed() == {"VectorSearchRequestBytes": 1024}
    for _ in range(3):
        table.stored(v=vector(*range(300)))
    with_vector = consumed(ProjectionExpression="pk, v")["VectorSearchRequestBytes"]
    assert with_vector > consumed()["VectorSearchRequestBytes"] > 3 * 1200


def test_the_table_may_be_named_by_its_arn(tenants):
    arn, tenant = (
        tenants.call("DescribeTable")["Table"]["TableArn"],
        tenant_with(tenants, a=(1, 1, 1)),
    )

    wanted = search(1, 1, 1, index="keys", where=tenant, TableName=arn)
    assert keys_of(tenants.call("SearchVectors", **wanted)) == ["a"]


def too(member, what, limit):
    return enveloped(constraint_without_value(member, f"have {what} than or equal to {limit}"))


def condition(text, **values):
    named = {f":{name}": value for name, value in values.items()}
    return {CONDITION: text} | ({"ExpressionAttributeValues": named} if named else {})


T = {"S": "t"}
NO_TEXT = "SerializationException: no message"
BAD_COMPARATOR = invalid(f"Invalid {CONDITION}: Invalid comparator used in {CONDITION}")
# Each is told before all that follow it.
IN_ORDER = [
    ({"TopK": "1"}, 'SerializationException: invalid type: string "1", expected i32 at line 1'),
    ({"SearchVector": [None]}, NO_TEXT),
    ({"TableName": ""}, too("TableName", "length greater", 1)),
    ({"IndexName": "ab"}, too("IndexName", "length greater", 3)),
    (
        {"TableName": "ab"},
        invalid(constraint("tableName", "ab", "have length greater than or equal to 3")),
    ),
    (
        {"ReturnConsumedCapacity": "X"},
        invalid(constraint("returnConsumedCapacity", "X", enum("INDEXES", "TOTAL", "NONE"))),
    ),
    (
        {"TopK": 101},
        invalid(
            "Provided TopK value '101' is out of valid range. The value must be between 1 and 100 "
            "inclusive"
        ),
    ),
    ({"SearchVector": [T]}, BAD_VECTOR),
    (
        condition("tenant > :p"),
        invalid(
            f"Invalid {CONDITION}: An expression attribute value used in expression is not "
            "defined; attribute value: :p"
        ),
    ),
    ({"TableName": "absent"}, NOT_FOUND),
]
ALONE = [
    ({"IndexName": None}, "SerializationException: invalid type: null, expected a string at line"),
    ({"SearchVector": {}}, "SerializationException: invalid type: map, expected a sequence at"),
    ({"TopK": 2**31}, invalid("invalid value: integer `2147483648`, expected i32 at line 1")),
    *(({"SearchVector": [it]}, NO_TEXT) for it in ({}, 1, "1", {"N": "1", "S": "1"}, {"N": 1})),
    ({CONDITION: "tenant = :t", "ExpressionAttributeValues": {":t": None}}, NO_TEXT),
    ({"IndexName": "i" * 256}, too("IndexName", "length less", 255)),
    ({"SearchVector": []}, too("SearchVector", "length greater", 1)),
    (search(*[1] * 4097), too("SearchVector", "length less", 4096)),
    ({"TopK": 0}, too("TopK", "value greater", 1)),
    *((search(1, 2, it), BAD_VECTOR) for it in ("NaN", "1e39", "1e400", "", "true", "1,2", " 1")),
    (
        condition("tenant = :t", t=T, u=T),
        invalid("Value provided in ExpressionAttributeValues unused in expressions: keys: {:u}"),
    ),
    (condition("tenant = "), invalid(f"Invalid {CONDITION}: Syntax error")),
    *(
        (condition(text, t=T), BAD_COMPARATOR)
        for text in (
            *("tenant > :t", "begins_with(tenant, :t)", "tenant = :t OR tenant = :t"),
            *("NOT tenant = :t", "tenant.a = :t", "size(tenant) = :t"),
            "tenant = :t AND tenant = :t",
        )
    ),
    ({"ProjectionExpression": "a, a"}, invalid("Invalid ProjectionExpression: Two document paths")),
    ({"IndexName": "cosine"}, invalid("The table does not have the specified index: cosine")),
    (
        search(1, 2, index="keys", where=OF_TENANT),
        invalid("Input search vector dimension 2 does not match vector index dimension 3"),
    ),
    ({}, invalid(f"{CONDITION} must be provided when SearchSchema has a HASH key")),
    (
        condition("tenant = :t AND a = :t", t=T),
        invalid(
            f"{CONDITION} must not contain any attributes that is not in SearchSchema. Invalid "
            "attribute: a"
        ),
    ),
    (
        search(1, 2, 3, index="keys", where={"year": {"N": "1"}}),
        invalid(f"{CONDITION} must have all HASH attributes in configured SearchSchema"),
    ),
    (
        condition("tenant = :t", t={"N": "1"}),
        invalid(
            f"Type of 'tenant' attribute in {CONDITION} (N) does not match type in search "
            "schema (S)"
        ),
    ),
    (condition("tenant = :t", t={"S": ""}), "ValidationException"),
]


@pytest.mark.parametrize("fault, said", IN_ORDER + ALONE)
def test_each_fault_has_its_refusal(tenants, fault, said):
    body = search(1, 2, 3, index="keys") | fault

    assert tenants.sent_refusal("SearchVectors", **body).startswith(said)


@pytest.mark.parametrize("first", range(len(IN_ORDER)))
def test_of_several_faults_the_first_is_told(tenants, first):
    body = search(1, 2, 3, index="keys")
    for fault, _ in reversed(IN_ORDER[first:]):
        body |= fault

    assert tenants.sent_refusal("SearchVectors", **body).startswith(IN_ORDER[first][1])


def test_missing_members_are_told_by_the_alphabet(connection):
    body = {}
    for name, member in sorted(search(1, TableName="absent").items()):
        said = refusal_of(connection.call("SearchVectors", body))
        assert re.fullmatch(
            rf"ValidationException: missing field `{name}` at line 1 column \d+", said
        )
        body[name] = member


def test_a_wrong_type_is_told_under_the_small_key(tenants):
    assert "message" in tenants.send("SearchVectors", **search(1, top_k=None)).body
