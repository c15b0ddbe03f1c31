"""The words of `stator migrate`, and their page."""

from __future__ import annotations

import re

import pytest

from stator_node.cli import commands
from support.blackbox import ROOT


@pytest.mark.parametrize(
    "words, complaint",
    [
        ("run Orders --share 25", "above 0 and at most 1"),
        ("run Orders --read-units nan", "above 0"),
        ("run Orders --workers 0", "from 1 to 256"),
        ("run Orders=", "no table's name"),
        ("run One=Same Two=Same", "named twice"),
        ("run One stator-migrations", "holds the progress"),
        ("run One Two --export folder", "of one table"),
        ("run One --export folder --back", "not allowed with"),
        ("run One --source-endpoint-url localhost", "https://HOST"),
    ],
)
def test_wrong_words_are_refused(words, complaint, capsys):
    with pytest.raises(SystemExit) as ended:
        commands.parse(["migrate", *words.split()])

    assert ended.value.code == 2 and complaint in capsys.readouterr().err


def test_the_reference_names_every_flag(capsys):
    for action in ("run", "status", "finish", "compare", "forget"):
        with pytest.raises(SystemExit):
            commands.parse(["migrate", action, "--help"])
    page = (ROOT / "docs" / "migration" / "reference.md").read_text()
    flags = set(re.findall(r"^  (--[a-z-]+)", capsys.readouterr().out, re.MULTILINE))

    assert flags == set(re.findall(r"`(--[a-z-]+)", page))
