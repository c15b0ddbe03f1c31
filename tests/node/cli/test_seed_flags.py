"""`--seed`, and the options that follow one."""

from __future__ import annotations

from pathlib import Path

import pytest

from stator_node.cli import commands
from stator_node.roles.settings import SeedFile


def test_an_option_belongs_to_the_seed_before_it():
    words = ["--seed=A=a=1.csv", "--seed-option=numbers=x,y", "--seed=B=b.json"]
    assert commands.parse(["local", *words]).seed_files == (
        SeedFile("A", Path("a=1.csv"), (("numbers", "x,y"),)),
        SeedFile("B", Path("b.json")),
    )


@pytest.mark.parametrize(
    "words, said",
    [
        (["--seed=a.csv"], "is no TABLE=FILE"),
        (["--seed-option=totals=drop"], "must come after"),
        (["--seed=A=a", "--seed-option=drop"], "is no NAME=VALUE"),
    ],
)
def test_wrong_words_are_refused(words, said, capsys):
    with pytest.raises(SystemExit):
        commands.parse(["local", *words])
    assert said in capsys.readouterr().err
