"""What a SELECT reads, in which order, and what its table makes it refuse."""

from __future__ import annotations

import pytest

from stator_core.requests.partiql.members import StatementRequest
from stator_core.requests.partiql.plans import Plans
from support.statements import refusal, serving

FROM = "SELECT * FROM Indexed"
OVERLAP = "Overlapping conditions with range keys are not supported in where clause"
HUNDRED = f"pk IN {[str(n) for n in range(100)]}"


def reads(rest):
    plans = Plans(serving)
    known, values = plans.read(StatementRequest(FROM + rest))
    return ", ".join(
        " ".join([read.operation, *(values[name][key.type] for key, name in read.key_values)])
        for read in plans.plan(known).reads(values)
    )


@pytest.mark.parametrize(
    "where,expected",
    [
        ("sk = 1 AND ('x' = pk AND c = 1)", "GetItem x 1"),
        ("pk IN ['x'] AND pk = 'x' AND (c = 1 OR d = 2)", "Query x"),
        ("pk = 'x' AND sk BETWEEN 1 AND 2", "Query x 1 2"),
        ("pk = 'x' AND sk IN (10, 2) AND sk IN (10, 2)", "GetItem x 2, GetItem x 10"),
        ("pk = 'y' OR pk = 'x' AND (3 < sk OR sk = 3)", "GetItem x 3, Query x 3, Query y"),
        ("pk IN ['x', 'y'] ORDER BY pk DESC", "Query y, Query x"),
        ("pk = 'x' AND sk IN [1, 2] ORDER BY pk", "GetItem x 2, GetItem x 1"),
        ("sk = 1", "Scan"),
        ("pk = c", "Scan"),
        ("pk > 'x'", "Scan"),
        ("pk = true OR c = 1", "Scan"),
        ("pk = 'x' AND sk <> 1", "Scan"),
        ("pk = 'x' AND NOT sk = 1", "Scan"),
        ("pk = 'x' AND sk > 1 AND sk < 5", "Scan"),
    ],
)
def test_the_where_decides_what_is_read(where, expected):
    assert reads(" WHERE " + where) == expected


def test_an_index_is_read_by_its_own_key():
    assert (reads(".lean WHERE b = 'x'"), reads(".lean WHERE pk = 'x'")) == ("Query x", "Scan")


def test_a_scan_may_have_any_number_of_branches():
    assert reads(f" WHERE ({HUNDRED} OR c = 1) AND sk IN {[*range(100)]}") == "Scan"
    assert reads(" WHERE " + " AND ".join(["(pk = 'x' OR c = 1)"] * 70)) == "Scan"
    assert refusal(f"{FROM} WHERE {HUNDRED} AND sk IN {[*range(100)]}").startswith("Too many")


@pytest.mark.parametrize(
    "rest,words",
    [
        (" WHERE pk IN ['x', 'y', 'x']", OVERLAP),
        (" WHERE pk = 'x' AND (sk <= 5 OR sk >= 5)", OVERLAP),
        (" WHERE pk = 'x' AND c = 1 OR pk = 'x' AND sk = 7", OVERLAP),
        (f" WHERE pk = 'x' AND sk IN {[*range(51)]}", "Too many decomposed read operations"),
        (" WHERE pk = 1", "should match its data type in table's schema: Key pk"),
        (" WHERE pk = 'x' AND sk = []", "must be of type S, N, or B. Key name: sk, Key type: L"),
        (" WHERE pk IN ['x', '']", "cannot contain an empty string value. Key: pk"),
        (" WHERE sk.c = 1", "are not allowed: Key sk"),
        (" ORDER BY c", "Attribute c in ORDER BY clause must be part of the primary key"),
        (" ORDER BY sk", "Must have WHERE clause"),
        (" WHERE c = 1 ORDER BY sk", "Must have at least one non-optional hash key condition"),
        (" WHERE pk IN ['x', 'y'] ORDER BY sk", "Must have hash key in ORDER BY clause"),
        (".other", "The table does not have the specified index"),
        (".several", "multi-attribute HASH keys"),
        (".lean WHERE b = 'x' AND NOT c = 1", "one or more filter attributes: [c]"),
    ],
)
def test_a_select_must_fit_its_table(rest, words):
    assert words in refusal(FROM + rest)


def test_the_index_is_checked_before_the_select_list_and_read_eventually():
    assert "multi-attribute" in refusal("SELECT COUNT(*) FROM Indexed.several")
    assert refusal(FROM + ".lean", ConsistentRead=True).startswith("Strongly consistent read is")
