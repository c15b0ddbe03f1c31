"""PartiQL through boto3, in one process and over three zones. In a statement, T is the table.

AWS: Developer Guide, "PartiQL - a SQL-compatible query language for Amazon DynamoDB".
"""

from __future__ import annotations

import re
import uuid
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from support import blackbox
from support.api.item_table import FAILED_CONDITION, NOT_FOUND, invalid
from support.requests.statements import asked
from support.requests.transaction_bodies import ALL_OLD, item
from support.table_bodies import index

TOTAL = {"ReturnConsumedCapacity": "TOTAL"}
FAILED = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
DUPLICATE = {"Code": "DuplicateItem", "Message": "Duplicate primary key exists in table"}
GONE = {"Code": "ResourceNotFound", "Message": "Requested resource not found"}
INSERT, SELECT = "INSERT INTO T VALUE {'pk': ?, 'n': 1}", "SELECT * FROM T WHERE pk = ?"
ADD, DELETE = "UPDATE T SET n = n + 1 WHERE pk = ?", "DELETE FROM T WHERE pk = ?"
MISSING = asked("DELETE FROM nowhere WHERE pk = 'a'")


@pytest.fixture(scope="module")
def client(url_of_clock):
    with closing(blackbox.boto3_client(url_of_clock)) as made:
        yield made


@pytest.fixture(scope="module")
def connection(url_of_clock):
    with closing(blackbox.Connection(url_of_clock)) as made:
        yield made


@pytest.fixture(scope="module")
def ranged(make_table):
    """Rows 0 to 4 of the partition `a`."""
    lean = index("lean", "pk", "down") | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
    table = make_table(range_key="N", more_keys={"down": "N"}, LocalSecondaryIndexes=[lean])
    for n in range(5):
        table.put(item(pk="a", sk=n, down=-n, odd=n % 2, text='],"LastEvaluatedKey":],'))
    return table


def on(table, text, *parameters, **members):
    return asked(re.sub(r"\bT\b", f'"{table.name}"', text), *parameters, **members)


def pages(table, *statement, **members):
    found = [table.client.execute_statement(**on(table, *statement, **members))]
    if token := found[0].get("NextToken"):
        found += pages(table, *statement, **members | {"NextToken": token})
    return found


def rows(*statement, **members):
    found = pages(*statement, ConsistentRead=True, **members)
    return [row for page in found for row in page["Items"]]


def failure(call, *arguments, **members):
    with pytest.raises(ClientError) as raised:
        call(*arguments, **members)
    return raised.value.response


def told(*call, **members):
    return "{Code}: {Message}".format(**failure(*call, **members)["Error"])


def test_insert_never_replaces_and_update_never_creates(table):
    pk = table.new_key()["pk"]

    assert told(rows, table, ADD + " AND attribute_not_exists(pk)", pk) == FAILED_CONDITION
    assert rows(table, DELETE + " AND n = 7 RETURNING ALL OLD *", pk) == []
    assert rows(table, INSERT, pk) == rows(table, ADD, pk) == []
    assert told(rows, table, INSERT, pk) == "DuplicateItemException: " + DUPLICATE["Message"]
    assert failure(rows, table, DELETE + " AND n = 7", pk, **ALL_OLD)["Item"] == item(pk=pk, n=2)
    assert rows(table, DELETE + " AND n = 2 RETURNING ALL OLD *", pk) == [item(pk=pk, n=2)]
    assert rows(table, SELECT, pk) == []
    assert told(table.client.execute_statement, **MISSING) == NOT_FOUND


def test_all_changes_see_the_item_as_it_was(table):
    key = table.stored(**item(a=1, b=2, c=3, l={"L": []}, s={"SS": ["x"]}, kept=0))
    text = """UPDATE T SET a = b, b = a - 5 REMOVE c SET l = list_append(l, ['y'])
        SET s = set_delete(s, <<'x'>>), t = set_add(t, ?) WHERE pk = ? RETURNING MODIFIED NEW *"""
    changed = item(a=2, b=-4, l={"L": [{"S": "y"}]}, t={"BS": [b"z"]})

    assert rows(table, text, {"BS": [b"z"]}, key["pk"]) == [changed]
    assert table.attributes(key) == changed | item(kept=0)


@pytest.mark.parametrize("where", ["pk = ?", "pk IN [?, 'none']", "NOT pk <> ?"])
def test_a_path_answers_under_its_last_part(table, where):
    inner = {"M": item(x=1)}
    pk = table.stored(m=inner, l={"L": [{"N": "0"}, inner]})["pk"]

    assert rows(table, f"SELECT m, m.x, l[1], z FROM T WHERE {where}", pk) == [
        {"m": inner, "x": {"N": "1"}, "l[1]": inner}
    ]
    assert rows(table, f"SELECT z FROM T WHERE {where}", pk) == [{}]


@pytest.mark.parametrize(
    "condition",
    [
        "v IS NULL AND v = NULL AND v IS NOT MISSING AND z IS MISSING AND z <> 1",
        "s IS STRING AND size(s) = 3 AND begins_with(s, 'a') AND contains(s, 'b')",
        "false = attribute_exists(z) AND true IN (contains(s, 'z'), attribute_type(s, 'S'))",
        "s NOT IN (1, 'x') AND 'b' BETWEEN s AND 'c' AND 1 IS NOT MISSING",
    ],
)
def test_conditions_find_what_they_say(table, condition):
    pk = table.stored(**item(v={"NULL": True}, s="abc"))["pk"]

    assert len(rows(table, f"{SELECT} AND {condition}", pk)) == 1
    assert rows(table, f"{SELECT} AND NOT ({condition})", pk) == []


@pytest.mark.parametrize(
    "rest,limit,expected",
    [
        ("", None, [("01234", 1)]),
        ("AND odd = 1", 2, [("1", 1), ("3", 1), ("", 1)]),
        ("AND sk <= 2", 3, [("012", 1)]),
        ("AND sk IN [2, -1, 1, 0]", 2, [("01", 3), ("2", 1)]),
        ("AND (sk < 2 OR sk > 2) ORDER BY sk DESC", 3, [("431", 2), ("0", 1)]),
        (f"AND sk IN {[*range(-8, 4)]}", 99, [("01", 10), ("23", 2)]),
    ],
)
def test_pages_count_rows_read_and_charge_each_branch(ranged, rest, limit, expected):
    members = {"ConsistentRead": True, **TOTAL} | ({"Limit": limit} if limit else {})

    found = pages(ranged, f"{SELECT} {rest}", "a", **members)

    keys = ["".join(row["sk"]["N"] for row in page["Items"]) for page in found]
    units = [page["ConsumedCapacity"]["CapacityUnits"] for page in found]
    assert list(zip(keys, units, strict=True)) == expected


def test_an_eventual_read_of_a_partition_gives_all_its_rows(ranged):
    expected = rows(ranged, SELECT, "a")

    blackbox.wait_for(lambda: pages(ranged, SELECT, "a")[0]["Items"] == expected or None, "5 rows")
    assert "empty string value" in told(pages, ranged, SELECT, "")


def test_a_page_ends_at_a_megabyte_over_all_its_branches(ranged):
    for n in range(4):
        ranged.put(item(pk="large", sk=n, text="x" * 390_000))

    def sizes(rest):
        found = pages(ranged, f"SELECT sk FROM T WHERE pk = 'large' {rest}", ConsistentRead=True)
        return [len(page["Items"]) for page in found]

    assert sizes("") == sizes("AND (sk < 2 OR sk >= 2)") == [3, 1]
    assert sizes("AND sk IN [0, 1, 2, 3]") == [2, 2]


def test_a_local_index_gives_what_it_holds_and_fetches_the_rest(ranged):
    text = "FROM T.lean WHERE pk = 'a' AND down < -2"

    assert rows(ranged, f"SELECT * {text}") == [item(pk="a", sk=n, down=-n) for n in (4, 3)]
    assert rows(ranged, f"SELECT odd {text}", Limit=1) == [item(odd=0), item(odd=1)]


def deep(levels):
    return {"L": [deep(levels - 1)]} if levels else {"N": "1"}


WIDE_CONDITIONS = {
    "long": (" AND ".join([f"z NOT IN ({','.join('1' * 100)})"] * 10),),
    "300 operators": ("NOT " * 297 + "z = 1",),
    "a test as a value": ("attribute_exists(z) = false",),
    "deep": ("z <> ?", deep(32)),
    "over 2 MB": ("z NOT IN (?, ?, ?, ?, ?, ?)", *["x" * 360_000] * 6),
}


@pytest.mark.parametrize("name", WIDE_CONDITIONS)
def test_no_limit_of_expressions_holds_for_a_where(client, table, ranged, name):
    condition, *values = WIDE_CONDITIONS[name]
    key = table.stored(**item(n=0))
    delete = on(table, f"{DELETE} AND {condition}", key["pk"], *values)

    assert len(rows(ranged, f"{SELECT} AND {condition}", "a", *values)) == 5
    assert rows(table, f"{ADD} AND {condition}", key["pk"], *values) == []
    client.execute_transaction(TransactStatements=[delete])
    assert table.get(key) is None


def test_no_limit_of_expressions_holds_for_changes_or_a_select_list(table):
    key = table.stored(**item(n=1))
    sums = ",".join(f"a{n}=n+n" for n in range(400))
    names = ",".join(f"a{n}" for n in range(900))

    rows(table, f"UPDATE T SET {sums} WHERE pk = ?", key["pk"])

    assert len(rows(table, f"SELECT {names} FROM T WHERE a0 = 2")[0]) == 400


def test_only_the_finished_item_is_measured(table):
    table.put(item(pk="f"))
    text = "UPDATE T SET v = ? WHERE pk = 'f'"

    assert rows(table, text, "x" * 409_596) == []
    assert "Item size to update has exceeded" in told(rows, table, text, "x" * 409_597)
    for write in (text, "INSERT INTO T VALUE {'pk': 'deep', 'v': ?}"):
        assert told(rows, table, write, deep(32)).startswith(invalid("Nesting Levels"))


def test_an_item_of_many_values_may_be_a_parameter(table):
    many = {"L": [{"NULL": True}] * 40_000}
    body = on(table, "INSERT INTO T VALUE {'pk': 'many', 'v': ?}", many)

    assert table.connection.call("ExecuteStatement", body).body == {"Items": []}


def test_each_statement_of_a_batch_ends_by_itself(client, table):
    one, two, three = (table.stored(**item(n=1, v="x" * 2000))["pk"] for _ in range(3))
    name = {"TableName": table.name}
    writes = [
        on(table, ADD + " RETURNING MODIFIED NEW *", one),
        on(table, INSERT, two),
        on(table, DELETE + " AND n = 7", three),
        MISSING,
    ]
    read = on(table, "SELECT n FROM T WHERE pk = ?", one, ConsistentRead=True)
    reads = [read, on(table, SELECT, "none"), on(table, SELECT + " AND n = 1", one)]

    written = client.batch_execute_statement(Statements=writes, **TOTAL)
    first, second, third = client.batch_execute_statement(Statements=reads)["Responses"]

    errors = [name | {"Error": DUPLICATE}, name | {"Error": FAILED}, {"Error": GONE}]
    assert written["Responses"] == [first, *errors]
    assert written["ConsumedCapacity"] == [name | {"CapacityUnits": 6}]
    assert (first, second) == (name | {"Item": item(n=2)}, name)
    assert "must specify the primary key" in third["Error"]["Message"]


@pytest.mark.parametrize(
    "second,in_batch,in_transaction",
    [
        (SELECT, "Read and write requests together", "both read and write operations"),
        (DELETE, "item keys contains duplicates", "multiple operations on one item"),
    ],
)
def test_several_statements_are_of_one_kind_and_of_different_items(
    client, table, second, in_batch, in_transaction
):
    key = table.new_key()
    both = [on(table, INSERT, key["pk"]), on(table, second, key["pk"])]

    assert in_batch in told(client.batch_execute_statement, Statements=both)
    assert in_transaction in told(client.execute_transaction, TransactStatements=both)
    assert table.get(key) is None


def test_a_transaction_commits_once_under_its_token(client, table, ranged):
    pk = table.stored(**item(n=1))["pk"]
    check = on(ranged, f"EXISTS({SELECT} AND sk = 1 AND odd = 1)", "a")
    call = {"ClientRequestToken": str(uuid.uuid4()), **TOTAL}
    reads = [on(table, SELECT, pk), on(table, SELECT, "none")]
    reads.append(on(ranged, "SELECT z FROM T WHERE pk = 'a' AND sk = 1"))

    for units in ("WriteCapacityUnits", "ReadCapacityUnits"):
        answer = client.execute_transaction(TransactStatements=[on(table, ADD, pk), check], **call)
        assert [each[units] for each in answer["ConsumedCapacity"]] == [2, 2]

    other = [on(table, DELETE, pk), check]
    assert "Mismatch" in told(client.execute_transaction, TransactStatements=other, **call)
    found = client.execute_transaction(TransactStatements=reads)["Responses"]
    assert found == [{"Item": item(pk=pk, n=2)}, {}, {"Item": {}}]


def test_a_cancelled_transaction_tells_every_reason_and_writes_nothing(client, table, ranged):
    one, two, three = (table.stored(**item(n=1))["pk"] for _ in range(3))

    def reasons(*others):
        statements = [on(table, ADD, one), *others]
        answer = failure(client.execute_transaction, TransactStatements=statements)
        return answer["CancellationReasons"][1:]

    assert reasons(
        on(table, INSERT, two, **ALL_OLD),
        on(table, ADD + " AND n = 7", three, **ALL_OLD),
        on(ranged, f"EXISTS({SELECT} AND sk = 1 AND odd = 0)", "a", **ALL_OLD),
    ) == [DUPLICATE, FAILED | {"Item": item(pk=three, n=1)}, FAILED]
    unfit = reasons(MISSING, on(ranged, DELETE, "a"), on(table, INSERT, two))
    assert [each["Code"] for each in unfit] == ["ResourceNotFound", "ValidationError", "None"]
    assert table.attributes({"pk": one}) == item(n=1)


@pytest.mark.parametrize(
    "text,words",
    [
        (ADD + " RETURNING ALL NEW *", "RETURNING clause is not supported in ExecuteTransaction."),
        (f"EXISTS({SELECT})", "EXISTS() must contain a single item read with additional condition"),
        ("EXISTS(SELECT * FROM T.lean)", "Operations on indices are not supported in transactions"),
        ("SELECT * FROM T.lean", "Reads on indices are not supported within transactions."),
    ],
)
def test_a_transaction_names_the_statement_that_it_refuses(client, table, text, words):
    refusal = told(client.execute_transaction, TransactStatements=[MISSING, on(table, text, "a")])

    assert refusal == invalid(f"Validation failed in TransactStatements[1]: {words}")
