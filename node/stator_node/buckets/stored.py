"""A `bucket.Bucket` by obstore, in a cloud or a folder, and its failures in our words.

Invariant: no name leads out of the bucket, or under `closed`, where the archive lies.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
import re
from collections.abc import AsyncIterable, AsyncIterator, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from obstore import exceptions
from obstore.store import LocalStore

from stator_node.buckets import clouds
from stator_node.buckets.bucket import (
    AccessRefused,
    Listed,
    NoSuchBucket,
    NoSuchObject,
    Page,
    StoreFailed,
)
from stator_node.buckets.settings import Place, StoreSettings
from stator_node.buckets.whole_files import UnfinishedFile, finished_files, write_whole

READ_BYTES = 4 << 20  # of one request: a slow reader holds no connection open
PAGE_NAMES = 1000  # what S3 answers at once
FOLDER_PAGE_NAMES = 50_000  # A folder has no order, so each page reads all of it.
PARTS_AT_ONCE = 2
DELETIONS_AT_ONCE = 16
MESSAGE_CHARACTERS_MAX = 400
_NO_BUCKET = re.compile("NoSuchBucket|ContainerNotFound")
_REFUSED = re.compile(r"401 Unauthorized|403 Forbidden|InvalidAccessKeyId|ExpiredToken")
_NO_FILE = re.compile("File name too long|Not a directory|File exists")
_CODE = re.compile(r"<Code>(\w+)</Code>")
_QUERY = re.compile(r"\?\S+")  # It may hold a signature.
_NO_NAME = re.compile(r"(^|/)\.{0,2}(/|$)|[\x00-\x1f\x7f]")


class CloudBucket:
    def __init__(self, place: Place, settings: StoreSettings, closed: tuple[str, ...] = ()) -> None:
        self._place = place
        self._settings = settings
        self._closed = closed

    async def get(self, name: str) -> bytes:
        with self._asking(name) as path:
            return bytes(await (await self._client().get_async(path)).bytes_async())

    async def put(self, name: str, content: bytes) -> None:
        with self._asking(name) as path:
            await self._client().put_async(path, content, use_multipart=False)

    async def create(self, name: str, content: bytes) -> bool:
        with self._asking(name) as path, suppress(exceptions.AlreadyExistsError):
            await self._client().put_async(path, content, mode="create")
            return True
        return False

    async def listed(self, prefix: str) -> list[Listed]:
        """obstore lists whole folders, so it is asked for the one that the prefix ends in."""
        found: list[Listed] = []
        with self._asking(prefix + "*") as path:
            async for some in self._client().list(path.rpartition("/")[0] or None, chunk_size=1000):
                for each in some:
                    name = each["path"].removeprefix(self._place.prefix)
                    if name.startswith(prefix) and not name.startswith(self._closed):
                        found.append(Listed(name, each["size"]))
        return sorted(found)

    async def page(self, folder: str, after: str) -> Page:
        prefix, names = self._place.prefix, []
        if any(each.startswith(folder) for each in self._closed):
            raise AccessRefused(f"the archive lies in {folder}: choose another prefix or bucket")
        with self._asking(folder + "*"):
            path, offset = prefix + folder, prefix + after if after else None
            async for some in self._client().list(path, offset=offset, chunk_size=PAGE_NAMES):
                names = [each["path"].removeprefix(prefix) for each in some]
                break
        if any(one >= following for one, following in itertools.pairwise([after, *names])):
            raise StoreFailed(f"the store does not list {folder} in order: use one that does")
        return Page(names, len(names) < PAGE_NAMES)

    async def delete(self, names: Sequence[str]) -> None:
        async def delete(name: str) -> None:
            with suppress(NoSuchObject), self._asking(name) as path:
                await self._client().delete_async(path)

        for at in range(0, len(names), DELETIONS_AT_ONCE):
            await asyncio.gather(*map(delete, names[at : at + DELETIONS_AT_ONCE]))

    async def read(self, name: str) -> AsyncIterator[bytes]:
        with self._asking(name) as path:
            about = await self._client().head_async(path)
            for start in range(0, about["size"], READ_BYTES):
                span = start, min(start + READ_BYTES, about["size"])
                part = await self._client().get_async(path, options={"range": span})
                if part.meta["e_tag"] != about["e_tag"]:
                    raise StoreFailed(f"{name} was replaced while it was read")
                yield bytes(await part.bytes_async())

    async def write(self, name: str, content: AsyncIterable[bytes]) -> None:
        with self._asking(name) as path:
            await self._client().put_async(path, content, max_concurrency=PARTS_AT_ONCE)

    def _client(self) -> clouds.Client | LocalStore:
        return clouds.client_of(self._place, self._settings)

    @contextmanager
    def _asking(self, name: str) -> Iterator[str]:
        """The path of a name, for a request whose errors become StoreFailed."""
        where = f"{self._place.scheme}://{self._place.bucket}"
        if _NO_NAME.search(name):
            raise AccessRefused(
                f"{name!r} has an empty part, a `.` or `..`, or a control character"
            )
        if name.startswith(self._closed):
            raise AccessRefused(f"{where}/{name} is the archive's: choose another prefix or bucket")
        try:
            yield self._place.prefix + name
        except (exceptions.BaseError, OSError) as error:
            raise _failure(error, where, name) from None


class FolderBucket(CloudBucket):
    """A client's bucket must be there. The archive's (`is_own`) is made by its first object."""

    def __init__(self, folder: Path, settings: StoreSettings, *, is_own: bool) -> None:
        super().__init__(Place("file", str(folder)), settings)
        self._folder = folder
        self._is_own = is_own

    async def put(self, name: str, content: bytes) -> None:
        with self._asking(name):
            await asyncio.to_thread(write_whole, self._file(name), content, replace=True)

    async def create(self, name: str, content: bytes) -> bool:
        with self._asking(name):
            return await asyncio.to_thread(write_whole, self._file(name), content, replace=False)

    async def listed(self, prefix: str) -> list[Listed]:
        return await super().listed(prefix) if self._is_there() else []

    async def page(self, folder: str, after: str) -> Page:
        with self._asking(folder + "*"):
            later = (name for name in finished_files(self._file(folder), folder) if name > after)
            names = await asyncio.to_thread(lambda: heapq.nsmallest(FOLDER_PAGE_NAMES, later))
        return Page(names, len(names) < FOLDER_PAGE_NAMES)

    async def write(self, name: str, content: AsyncIterable[bytes]) -> None:
        with self._asking(name), closing(UnfinishedFile(self._file(name))) as unfinished:
            async for part in content:
                await asyncio.to_thread(unfinished.file.write, part)
            await asyncio.to_thread(unfinished.finish, replace=True)

    def _client(self) -> LocalStore:
        if not self._is_there():
            raise FileNotFoundError
        return LocalStore(self._folder, automatic_cleanup=self._is_own)

    def _file(self, name: str) -> Path:
        self._is_there()
        return self._folder / name

    def _is_there(self) -> bool:
        """Raises NoSuchBucket for a client's."""
        is_there = self._folder.is_dir()
        if not is_there and not self._is_own:
            raise NoSuchBucket(f"there is no bucket {self._folder.name}: make {self._folder}")
        return is_there


def _failure(error: Exception, where: str, name: str) -> StoreFailed:
    """A store's own answer may quote the request, so only its code is passed on."""
    text = str(error)
    code = _CODE.search(text)
    said = code[1] if code else _QUERY.sub("", text.partition("\n")[0])[:MESSAGE_CHARACTERS_MAX]
    refusals = (
        exceptions.PermissionDeniedError,
        exceptions.UnauthenticatedError,
        exceptions.UnknownConfigurationKeyError,
        PermissionError,
    )
    if _NO_BUCKET.fullmatch(said):
        return NoSuchBucket(f"there is no bucket {where}: make it, or name another")
    if isinstance(error, FileNotFoundError | exceptions.NotFoundError):
        return NoSuchObject(f"{name} is not in {where}")
    if _NO_FILE.search(text):
        return AccessRefused(f"{where} can have no file of that name: {said}")
    if isinstance(error, refusals) or _REFUSED.search(text):
        return AccessRefused(f"{where} refuses ({said}): check the credentials and their rights")
    return StoreFailed(f"{where} fails: {said}")
