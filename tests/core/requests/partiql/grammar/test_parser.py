"""The words for a statement that cannot be read."""

from __future__ import annotations

import pytest

from support.requests.statements import refusal

WHERE = "SELECT * FROM Music WHERE "
MALFORMED = {
    "": ["a = 'b", '"a = 1', "a = 1 /* b", "#a = 1", "é = 1", "a = 1..2", "a = 1e", "a = 1e+"],
    "Unexpected token after expression": ["a = 1 b", "a = 1)", "a LIKE 'b'"],
    "Unexpected token after semicolon. (Only one query is allowed.)": ["a = 1; b"],
    "Unexpected term": ["", "a = .", "desc = 1", "a IN ()", "a = [1,]"],
    "Unexpected keyword": ["size = 1", "a = Table", "case = 1"],
    "Unexpected operator": ["a = AND", "a == 1"],
    "Invalid path dot component": ["a.value = 1"],
    "Expected BY after ORDER": ["a = 1 ORDER a"],
    "Expected RIGHT_BRACKET": ["a = [1", "a[0 = 1"],
    "Expected RIGHT_CURLY": ["a = {'b': 1"],
    "Expected RIGHT_PAREN": ["(a = 1", "foo(a"],
    "Expected RIGHT_DOUBLE_ANGLE_BRACKET": ["a = <<1"],
    "Missing right-hand side expression of infix operator": ["a =", "a = 1 OR"],
    "Expected AND keyword": ["a BETWEEN 1 OR 2"],
    "Expected expression after AND": ["a BETWEEN 1 AND"],
    "Expected type name": ["a IS NOT 1"],
}


@pytest.mark.parametrize(
    "text,reason",
    [
        *((WHERE + text, reason) for reason, texts in MALFORMED.items() for text in texts),
        (WHERE + "a = 0.01e-2147483647", ""),
        ("SELET * FROM Music", "Expected data manipulation"),
        ("UPDATE Music WHERE pk = 'a'", "Expected data manipulation"),
        ("UPDATE Music REMOVE a, b", "Unexpected token after expression"),
        ("UPDATE Music SET value = 1", "Expected identifier for simple path"),
        ("SELECT *", "Expected FROM after SELECT list"),
        ("DELETE Music", "Expected FROM after DELETE"),
        ("INSERT INTO Music VALUES {}", "Expected LEFT_PAREN for row value constructor"),
    ],
)
def test_a_malformed_statement_is_refused(text, reason):
    assert refusal(text) == "Statement wasn't well formed, can't be processed: " + reason
