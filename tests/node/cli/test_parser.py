"""Flags are written out."""

import pytest

from stator_node.cli import commands
from stator_node.cli.kubectl import command_line


@pytest.mark.parametrize(
    "parse, line",
    [
        (commands.parse, "local --fold data"),
        (commands.parse, "archive list --endpoint http://localhost"),
        (command_line.parse, "status --outp json"),
    ],
)
def test_an_abbreviated_flag_is_refused_by_its_name(parse, line, capsys):
    with pytest.raises(SystemExit) as end:
        parse(line.split())

    assert end.value.code == 2
    assert f"unrecognized arguments: {line.split()[-2]}" in capsys.readouterr().err


@pytest.mark.parametrize("flag", ["--endpoint", "--endpoint-url"])
def test_the_console_takes_its_endpoint_by_two_names(flag):
    assert commands.parse(["console", flag, "http://there:1"]).endpoint == "http://there:1"
