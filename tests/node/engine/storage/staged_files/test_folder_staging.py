"""Table files that are written beside a database and moved into it."""

import asyncio
import random
import shutil
from functools import partial

import pytest

from stator_core.engine.scheduling import Clients, WorkClass
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.staged_files.folder_staging import FolderPlace, FolderStaging
from stator_node.engine.storage.table_files import damage_of, read_index
from stator_node.interfaces import StorageFailed
from support.storage.table_files import write_table_file
from support.storage.worker_jobs import walker_in


def table_file(place, *keys, name="1", family="items"):
    writer = place.table_writer(name, family)
    writer.add([(key, b"new") for key in keys])
    return writer.finish()


def test_a_worker_writes_a_file_of_the_database_s_own_form_which_is_moved(tmp_path):
    async def story():
        with walker_in(tmp_path) as walker:
            place = await walker.staging.new_place(1)
            entries = [(b"%04d" % number, b"v") for number in range(250)]
            portion = partial(write_table_file, place, "1", "changes", entries)
            file = await walker.compute(portion, 1 << 30, WorkClass.JOBS, Clients(float))
            inode = (place.path / "1").stat().st_ino
            assert walker._worker is not None
            assert await walker.staging.ingest(place, file)

            (moved,) = tmp_path.glob("**/*.sst")
            assert (moved.stat().st_ino, damage_of(moved)) == (inode, None)
            assert read_index(str(moved)).file_bytes == file.size_bytes
            assert [*walker.store.cursor("changes", b"", b"z")] == entries
            assert not any(place.path.iterdir())

    asyncio.run(story())


@pytest.mark.parametrize("random_bytes, compression", [(1_000, b"NoCompression"), (600, b"LZ4")])
def test_only_what_compresses_is_compressed(tmp_path, random_bytes, compression):
    writer, chance = FolderPlace(tmp_path, None).table_writer("1", "items"), random.Random(1)
    entries = [(b"%03d" % at, chance.randbytes(random_bytes).ljust(1_000)) for at in range(200)]
    for at in range(0, 200, 10):
        writer.add(entries[at : at + 10])
    writer.finish()

    assert compression in (tmp_path / "1").read_bytes()[-2_000:]
    store = RocksItemStore(tmp_path / "rocksdb")
    store.ingest("items", tmp_path / "1")
    assert [*store.cursor("items", b"", b"z")] == entries
    store.close()


def test_random_text_is_not_compressed_although_it_has_few_letters(tmp_path):
    writer, chance = FolderPlace(tmp_path, None).table_writer("1", "items"), random.Random(1)
    values = (bytes(80) + chance.randbytes(460).hex().encode() for _ in range(100))
    writer.add([(b"%03d" % at, value) for at, value in enumerate(values)])
    writer.finish()

    assert b"NoCompression" in (tmp_path / "1").read_bytes()[-2_000:]


@pytest.mark.parametrize("is_queued", [False, True])
def test_a_file_is_newer_than_the_writes_before_it(tmp_path, is_queued):
    async def story():
        with walker_in(tmp_path) as walker:
            store, place = walker.store, await walker.staging.new_place(1)
            if is_queued:
                store._turn.acquire()  # as a sync does
            store.delete_range("items", b"a", b"z")
            store.write([("items", b"c", b"old")], sync=False)
            ingesting = asyncio.create_task(
                walker.staging.ingest(place, table_file(place, b"b", b"c"))
            )
            await asyncio.sleep(0)
            was_done = ingesting.done()  # Then the loop has waited for a flush.
            if is_queued:
                store._turn.release()
            store.sync()
            assert await ingesting and not was_done
            assert [*store.cursor("items", b"", b"z")] == [(b"b", b"new"), (b"c", b"new")]

    asyncio.run(story())


def test_who_watches_its_range_gives_up(tmp_path):
    async def story():
        with walker_in(tmp_path) as walker:
            place, watch = await walker.staging.new_place(1), walker.store.watch
            with watch([("items", b"c", b"d")]) as met, watch([("items", b"d", b"e")]) as other:
                await walker.staging.ingest(place, table_file(place, b"a", b"c"))
                assert (met.is_given_up, other.is_given_up) == (True, False)

    asyncio.run(story())


@pytest.mark.parametrize("forgetful", [False, True])
def test_the_numbers_that_files_take_between_two_logs_are_no_hole(tmp_path, forgetful):
    async def story():
        store = RocksItemStore(tmp_path / "rocksdb", forgetful=forgetful)
        staging = FolderStaging(store, store, None)
        place = await staging.new_place(1)
        store.write([("meta", b"keeps the logs", b"")], sync=True)
        for number in range(3):
            store.write([("items", b"k", b"old")], sync=True)
            store.flush(["items"])
            for name in "ab":
                await staging.ingest(place, table_file(place, b"k", name=name))
            store.write([("indexes", b"k", b"old")], sync=True)
            await staging.ingest(place, table_file(place, b"k"))
            store.flush(["indexes"])
            store.write([("log", b"last", b"%d" % number)], sync=True)
        store._database.cancel_all_background(True)
        shutil.copytree(store.path, tmp_path / "crashed")
        store.close()

    asyncio.run(story())
    opened = RocksItemStore(tmp_path / "crashed")
    assert (opened.get(b"k"), opened.get_from("log", b"last")) == (b"new", b"2")
    opened.close()


def test_nothing_stays_of_a_cleared_place_or_of_a_process_that_was_killed(tmp_path):
    async def story():
        with walker_in(tmp_path) as walker:
            staging = walker.staging
            cleared = await staging.new_place(1)
            table_file(cleared, b"a")
            staging.clear(cleared)
            table_file(left := await staging.new_place(1), b"a")
            with pytest.raises(StorageFailed):
                table_file(cleared, b"a")
            assert [*left.path.parent.iterdir()] == [left.path]
            FolderStaging(walker.store, walker.store.database, None)
            assert not (tmp_path / "staging").exists()

    asyncio.run(story())
