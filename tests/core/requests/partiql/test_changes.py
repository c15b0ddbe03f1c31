"""What a SET clause is refused for."""

import pytest

from support.requests.statements import refusal

SET = "UPDATE t SET\n"
TYPE = "Incorrect operand type for operator or function; operator or function: "
REFUSED = {
    SET + "a = a * 2": "Unsupported operator in Update Expression. Operator: *",
    SET + "a = list_append(a, 1)": TYPE + "list_append, operand type: N",
    SET + "a = set_add(a)": "SET_ADD must have exactly two arguments at 2:5:7",
    SET + "a = set_delete(b, <<1>>)": "The first argument to SET_DELETE must equal the assignment "
    "value at 2:5:10",
    SET + "a = set_add(a, 1)": "The second argument to SET_ADD must be a value with type SET "
    "at 2:13:1",
}


@pytest.mark.parametrize("text", REFUSED)
def test_the_first_fault_is_told_without_a_table(text):
    assert refusal(text) == REFUSED[text]
