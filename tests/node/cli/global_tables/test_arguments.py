"""The words of `stator regions`."""

import pytest

from stator_node.cli.commands import parse


@pytest.mark.parametrize(
    "words, complaint",
    [
        ("give-up --table Music", "required: REGION"),
        ("conflicts", "required: TABLE"),
        ("evacuate west --table Music", "--table"),
        ("pause west --accept-loss", "--accept-loss"),
    ],
)
def test_an_action_needs_its_subject_and_takes_no_flag_that_it_would_ignore(
    words, complaint, capsys
):
    with pytest.raises(SystemExit, match="2"):
        parse(["regions", *words.split()])
    assert complaint in capsys.readouterr().err.splitlines()[-1]
