"""Table files of items that outlive the process, because a log entry may name them.

    FOLDER/kept/NAME.sst          a plain file
    FOLDER/kept/NAME.sealed.sst   an encrypted one

A file comes here from a staging area of `staging.py`, complete and synced. Ingesting uses a hard
link, so the file stays until it is removed, and can be ingested again after a crash.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Final, Protocol

from stator_core.model.keys.key_format import successor
from stator_node.engine.object_store.atomic_files import sync_path
from stator_node.engine.storage.staged_files.folder_staging import FolderPlace
from stator_node.engine.storage.staged_files.staging import Place, Staging, TableFile
from stator_node.interfaces import ItemStore, StorageDamaged, StorageFailed

KEPT: Final = "kept"
_PREFIX: Final = b"kept/"  # of `MemoryKeptFiles`' keys in the family "meta"


class KeptFiles(Protocol):
    """A node's kept files. Call on the event loop. Methods raise StorageFailed and OSError."""

    @property
    def names(self) -> Collection[str]: ...

    async def keep(self, place: Place, name: str) -> None:
        """Keep the staging area's file of that name, durably on return. It stays there too."""

    async def put_into(self, place: Place, name: str) -> None:
        """Link a kept file into a staging area. Raises FileNotFoundError if it is not kept."""

    async def remove(self, name: str) -> None:
        """Delete a file without syncing, so a crash may bring it back."""


async def ingest_kept(
    staging: Staging,
    kept: KeptFiles,
    table_identifier: int,
    file: TableFile,
    is_wanted: Callable[[], bool],
) -> bool:
    """Ingest a kept file, as `Staging.ingest` does. Raises StorageDamaged if gone or corrupt."""
    place = await staging.new_place(table_identifier)
    try:
        await kept.put_into(place, file.name)
        return await staging.ingest(place, file, is_wanted)
    except FileNotFoundError:
        raise StorageDamaged(f"the file {KEPT}/{file.name} is missing") from None
    except OSError as error:
        raise StorageFailed(str(error)) from error
    except StorageFailed as error:
        if str(error).startswith("Corruption"):
            raise StorageDamaged(f"the file {KEPT}/{file.name} is damaged: {error}") from None
        raise
    finally:
        staging.clear(place)


class FolderKeptFiles:
    def __init__(self, folder: Path, *, is_sealed: bool) -> None:
        """List the files, and delete any from before the directory was encrypted.

        Raises OSError.
        """
        self._path = folder / KEPT
        self._suffix = ".sealed.sst" if is_sealed else ".sst"
        self.names: set[str] = set()
        for path in self._path.glob("*"):
            name = path.name.partition(".")[0]
            if path == self._path_of(name):
                self.names.add(name)
            else:
                path.unlink()

    async def keep(self, place: Place, name: str) -> None:
        assert isinstance(place, FolderPlace)
        await asyncio.to_thread(self._keep, place.path / name, self._path_of(name))
        self.names.add(name)

    async def put_into(self, place: Place, name: str) -> None:
        assert isinstance(place, FolderPlace)
        await asyncio.to_thread(os.link, self._path_of(name), place.path / name)

    async def remove(self, name: str) -> None:
        await asyncio.to_thread(self._path_of(name).unlink, missing_ok=True)
        self.names.discard(name)

    def _path_of(self, name: str) -> Path:
        return self._path / (name + self._suffix)

    def _keep(self, source: Path, target: Path) -> None:
        sync_path(source)
        self._path.mkdir(exist_ok=True)
        os.link(source, target)
        try:
            sync_path(self._path)
            sync_path(self._path.parent)
        except OSError:
            target.unlink()
            raise


class MemoryKeptFiles:
    """`KeptFiles` for a store in memory. The files are in the store, so they survive as it does."""

    def __init__(self, store: ItemStore) -> None:
        self._store = store
        found = store.cursor("meta", _PREFIX, successor(_PREFIX))
        self.names = {key.removeprefix(_PREFIX).decode() for key, _ in found}

    async def keep(self, place: Place, name: str) -> None:
        content = place.open(name, "rb").read()
        self._store.write([("meta", _PREFIX + name.encode(), content)], sync=True)
        self.names.add(name)

    async def put_into(self, place: Place, name: str) -> None:
        if (content := self._store.get_from("meta", _PREFIX + name.encode())) is None:
            raise FileNotFoundError(name)
        place.open(name, "wb").write(content)

    async def remove(self, name: str) -> None:
        self._store.write([("meta", _PREFIX + name.encode(), None)], sync=False)
        self.names.discard(name)
