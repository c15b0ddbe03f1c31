"""Wrong arguments of `stator log-level` say what to change."""

import pytest

from stator_node.cli.commands import parse


@pytest.mark.parametrize(
    "words, said",
    [("loud", "debug"), ("debug --minutes=0", "1 to 1440"), ("--minutes=5", "needs a level")],
)
def test_wrong_arguments_are_explained(words, said, capsys):
    with pytest.raises(SystemExit):
        parse(["log-level", *words.split()])
    assert said in capsys.readouterr().err
