"""The order in which the steps of an expression run."""

import pytest

from stator_core.features.monitoring.cloudwatch.formulas import parse


@pytest.mark.parametrize(
    "text, steps",
    [
        ("a / b * c", "a b / c *"),
        ("a ^ b ^ c", "a b c ^ ^"),
        ("a ^ -b", "a b negate ^"),
        ("a || b && c <= d + e", "a b c d e + <= AND OR"),
        ("IF(a, [b, c])", "a b c [] IF"),
    ],
)
def test_operands_come_before_their_operator(text, steps):
    assert " ".join(step[0] for step in parse(text)) == steps


@pytest.mark.parametrize("text", ["", "a negate b", "SUM(a,)", "[a)", "SUM"])
def test_anything_else_is_refused(text):
    with pytest.raises(ValueError, match=r"not expected here|ends too soon"):
        parse(text)
