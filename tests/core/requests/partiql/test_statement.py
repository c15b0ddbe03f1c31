"""What a statement is refused for before its table is looked up."""

from __future__ import annotations

import pytest

from support.requests.statements import refusal

WHERE, VALUE = "DELETE FROM t WHERE\n", "INSERT INTO t VALUE\n"
REFUSED = {
    "a": "Unsupported operation: Id",
    "CASE WHEN a THEN 1 END": "Unsupported operation: SearchedCase",
    "DROP TABLE t": "Unsupported operation: DropTable",
    "EXISTS(SELECT * FROM t)": "EXISTS can only be used in ExecuteTransaction write requests.",
    "REMOVE a": "Only select from a single table or index is supported.",
    "SELECT * FROM a.b.c": "A path may contain at most 2 components in the FROM clause",
    'SELECT * FROM ""': "Path component cannot be an empty string",
    "SELECT a.y, y FROM t": "Duplicate identifiers in select clause: y",
    WHERE + "a = a AND b = ?": "Number of parameters in request and statement don't match.",
    WHERE + "a[-12] = 1": "List index is not within the allowable range; index: [-12] at 2:4:2",
    WHERE + "a = 1 RETURNING ALL NEW *": "Invalid returning clause: RETURNING ALL NEW *. "
    "Only RETURNING ALL OLD * is allowed in DELETE statements.",
    VALUE + "{'a': word}": "Unsupported data type: word under key root at 2:7:4",
    VALUE + "{'a': <<>>}": "Empty bags are not supported",
    VALUE + "{'a': <<1, 'b'>>}": "Unsupported data type in Bag. DynamoDB only supports either "
    "numbers or strings in bags",
    VALUE + "{'a': {'b': [0, 1e126]}}": "Number overflow. Attempting to store a number with "
    "magnitude larger than supported range under root.b[1]",
    VALUE + "{} RETURNING ALL OLD *": "RETURNING is not supported in INSERT",
}


@pytest.mark.parametrize("text", REFUSED)
def test_the_first_fault_is_told_without_a_table(text):
    assert refusal(text) == REFUSED[text]


def test_too_many_operators_are_always_301():
    assert refusal(WHERE + "NOT " * 400 + "a = 1").endswith("operator count: 301")
