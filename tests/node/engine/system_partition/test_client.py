"""When a supervisor counts the system partition as reachable."""

from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.records import first_state
from stator_node.engine.system_partition.client import SystemClient


@pytest.mark.parametrize(
    "voters, linked, has_majority",
    [("abc", "ab", True), ("abc", "ad", False), ("ab", "a", False), ("", "abc", False)],
)
def test_it_needs_links_to_more_than_half_of_the_voters(voters, linked, has_majority):
    partition = first_state(tuple(voters)).descriptor if voters else None
    links = SimpleNamespace(is_up=linked.__contains__)
    view = SimpleNamespace(links=links, partition_of=lambda *_: partition)

    assert SystemClient(SimpleNamespace(view=view)).has_majority() is has_majority
