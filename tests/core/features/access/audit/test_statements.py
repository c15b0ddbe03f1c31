"""The audit shows a PartiQL statement without its values."""

from __future__ import annotations

import pytest

from stator_core.features.access.audit.statements import REDACTED, seen


@pytest.mark.parametrize(
    "text, shown",
    [
        ("SELECT a FROM \"T.1\" WHERE b='x''y' -- z", 'SELECT a FROM "T.1" WHERE b=#'),
        ("INSERT INTO T /* z */ VALUE {'a': [1, true, ?]}", "INSERT INTO T VALUE {#: [#, #, ?]}"),
        ('DELETE FROM T WHERE a = 1 AND "b" = "meant"', 'DELETE FROM T WHERE a = # AND "b" = #'),
        ("SELECT * FROM T WHERE a = it's", "#"),
    ],
)
def test_a_statement_is_shown_without_values(text, shown):
    assert seen(text).text == shown.replace("#", REDACTED)
