"""Tokens, terms and clauses: what is read, and the words for what cannot be."""

from __future__ import annotations

import pytest

from stator_core.requests.partiql.grammar.parser import parse
from support.statements import refusal, request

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


def shape(term):
    inner = " ".join(map(shape, term.parts))
    return f"({term.text} {inner})" if inner else term.text or "/".join(map(str, term.elements))


@pytest.mark.parametrize(
    "text,tree",
    [
        ("not a = 1 and b != -2 Or c", "(OR (AND (NOT (= a 1)) (<> b -2)) c)"),
        ("a NOT BETWEEN 1 AND 2 AND b", "(AND (NOT (BETWEEN a 1 2)) b)"),
        ("a IS NOT null AND (b OR c IN [?, ?])", "(AND (NOT (NULL a)) (OR b (IN c 0 1)))"),
        ('@a . "b.""c"[ 2 ]/* ? */= -- ?\r\n' + r"'it''s\'", "(= a/b.\"c/2 it's\\)"),
        ("SIZE(status) < a-1", "(< (size status) (- a 1))"),
    ],
)
def test_operators_bind_and_quotes_hold_as_in_sql(text, tree):
    assert shape(parse(WHERE + text + ";").where) == tree


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_a_place_is_line_column_and_length(line_end):
    text = line_end.join(("SELECT *", "FROM Music", "WHERE a = 'long' LIMIT 250"))

    assert refusal(text) == "Unsupported clause: LIMIT at 3:24:3"


def test_a_thousand_parentheses_change_nothing():
    assert request(WHERE + "(" * 1000 + "a = 1" + ")" * 1000) == request(WHERE + "a = 1")


@pytest.mark.parametrize("start", [WHERE + "a = ", "UPDATE Music SET a = "])
@pytest.mark.parametrize(
    "opening,closing,times",
    [
        ("(", ")", 4000),
        ("[", "]", 1900),
        ("<<", ">>", 1900),
        ("NOT ", "", 1900),
        ("a+", "", 4000),
        ("size(", ")", 290),
        ("list_append(", ")", 600),
        ("a.", "", 4000),
    ],
)
def test_no_depth_exhausts_the_stack(start, opening, closing, times):
    assert "Member must" not in refusal(start + opening * times + "b" + closing * times)


def test_thousands_of_digits_are_no_integer():
    assert refusal(f"{WHERE}a[{'9' * 8000}] = 1").startswith("List index is not within")
    assert refusal(f"{WHERE}a = 1e{'9' * 8000}").startswith("Statement wasn't well formed")
