"""Trees are printed as texts that mean the same."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.errors import ValidationException
from stator_core.features.cache.dax.cbor import Malformed, Reader
from stator_core.features.cache.dax.expressions import Printer, pick
from stator_core.model.expressions.evaluate import compile_condition
from stator_core.model.expressions.substitutions import Layer, Substitutions
from support.dax_wire import AND, NOT, OR, SET, expression, path, projection, value

TREES = st.recursive(
    st.sampled_from("abc").map(lambda name: [11, path(name)]),  # attribute_exists
    lambda inner: (
        st.tuples(st.sampled_from((AND, OR)), inner, inner) | st.tuples(st.just(NOT), inner)
    ),
    max_leaves=8,
)


def holds(tree, item):
    code, *operands = tree
    if code == 11:
        return operands[0][1] in item
    each = [holds(operand, item) for operand in operands]
    return not each[0] if code == NOT else (all if code == AND else any)(each)


def compiled(tree):
    printer = Printer(Reader())
    text = printer.condition(expression(tree))
    substitutions = Substitutions.parse(printer.placeholders(), Layer.NEW)
    return compile_condition(text, "ConditionExpression", substitutions)


@given(TREES, st.sets(st.sampled_from("abc")))
def test_a_condition_keeps_its_grouping(tree, names):
    item = {name: {"N": "1"} for name in names}
    assert compiled(tree).matches(item) == holds(tree, item)


def test_a_double_negation_is_taken():
    assert compiled([NOT, [NOT, [11, path("a")]]]).matches({"a": {"N": "1"}})


def test_expressions_share_names_and_have_their_own_values():
    printer = Printer(Reader())
    actions = [[SET, path("a", 2), [26, path("b"), value(1)]], [22, path("c")], [22, path("b")]]

    assert printer.update(expression(actions, "unused", 7)) == "SET #0[2]=#1-:0 REMOVE #2,#1"
    assert printer.condition(expression([10, path("a"), [value(0)] * 2], "x")) == "#0 IN(:1,:1)"
    assert printer.placeholders() == {
        "ExpressionAttributeNames": {"#0": "a", "#1": "b", "#2": "c"},
        "ExpressionAttributeValues": {":0": {"N": "7"}, ":1": {"S": "x"}},
    }


def test_a_projection_asks_for_whole_lists_and_picks_from_them():
    sent = projection(path("l", 1, "x"), path("l", 0), path("l", 5), path("m", "n"))
    item = {"l": {"L": [{"N": "0"}, {"M": {"x": {"N": "1"}}}]}, "m": {"N": "2"}}

    text, paths = Printer(Reader()).projection(sent)

    assert text == "#0,#1.#2"
    assert [pick(item, each) for each in paths] == [{"N": "1"}, {"N": "0"}, None, None]


def test_paths_that_overlap_within_a_list_are_invalid():
    with pytest.raises(ValidationException, match="overlap"):
        Printer(Reader()).projection(projection(path("l", 1), path("l", 1, "x")))


@pytest.mark.parametrize(
    "tree", [1, [], [99, path("a")], [0, path("a")], value(1), [18, 1], [18, "a", 1], [10, 1, 2]]
)
def test_an_unknown_node_is_malformed(tree):
    with pytest.raises(Malformed):
        Printer(Reader()).condition(expression(tree, "only"))
