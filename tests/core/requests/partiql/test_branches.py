"""Which keys a SELECT reads, and in which order."""

from __future__ import annotations

import pytest

from stator_core.requests.partiql.members import StatementRequest
from stator_core.requests.partiql.plans import Plans
from support.requests.statements import refusal, serving

FROM = "SELECT * FROM Indexed"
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
