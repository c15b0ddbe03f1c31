"""The words of `stator triggers`."""

import pytest

from stator_node.cli.commands import parse


@pytest.mark.parametrize("words", ["--endpoint-url {} purge u", "purge u --endpoint-url {}"])
def test_a_purge_goes_to_the_named_server_wherever_the_flag_stands(words):
    settings = parse(["triggers", *words.format("http://pool.test").split()])

    assert (settings.action, settings.uuid, settings.endpoint_url) == (
        "purge",
        "u",
        "http://pool.test",
    )


@pytest.mark.parametrize(
    "words, complaint", [("purge", "required: UUID"), ("redrive u --table Music", "--table")]
)
def test_dead_letters_are_named_by_one_trigger_alone(words, complaint, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["triggers", *words.split()])
    assert complaint in capsys.readouterr().err.splitlines()[-1]
