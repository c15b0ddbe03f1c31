"""Finalizing cannot be undone, so only its whole word asks for it."""

import pytest

from stator_node.cli import commands


@pytest.mark.parametrize("words", [[], ["final"]])
def test_the_action_must_be_named_in_full(words):
    with pytest.raises(SystemExit, match="2"):
        commands.parse(["upgrade", *words])
