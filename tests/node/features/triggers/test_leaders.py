"""When a supervisor sends the definitions of triggers, and when it believes that all have them."""

from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.partitions.descriptor import HashRange
from stator_core.features.triggers.trigger import Definition, Settings
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.transport.frame_format import Status
from stator_node.features.triggers.leaders import ClusterLeaders
from stator_node.pending import as_pending
from support.virtual_time import run

DEFINITION = Definition("uuid", "f", Settings(), None)
FAILURE = next(each for each in Status if each is not Status.RESULT)


class StorageNode:
    """`told` counts the requests that had definitions."""

    def __init__(self, status=Status.RESULT, *, remembers=True):
        self._status, self._remembers, self._version, self.told = status, remembers, None, 0

    def answer(self, asked):
        if "definitions" in asked:
            self.told += 1
            self._version = asked["version"] if self._remembers else None
        body = orjson.dumps({"version": self._version, "progress": {}, "led": []})
        return as_pending(SimpleNamespace(status=self._status, body=body))


def is_whole(nodes, definition=DEFINITION):
    def request(node_id, _partition, _code, _flags, body, _seconds):
        return nodes[node_id].answer(orjson.loads(body))

    fresh = [SimpleNamespace(node_id=each) for each in range(len(nodes))]
    links = SimpleNamespace(request=request)
    view = SimpleNamespace(fresh=lambda: fresh, links=links)
    return run(ClusterLeaders(view).tell([definition])).is_whole


def test_definitions_are_sent_again_only_after_a_change():
    node, changed = StorageNode(), replace(DEFINITION, function="g")
    for definition, told in ((DEFINITION, 1), (DEFINITION, 1), (changed, 2)):
        assert is_whole([node], definition)
        assert node.told == told


def test_the_reports_are_not_whole_without_nodes_or_while_one_lacks_the_definitions():
    forgetful = StorageNode(remembers=False)

    assert not is_whole([])
    assert not is_whole([StorageNode(), StorageNode(FAILURE)])
    assert not is_whole([StorageNode(), forgetful])
    assert forgetful.told == 1


@pytest.mark.parametrize(
    "known, expected",
    [([], False), (["new", "old"], False), (["new"], False), (["new", "new"], True)],
)
def test_a_table_has_its_triggers_only_when_each_partition_has_a_leader_that_does(known, expected):
    halves = HashRange(0, HASH_SPACE // 2), HashRange(HASH_SPACE // 2, HASH_SPACE)
    leaders = [
        SimpleNamespace(table=SimpleNamespace(triggers=it), descriptor=SimpleNamespace(range=half))
        for it, half in zip(known, halves, strict=False)
    ]
    view = SimpleNamespace(leaders_of=lambda _: leaders)

    assert ClusterLeaders(view).have(SimpleNamespace(identifier=1, triggers="new")) == expected
