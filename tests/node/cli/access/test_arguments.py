"""The words of `stator access explain`."""

import pytest

from stator_node.cli.commands import parse


def parsed(words):
    return parse(["access", "explain", "GetItem", *words.split()])


def test_a_context_key_may_be_repeated_and_its_value_may_be_any_text():
    assert parsed("--user ann --context k=a=b --context k=").context == [("k", "a=b"), ("k", "")]


@pytest.mark.parametrize(
    "words, complaint",
    [
        ("", "--user --role is required"),
        ("--user ann --role app", "not allowed with"),
        ("--user ann --resource Music --request {}", "not allowed with"),
        ("--user ann --context k", "k is not KEY=VALUE"),
        ("--user ann --context =v", "=v is not KEY=VALUE"),
    ],
)
def test_an_unclear_question_is_refused(words, complaint, capsys):
    with pytest.raises(SystemExit, match="2"):
        parsed(words)
    assert complaint in capsys.readouterr().err
