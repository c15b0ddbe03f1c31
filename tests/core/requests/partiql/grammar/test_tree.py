"""Walking over the terms of a statement."""

import sys

from stator_core.requests.partiql.grammar.parser import parse
from stator_core.requests.partiql.grammar.tree import Kind, Term

WHERE = parse("SELECT * FROM t WHERE f(g(a), [1, {'b': ?}], c)").where


def test_terms_come_in_the_order_of_the_text_and_a_constant_is_one():
    assert [term.token.text for term in WHERE.walk()] == ["f", "g", "a", "[", "c"]


def test_a_tree_may_be_deeper_than_pythons_stack():
    term, depth = WHERE, sys.getrecursionlimit() + 1
    for _ in range(depth):
        term = Term(Kind.OPERATOR, term.token, "NOT", [term])

    assert sum(each.kind is Kind.OPERATOR for each in term.walk()) == depth
