"""Samples of deleted keys divide a run of tombstones, so that no read steps over all at once."""

from __future__ import annotations

import re
from contextlib import closing

from stator_node.engine.disk_reads.misses import Walk
from stator_node.engine.storage.deleted_samples import (
    DELETIONS_PER_SAMPLE,
    SAMPLES_BYTES_MAX,
    DeletedSamples,
)
from stator_node.engine.storage.rocks_misses import RocksMisses
from stator_node.engine.storage.rocksdb import RocksItemStore


def test_the_oldest_samples_are_dropped():
    samples = DeletedSamples()
    for letter in (b"a", b"c", b"b"):
        for _ in range(DELETIONS_PER_SAMPLE):
            samples.note([letter * (SAMPLES_BYTES_MAX // 3)])

    assert [samples.after(b"", count, b"z")[:1] for count in (1, 2, 3)] == [b"b", b"c", b"z"]


def test_a_read_after_a_mass_deletion_skips_no_tombstones_and_loses_no_item(tmp_path):
    def skipped():
        return int(re.search(r"number.iter.skip COUNT : (\d+)", store.statistics())[1])

    with closing(RocksItemStore(tmp_path / "rocksdb")) as store:
        store.write([("items", b"k%05d" % each, None) for each in range(20_000)], sync=False)
        store.write([("items", b"k19000", b"live")], sync=False)
        misses, walk = RocksMisses(store), Walk("items", b"k", b"l", False, 1_000)
        assert store.reader_of("items").skip_some_tombstones(b"k", b"l")
        assert 0 < skipped() < 2_000

        while found := misses.of_walk(walk):
            found[0].load(*found[0].arguments)

        before = skipped()
        assert store.cursor("items", b"k", b"l").take(1) == [(b"k19000", b"live")]
        assert skipped() - before < 5_000
        store.write([("items", b"k00007", b"new")], sync=False)
        assert [value for _, value in store.cursor("items", b"k", b"l")] == [b"new", b"live"]
