"""The words of `stator archive` and `stator rehearse`, and their page."""

import pytest

from docs.pages import options_in_help
from stator_node.cli import commands


@pytest.mark.parametrize("text", ["2026-03-01T12:00:00Z", "2026-03-01 13:00+01:00", "1772366400.0"])
def test_a_time_is_taken_as_tools_print_it(text):
    assert (
        commands.parse(["archive", "restore", "B", "--table", "A", "--time", text]).time
        == 1772366400
    )


@pytest.mark.parametrize(
    "words, said",
    [
        ("archive restore B", "--table --backup --all is required"),
        ("archive restore --table A", "required: NEW_TABLE"),
        ("archive restore B --all", "every table keeps its name"),
        ("archive restore B --table A --owner ab", "--owner goes with --all"),
        ("archive restore B --table A --time 2026-03-01T12:00", "no time with a zone"),
        ("archive restore B --table A --time 20260301", "no time with a zone"),
        ("archive restore B --table A --time yesterday", "no time with a zone"),
        ("archive restore B --backup A --time 1772366400", "go with --table"),
        ("archive list --endpoint-url localhost:8000", "no endpoint"),
        ("archive list --endpoint-url http://localhost:80000", "no endpoint"),
        ("rehearse A --every 6", "no period"),
        ("rehearse A --every 0s", "no period"),
    ],
)
def test_wrong_words_are_named(words, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        commands.parse(words.split())

    assert said in capsys.readouterr().err


def test_help_explains_every_option():
    for words in ("archive status", "archive list", "archive restore", "rehearse"):
        assert all(options_in_help(commands.parse, words).values())
