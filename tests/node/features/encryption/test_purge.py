"""A purge does not end while a file may still hold plain entries."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import pytest

from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption import purge
from stator_node.interfaces import StorageFailed
from support.encrypted_stores import files_showing

SECRET = "Vq7xLm2KpZ9w"
KEY = b"\0\0\0\1" + SECRET.encode()


@pytest.fixture
def database(tmp_path, monkeypatch):
    """It has one plain entry, in a table file."""
    monkeypatch.setattr(purge, "PAUSE_SECONDS", 0.002)
    with closing(RocksItemStore(tmp_path / "rocksdb", forgetful=True)) as made:
        made.write([("items", KEY, b"value")], sync=False)
        made.flush()
        yield made


def purged(database, *, has_plain):
    return asyncio.wait_for(purge.purge(database, database, SimpleNamespace(plain=has_plain)), 30)


def test_it_fails_if_the_database_has_plain_entries_again(database):
    with pytest.raises(StorageFailed, match="plain entries again"):
        asyncio.run(purged(database, has_plain=True))


def test_it_waits_for_a_cursor_that_keeps_a_replaced_file(database):
    async def main():
        cursor = database.cursor("items", b"", b"\xff")
        database.write([("items", KEY, None)], sync=False)
        purging = asyncio.ensure_future(purged(database, has_plain=False))
        await asyncio.sleep(0.2)
        assert files_showing(database.path, SECRET) and not purging.done()

        del cursor
        await purging
        assert files_showing(database.path, SECRET) == []

    asyncio.run(main())
