"""How operators bind, and how deep terms may be."""

from __future__ import annotations

import pytest

from stator_core.requests.partiql.grammar.parser import parse
from support.requests.statements import refusal, request

WHERE = "SELECT * FROM Music WHERE "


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
