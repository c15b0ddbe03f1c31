"""What its table makes a SELECT refuse."""

from __future__ import annotations

import pytest

from support.requests.statements import refusal

FROM = "SELECT * FROM Indexed"
OVERLAP = "Overlapping conditions with range keys are not supported in where clause"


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
