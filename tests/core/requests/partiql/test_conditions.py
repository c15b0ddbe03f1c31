"""What a WHERE clause is refused for."""

import pytest

from support.requests.statements import refusal

WHERE = "DELETE FROM t WHERE\n"
TYPE = "Incorrect operand type for operator or function; operator or function: "
REFUSED = {
    WHERE + "a < true AND b = b": TYPE + "<, operand type: BOOL",
    WHERE + "b = b AND a < true": "The first operand must be distinct from the remaining operands "
    "for this operator or function; operator: =, first operand: [b]",
    WHERE + "a + 1 = 2": "Unsupported operator in Condition Expression. Operator: +",
    WHERE + "size(a)": "WHERE clause must contain an expression that resolves to a boolean",
    WHERE + "NOT size(a)": TYPE + "NOT, operand type: N",
}


@pytest.mark.parametrize("text", REFUSED)
def test_the_first_fault_is_told_without_a_table(text):
    assert refusal(text) == REFUSED[text]
