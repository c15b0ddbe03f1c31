"""How a gateway divides a search among partitions that split under it."""

from types import SimpleNamespace

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.vectors.condition import ANY_ENTRY
from stator_core.features.vectors.search import Search
from stator_node.engine.cluster_client.partition_call import Scattered
from stator_node.features.vectors.searches import in_partitions
from stator_node.pending import as_pending, failed
from support.virtual_time import run


class Partitions:
    """Calls to partitions that end at `ends`. Their view learns of splits at the first refusal."""

    def __init__(self, ends, lost=None):
        self.view, self._known, self._ends, self._lost = self, (50, 100), ends, lost
        self.undeletion_flags = {}

    def partition_of(self, _identifier, place):
        return SimpleNamespace(
            range=SimpleNamespace(end=min(it for it in self._known if it > place))
        )

    def send(self, _identifier, places, _code, body, **_):
        if any(places[0] < end <= places[1] for end in self._ends):
            self._known = self._ends
            return failed(Scattered())
        return failed(ServiceUnavailable("lost")) if places[0] == self._lost else as_pending(body)

    def searched(self, start, end):
        search = Search(b"", 1, ANY_ENTRY, None, {}, start, end)
        found = run(in_partitions(self)(None, SimpleNamespace(identifier=2), search))
        return [(each.start, each.end) for each in map(Search.decode, found)]


@pytest.mark.parametrize(
    "ends, asked, shares",
    [
        ((50, 100), (49, 50), [(49, 50)]),
        ((50, 100), (50, 51), [(50, 51)]),
        ((50, 100), (0, 100), [(0, 50), (50, 100)]),
        ((10, 50, 99, 100), (0, 100), [(0, 10), (10, 50), (50, 99), (99, 100)]),
    ],
)
def test_each_hash_is_searched_once(ends, asked, shares):
    assert Partitions(ends).searched(*asked) == shares


def test_a_lost_partition_fails_the_search_instead_of_leaving_its_vectors_out():
    with pytest.raises(ServiceUnavailable, match="lost"):
        Partitions((50, 70, 100), lost=70).searched(0, 100)
