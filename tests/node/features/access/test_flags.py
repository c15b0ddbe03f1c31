"""The audit's flags that do not go together."""

from __future__ import annotations

import pytest

from stator_node.cli import commands


@pytest.mark.parametrize(
    "words, said",
    [
        ("--audit-data reads", "needs --audit"),
        ("--audit a --audit-values all", "need --audit-data"),
        ("--audit a --audit-data reads,everything", "'everything' is not one of"),
        ("--audit table:a/b", "'a/b', which no table"),
    ],
)
def test_wrong_flags_are_refused(words, said, capsys):
    with pytest.raises(SystemExit):
        commands.parse(["local", *words.split()])

    assert said in capsys.readouterr().err
