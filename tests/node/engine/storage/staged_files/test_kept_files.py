"""Table files that outlive the process, and are ingested without being used up."""

import asyncio

import pytest

from stator_node.engine.storage.staged_files import folder_staging
from stator_node.engine.storage.staged_files.kept_files import FolderKeptFiles, ingest_kept
from stator_node.interfaces import StorageDamaged
from support.storage.worker_jobs import walker_in


async def kept_file(staging, kept, name="1-2-3"):
    place = await staging.new_place(1)
    writer = place.table_writer(name, "items")
    writer.add([(b"a", b"new"), (b"b", b"new")])
    file = writer.finish()
    await kept.keep(place, name)
    staging.clear(place)
    return file


def test_a_file_is_ingested_again_after_a_restart_and_outlives_its_removal(tmp_path):
    async def story():
        with walker_in(tmp_path) as walker:
            store, staging = walker.store, walker.staging
            file = await kept_file(staging, FolderKeptFiles(tmp_path, is_sealed=False))
            content = (path := tmp_path / "kept" / "1-2-3.sst").read_bytes()
            for _ in range(2):
                store.write([("items", b"b", b"older")], sync=True)
                kept = FolderKeptFiles(tmp_path, is_sealed=False)
                assert await ingest_kept(staging, kept, 1, file, lambda: True)
                assert (store.get(b"b"), kept.names) == (b"new", {"1-2-3"})
            assert path.read_bytes() == content  # The database shares these bytes.

            await kept.remove(file.name)
            assert (kept.names, path.exists()) == (set(), False)
            assert [*store.cursor("items", b"", b"z")] == [(b"a", b"new"), (b"b", b"new")]

    asyncio.run(story())


@pytest.mark.parametrize("harm", ["missing", "damaged"])
def test_a_file_that_cannot_be_ingested_is_named(tmp_path, harm):
    async def story():
        with walker_in(tmp_path) as walker:
            kept = FolderKeptFiles(tmp_path, is_sealed=False)
            file, path = await kept_file(walker.staging, kept), tmp_path / "kept" / "1-2-3.sst"
            path.unlink() if harm == "missing" else path.write_bytes(path.read_bytes()[:-9])
            with pytest.raises(StorageDamaged, match=f"kept/1-2-3 is {harm}"):
                await ingest_kept(walker.staging, kept, 1, file, lambda: True)

    asyncio.run(story())


def test_a_plain_file_goes_when_the_folder_is_encrypted(tmp_path):
    (tmp_path / "kept").mkdir()
    for name in ("1-1-1.sst", "1-1-2.sealed.sst"):
        (tmp_path / "kept" / name).touch()

    assert FolderKeptFiles(tmp_path, is_sealed=True).names == {"1-1-2"}
    assert [each.name for each in (tmp_path / "kept").iterdir()] == ["1-1-2.sealed.sst"]


def test_staging_is_behind_while_files_wait_for_their_first_compaction(tmp_path, monkeypatch):
    async def story():
        monkeypatch.setattr(folder_staging, "FIRST_LEVEL_FILES_MAX", 2)
        with walker_in(tmp_path) as walker:
            for _ in range(2):
                assert not walker.staging.is_behind()
                walker.store.write([("items", b"b", b"value")], sync=False)
                walker.store.flush()
            assert walker.staging.is_behind()

    asyncio.run(story())
