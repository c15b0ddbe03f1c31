"""Valid PartiQL that DynamoDB does not run."""

import pytest

from support.requests.statements import refusal

WHERE = "DELETE FROM t WHERE\n"
REFUSED = {
    "SELECT * FROM t u WHERE f(a)": "Aliasing is not supported",
    "SELECT COUNT(*) FROM t u": "Unexpected path component at 1:8:5",
    "SELECT * FROM t ORDER BY a.b": "Argument to ORDER BY must be of type VariableReference. "
    "Type: PATH at 1:26:1",
    WHERE + "a = a AND b = ? AND foo(a)": "Unrecognized function: foo at 2:21:3",
    WHERE + "EXISTS(SELECT * FROM t)": "Unsupported token in expression: SELECT at 2:8:6",
    WHERE + "a = MISSING": "MISSING must be compared using IS operator",
    WHERE + "list_append(a, b) = c": "Unrecognized function: list_append at 2:1:11",
    "UPDATE t SET a = size(b) WHERE foo(a)": "Unrecognized function: size at 1:18:4",
}


@pytest.mark.parametrize("text", REFUSED)
def test_the_first_unsupported_thing_in_the_text_is_named(text):
    assert refusal(text) == REFUSED[text]
