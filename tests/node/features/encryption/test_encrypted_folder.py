"""A folder on a real disk becomes encrypted, keeps nothing plain, and opens with its key alone."""

from __future__ import annotations

import asyncio
import io
import itertools
from pathlib import Path

import pytest

from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.folder import DataFolder, FolderRefused, without_checksum
from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.opening import Encryption
from stator_node.processes import verify
from support.encrypted_stores import files_showing
from support.engine.partition_states import table_of

TABLE = table_of()
VALUE, PARTITION_KEY = "Vq7xLm2KpZ9w", "Pk4nRt8YcB3j"


def item(number: int) -> tuple[str, bytes, bytes]:
    name = f"{PARTITION_KEY}{number}"
    key = keys.item_key(TABLE, {"pk": {"S": name}})
    payload = f'{{"pk":{{"S":"{name}"}},"v":{{"S":"{VALUE}"}}}}'.encode()
    return "items", key, item_format.encode(key, payload, 30, 1)


def key_file(path: Path) -> FileKeySource:
    make_keys(path)
    return FileKeySource(path)


def plain_folder(path: Path) -> None:
    """With items in table files, in the log, and in a log that was set aside."""
    with DataFolder(path, create=True, now=0) as folder:
        store = RocksItemStore(folder.database_path)
        Catalog(store).save(TABLE)
        for first in (0, 100, 200):
            store.flush()
            store.write([item(number) for number in range(first, first + 100)], sync=True)
        store.close()
        (folder.database_path / "000002.behind-hole").write_text(VALUE)


async def serve(
    path: Path, source: FileKeySource, turns: int | None = None, *, queued=False
) -> str:
    """Until it is migrated, or for so many milliseconds. Returns the stage."""
    with DataFolder(path, create=True, now=0) as folder:
        encryption = Encryption(folder, source)
        below = RocksItemStore(
            folder.database_path, buffered_log=queued, forgetful=encryption.forgetful
        )
        store = encryption.over(QueuedStore(below) if queued else below)
        try:
            async with asyncio.timeout(60):
                for turn in itertools.count():
                    stage = encryption.key_manager.status()["stage"]
                    assert store.get(item(turn % 300)[1]) == item(turn % 300)[2]
                    if stage == "done":
                        assert files_showing(path, VALUE, PARTITION_KEY) == []
                    if stage == "done" or turn == turns:
                        return stage
                    await asyncio.sleep(0.001)
        finally:
            store.close()
            await asyncio.get_running_loop().shutdown_default_executor()


def verified(path: Path, source: FileKeySource | None) -> tuple[int, str]:
    said = io.StringIO()
    return verify.run(path, said, source), said.getvalue()


def content(path: Path) -> dict[Path, bytes]:
    return {it: it.read_bytes() for it in path.rglob("*") if it.is_file() and it.name != "LOCK"}


@pytest.fixture(scope="module")
def sealed(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, FileKeySource]:
    home = tmp_path_factory.mktemp("sealed")
    plain_folder(home / "data")
    assert files_showing(home / "data", VALUE)
    assert any("MANIFEST" in each for each in files_showing(home / "data", PARTITION_KEY))
    assert asyncio.run(serve(home / "data", key_file(home / "key"))) == "done"
    return home / "data", FileKeySource(home / "key")


def test_a_migration_leaves_nothing_plain_and_all_items(sealed) -> None:
    path, source = sealed

    assert files_showing(path, VALUE, PARTITION_KEY) == []
    assert without_checksum(path / "FORMAT")["encrypted"]
    assert verified(path, source) == (0, f"{path}: 1 tables, 300 items, 0 index entries; sound\n")


def test_a_pod_goes_on_with_a_migration_that_was_broken_off(tmp_path: Path) -> None:
    plain_folder(tmp_path / "data")
    source = key_file(tmp_path / "key")

    stages = [
        asyncio.run(serve(tmp_path / "data", source, turns, queued=True))
        for turns in (0, 1, 9, None)
    ]

    assert (stages[0], stages[-1]) == ("sealing", "done")
    assert "300 items" in verified(tmp_path / "data", source)[1]


def test_without_its_key_a_folder_is_refused_and_left_alone(sealed, tmp_path: Path) -> None:
    path, _ = sealed
    before = content(path)

    for source, words in (
        (None, "is encrypted: name its key with --encryption-key"),
        (key_file(tmp_path / "other"), "cannot be opened with this key: .* lacks the key"),
        (FileKeySource(tmp_path / "none"), "cannot be opened with this key: .*No such file"),
    ):
        with DataFolder(path, create=True, now=0) as it, pytest.raises(FolderRefused, match=words):
            Encryption(it, source)

    assert content(path) == before


def test_a_key_that_cannot_be_read_leaves_a_plain_folder_plain(tmp_path: Path) -> None:
    with DataFolder(tmp_path, create=True, now=0) as folder:
        with pytest.raises(FolderRefused):
            Encryption(folder, FileKeySource(tmp_path / "none"))

        assert not folder.is_encrypted


def test_a_folder_whose_own_key_set_is_gone_gets_no_new_one(tmp_path: Path) -> None:
    source = key_file(tmp_path / "key")
    with DataFolder(tmp_path / "data", create=True, now=0) as folder:
        Encryption(folder, source)
        (folder.path / "keys" / "4294967295").unlink()

        with pytest.raises(FolderRefused, match="keys/4294967295 is gone"):
            Encryption(folder, source)


def test_verify_says_what_it_can_without_the_key(sealed, tmp_path: Path) -> None:
    path, _ = sealed

    code, said = verified(path, None)
    assert (code, "only files are checked" in said) == (0, True)
    code, said = verified(path, key_file(tmp_path / "other"))
    assert (code, "cannot be opened with this key" in said, "damaged" in said) == (1, True, False)


def test_verify_finds_a_value_that_is_not_as_it_was_encrypted(tmp_path: Path) -> None:
    plain_folder(tmp_path / "data")
    source = key_file(tmp_path / "key")
    asyncio.run(serve(tmp_path / "data", source))
    below = RocksItemStore(tmp_path / "data" / "rocksdb")
    ((key, value),) = below.cursor("items", ENCRYPTED, ENCRYPTED * 2).take(1)
    below.write([("items", key, value + b"?")], sync=True)
    below.close()

    code, said = verified(tmp_path / "data", source)

    assert (code, "is not what was sealed" in said) == (1, True)
