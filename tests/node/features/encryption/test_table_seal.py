"""A sealed table file holds what the encrypted store would have written."""

import asyncio

import pytest
from xxhash import xxh3_64_digest

from stator_core.model.evidence.keys import KeyUnused
from stator_core.model.formats.transaction_format import KINDS
from stator_node.interfaces import StorageFailed
from support.encrypted_stores import MovedKeys, files_showing
from support.storage.worker_jobs import walker_in

TABLE = (7).to_bytes(4, "big")


def keys_of(family):
    """Collections of several sizes; in `indexes` each has three tokens."""
    heads = {"expiries": [bytes(16)], "transactions": KINDS}.get(family, [b""])
    indexes = [bytes((0, 0, 0, each)) for each in (1, 2, 3)] if family == "indexes" else [b""]
    return sorted(
        head + TABLE + xxh3_64_digest(b"S" + name) + index + name + b"%02d" % at
        for head in heads
        for number in range(12)
        for name in [b"customer%d\x00\x01" % number]
        for index in indexes
        for at in range(number)
    )


@pytest.mark.parametrize("family", ["items", "indexes", "changes", "expiries", "transactions"])
def test_the_store_reads_a_file_that_shows_nothing(tmp_path, family):
    entries = [(key, b"confidential") for key in keys_of(family)]

    async def story():
        with walker_in(tmp_path, MovedKeys()) as walker:
            place = await walker.staging.new_place(7)
            writer = place.table_writer("1", family)
            for at in range(0, len(entries), 7):
                writer.add(entries[at : at + 7])
            file = writer.finish()
            hidden = ["confidential"] + ["customer"] * (family in ("items", "indexes", "expiries"))
            assert files_showing(tmp_path, *hidden) == []
            await walker.staging.ingest(place, file)
            assert [*walker.store.cursor(family, b"", b"\xff")] == entries
            assert all(walker.store.get_from(family, key) == value for key, value in entries)

    asyncio.run(story())


def test_a_file_is_refused_with_another_table_s_entry_or_once_its_keys_are_gone(tmp_path):
    async def story():
        with walker_in(tmp_path, MovedKeys()) as walker:
            entries = [(keys_of("items")[0], b"v")]
            with pytest.raises(StorageFailed, match="another table"):
                (await walker.staging.new_place(8)).table_writer("1", "items").add(entries)
            place = await walker.staging.new_place(7)
            (writer := place.table_writer("1", "items")).add(entries)
            walker.store.key_sets.remove(KeyUnused(7))
            with pytest.raises(StorageFailed, match="have been deleted"):
                await walker.staging.ingest(place, writer.finish())

    asyncio.run(story())


def test_the_store_finds_items_with_any_kind_of_partition_key(tmp_path):
    components = [
        (b"S", b"text\x00\x01"),
        (b"S", b"\x02like a number\x00\x01"),
        (b"B", b"bytes\x00\x01"),
        (b"S", b"two\x00\x01Sattributes\x00\x01"),
        (b"N", b"\x02"),
    ]
    keys = [
        TABLE + xxh3_64_digest(kind + each) + each.replace(b"\x01S", b"\x01") + rest
        for kind, each in components
        for rest in (b"", b"a\x00\x01")
    ]

    async def story():
        with walker_in(tmp_path, MovedKeys()) as walker:
            place = await walker.staging.new_place(7)
            (writer := place.table_writer("1", "items")).add([(k, k) for k in sorted(keys)])
            await walker.staging.ingest(place, writer.finish())
            assert [walker.store.get_from("items", key) for key in keys] == keys

    asyncio.run(story())
