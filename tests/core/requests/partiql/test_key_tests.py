"""Which conditions of a WHERE clause a Query can go by."""

import pytest

from stator_core.requests.partiql.key_tests import key_test, paths_in
from stator_core.requests.partiql.statement import read_statement
from support.requests.statements import refusal


def statement(where):
    return read_statement(f"SELECT * FROM Music WHERE {where}", [])


@pytest.mark.parametrize(
    "where, operator",
    [
        ("1 < a", ">"),
        ("1 <= a", ">="),
        ("1 > a", "<"),
        ("1 >= a", "<="),
        ("a <> 1", None),
        ("a = b", None),
        ("a.b = 1", None),
        ("a BETWEEN 1 AND b", None),
        ("begins_with(a[0], 'x')", None),
    ],
)
def test_a_whole_attribute_is_compared_with_values_as_if_it_stood_on_the_left(where, operator):
    found = key_test(statement(where).where)

    assert (found and found.operator) == operator


def test_every_path_is_found_because_policies_limit_the_attributes():
    read = statement("NOT (size(a) > 1 OR b.x BETWEEN c AND d) AND contains(e, f)")

    assert {read.operands.names[it.elements[0]] for it in paths_in(read.where)} == set("abcdef")


@pytest.mark.parametrize("rest", ["pk[0] FROM Music", "* FROM Music WHERE NOT pk.a = 1"])
def test_a_path_into_a_key_is_refused(rest):
    assert refusal(f"SELECT {rest}").endswith("Key pk")
