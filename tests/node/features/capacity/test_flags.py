"""`--prices` reaches the servers that estimate costs."""

from pathlib import Path

import pytest

from stator_node.cli.commands import parse
from stator_node.features.capacity.flags import prices_of


@pytest.mark.parametrize("words", ["local", "supervisor --folder=f --cluster-id=c --seeds=a:1"])
def test_the_price_file_is_stators_own_unless_one_is_named(words):
    assert prices_of(parse(words.split())) is None
    assert prices_of(parse([*words.split(), "--prices=ours"])) == Path("ours")
