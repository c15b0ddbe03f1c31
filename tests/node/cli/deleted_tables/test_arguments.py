"""Neither command acts without a table's name."""

import pytest

from stator_node.cli import commands
from stator_node.cli.kubectl import command_line


@pytest.mark.parametrize("parse", [commands.parse, command_line.parse])
@pytest.mark.parametrize("words", ["purge", "purge T --as=N", "undelete --id=1", "undelete --as=N"])
def test_wrong_arguments_exit_with_2(parse, words):
    with pytest.raises(SystemExit, match="2"):
        parse(words.split())
