"""Abbreviations of released flags, beside flags that came later."""

from pathlib import Path

import pytest

from stator_node.cli import commands
from stator_node.cli.abbreviations import Parser


@pytest.mark.parametrize("words", [["--acces", "k"], ["--acce=k"], ["--access-", "k"]])
def test_what_the_second_release_made_ambiguous_means_what_it_did(words):
    assert commands.parse(["local", *words]).access_keys == Path("k")


def test_a_new_flag_takes_no_abbreviation_and_has_its_own():
    parser = Parser(prog="stator")
    local = parser.add_subparsers().add_parser("local")
    for flag in ("--folder", "--folder-mode", "--follow"):
        local.add_argument(flag)
    local.add_argument("rest", nargs="*")

    parsed = parser.parse_args(["local", "--fo", "a", "--folder-m=b", "--foll=c", "--", "--fo"])

    assert vars(parsed) == {"folder": "a", "folder_mode": "b", "follow": "c", "rest": ["--fo"]}


def test_what_was_always_ambiguous_still_is(capsys):
    with pytest.raises(SystemExit):
        commands.parse(["local", "--tls", "x"])

    assert "ambiguous option" in capsys.readouterr().err
