"""Which hashes an entry needs leases for, and how one process keeps its cache fresh."""

from types import SimpleNamespace

from stator_core.features.cache.contents import Contents, Fill
from stator_core.features.cache.item_answers import ABSENT
from stator_core.features.cache.rules import CacheRules
from stator_node.features.cache.freshness import OneProcess, hashes_of

KEY = (3).to_bytes(4) + (7).to_bytes(8) + b"key"


def test_an_item_needs_the_lease_of_exactly_its_hash():
    assert hashes_of(KEY) == (3, 7, 8)


def test_in_one_process_a_write_outdates_both_an_entry_and_a_read_under_way():
    contents, commit = Contents(CacheRules()), SimpleNamespace(on_written=[])
    OneProcess(commit, contents)
    (written,), group = commit.on_written, SimpleNamespace(operations=[("items", KEY, bytes(99))])

    contents.begin(fill := Fill(KEY, None, None, (), 0.0))
    written(group)
    assert contents.end(fill, ABSENT, 0.0) is None

    contents.begin(fill)
    assert contents.end(fill, ABSENT, 0.0)
    written(group)
    assert contents.hit(KEY, 0.0) is None
