"""PartiQL, by HTTP."""

import json
import re

import pytest

from support.access.access_policies import allow
from support.console.console_items import (
    DIGITS,
    HOSTILE,
    button_of,
    fields_of,
    named,
    put,
    signed_in,
    stored,
)


def found_in(shown):
    return re.findall(r'aria-label="Edit (\d+)"', shown.html)


def test_a_select_pages_forward_and_back(visitor, create_table, connection):
    put(connection, table := create_table(), *named(120))

    def turned(shown, label):
        return visitor.post("/partiql", **fields_of(shown), **button_of(shown, label))

    first = visitor.post("/partiql", statement=f'SELECT *\nFROM "{table}"')
    third = turned(second := turned(first, "Next"), "Next")

    assert len({*found_in(first), *found_in(second), *found_in(third)}) == 120
    assert "Page 3" in third.text and button_of(third, "Next") == {"turn": ""}
    assert found_in(turned(third, "Previous")) == found_in(second)
    assert found_in(turned(second, "Previous")) == found_in(first)
    rare = visitor.post("/partiql", statement=f'SELECT * FROM "{table}" WHERE n = 7')
    assert found_in(rare) == ["0007"] or button_of(rare, "Next")["turn"]


def test_a_write_takes_exact_parameters_and_a_link_runs_nothing(visitor, create_table, connection):
    statement = f"""INSERT INTO "{(table := create_table())}" VALUE {{'pk': ?, 'n': ?}}"""
    fields = {"statement": statement, "parameters": f"[{json.dumps(HOSTILE)}, {DIGITS}]"}

    assert statement in visitor.get("/partiql", **fields).text and stored(connection, table) == []
    shown = visitor.post("/partiql", **fields)

    assert shown.text.startswith("Done Write units: 1 ") and "<img src=x" not in shown.html
    assert stored(connection, table) == [{"pk": {"S": HOSTILE}, "n": {"N": DIGITS}}]


def test_a_user_needs_only_the_statement_s_permission(console, url, create_table, connection):
    put(connection, table := create_table(), *named(1))
    user = signed_in(console.url, url, table, allow("dynamodb:PartiQLSelect"))

    assert "0000" in user.post("/partiql", statement=f'SELECT * FROM "{table}"').text
    assert user.post("/partiql", statement=f"DELETE FROM \"{table}\" WHERE pk='a'").status == 403


@pytest.mark.parametrize(
    "fields, said",
    [
        ({"statement": " "}, "The statement is missing."),
        ({"statement": "SELEKT"}, "ValidationException"),
        ({"statement": "a", "parameters": "[1,]"}, "Parameters: Line 1, column 3"),
        ({"statement": "a", "parameters": "1"}, "Write them as an array"),
        ({"statement": "a", "turn": "x"}, "There is no such page."),
    ],
)
def test_wrong_input_is_named(visitor, fields, said):
    assert said in visitor.post("/partiql", **fields).text
