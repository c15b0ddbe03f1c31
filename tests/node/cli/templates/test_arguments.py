"""The words of `stator apply`, and of templates for `stator local`."""

from __future__ import annotations

from pathlib import Path

import pytest

from stator_node.cli import commands
from stator_node.features.templates.settings import TemplateSettings


def test_templates_and_parameters_are_repeated():
    words = "local --template a --template b --parameter A=b=c --parameter E= --run-functions"

    wanted = TemplateSettings((Path("a"), Path("b")), (("A", "b=c"), ("E", "")), True)
    assert commands.parse(words.split()).of(TemplateSettings) == wanted
    assert commands.parse(["local"]).of(TemplateSettings) is None


@pytest.mark.parametrize(
    "words, said",
    [
        ("local --run-functions", "need --template"),
        ("apply a --parameter secret", "write NAME=VALUE"),
        ("apply a --output manifests --dry-run", "asks no server"),
        ("apply a --pool other", "need --output manifests"),
        ("apply a --output manifests --pool Other", "no name of a StoragePool"),
    ],
)
def test_wrong_words_are_refused(words, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        commands.parse(words.split())

    told = capsys.readouterr().err
    assert said in told and "secret" not in told
