"""Buckets through obstore, in a cloud or the archive's directory. Errors become StoreFailed.

Invariant: no name leads out of the bucket, or under `closed`, where the archive lies.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path

from obstore import exceptions
from obstore.store import LocalStore

from stator_core.tls_verification import lack_in
from stator_node.engine.object_store import clouds
from stator_node.engine.object_store.atomic_files import finished_files, write_atomically
from stator_node.engine.object_store.bucket import (
    IDENTITY_FAILED,
    AccessRefused,
    Listed,
    NoSuchBucket,
    NoSuchObject,
    Page,
    RequestRefused,
    StoreFailed,
    Tagged,
    check_unchanged,
)
from stator_node.engine.object_store.settings import Place, StoreSettings

type Request[T] = Callable[[clouds.Client | LocalStore, str], Awaitable[T]]  # takes a path
READ_BYTES = 4 << 20  # for one request, so that a slow reader holds no connection open
PAGE_NAMES = 1000  # what S3 answers at once
FOLDER_PAGE_NAMES = 50_000  # A directory has no order, so each page reads all of it.
DELETIONS_AT_ONCE = 16
MESSAGE_CHARACTERS_MAX = 400
_NO_BUCKET = re.compile("NoSuchBucket|ContainerNotFound")
_REFUSED = re.compile(r"401 Unauthorized|403 Forbidden|InvalidAccessKeyId|ExpiredToken")
_NO_FILE = re.compile("File name too long|(Not|Is) a directory|File exists|levels of symbolic")
_FINAL = re.compile(r"status code: (400|405|411|413|414|501)")
_PASSING = re.compile("Timeout|Throttl|IncompleteBody|Digest|IDPCommunication")  # also with 400
# A request for credentials: to STS, whose URL is redacted, a machine's metadata, or a pod's agent.
_OF_IDENTITY = re.compile(
    r"performing (token request|POST REDACTED|"
    r"\w+ http://\S+/(latest/(api|meta-data)|v[12]/credentials))"
)
_ELSEWHERE = re.compile(
    "redirect without LOCATION|status code: 30[17]|Authorization(HeaderMalformed|QueryParameters)"
)
_CODE = re.compile(r"<Code>(\w+)</Code>")
_QUERY = re.compile(r"\?\S+")  # It may hold a signature.
NO_NAME = re.compile(r"(^|/)\.{0,2}(/|$)|[\x00-\x1f\x7f]")


class CloudBucket:
    """A bucket in a cloud, as both `bucket.Objects` and `bucket.Bucket`."""

    def __init__(self, place: Place, settings: StoreSettings, closed: tuple[str, ...] = ()) -> None:
        self._place = place
        self._settings = settings
        self._closed = closed
        self._where = f"{place.scheme}://{place.bucket}"

    async def get(self, name: str) -> bytes:
        async def get(client: clouds.Client | LocalStore, path: str) -> bytes:
            return bytes(await (await client.get_async(path)).bytes_async())

        return await self._ask(name, get)

    async def put(self, name: str, content: bytes) -> None:
        await self.upload(name, content)

    async def upload(self, name: str, content: bytes) -> str:
        made = await self._ask(name, lambda c, at: c.put_async(at, content, use_multipart=False))
        return bare_etag(made["e_tag"])

    async def create(self, name: str, content: bytes) -> bool:
        async def create(client: clouds.Client | LocalStore, path: str) -> bool:
            with suppress(exceptions.AlreadyExistsError, exceptions.PreconditionError):
                await client.put_async(path, content, mode="create")
                return True
            # obstore takes every 409 for a taken name, but S3's only means a concurrent change.
            with suppress(FileNotFoundError, exceptions.NotFoundError):
                await client.head_async(path)
                return False
            raise StoreFailed(f"{self._where} neither has {name} nor takes it")

        return await self._ask(name, create)

    async def listed(self, prefix: str) -> list[Listed]:
        return [Listed(name, size) for name, size, _ in await self.tagged(prefix)]

    async def tagged(self, prefix: str) -> list[Tagged]:
        self._check_open(prefix)
        return sorted(
            each
            for each in await self._list(prefix)
            if each.name.startswith(prefix) and not each.name.startswith(self._closed)
        )

    async def _list(self, prefix: str) -> list[Tagged]:
        """List a prefix. obstore lists whole prefixes, so begin just before it and stop after."""

        async def some_more(client: clouds.Client | LocalStore, path: str) -> list[Tagged]:
            found: list[Tagged] = []
            folder, _, beginning = path[:-1].rpartition("/")
            is_ordered = not isinstance(client, LocalStore)
            offset = path[:-2] if is_ordered and beginning[:-1].strip(".") else None
            async for some in client.list(folder or None, offset=offset, chunk_size=PAGE_NAMES):
                for each in some:
                    name = each["path"].removeprefix(self._place.prefix)
                    found.append(Tagged(name, each["size"], bare_etag(each["e_tag"])))
                if is_ordered and found and _is_past(found[-1].name, prefix):
                    break
            return found

        return await self._ask(prefix + "*", some_more)

    async def page(self, folder: str, after: str) -> Page:
        """List the archive, without folder markers: see `EncryptedObjects.listed`."""
        prefix = self._place.prefix
        if any(each.startswith(folder) for each in self._closed):
            raise AccessRefused(f"the archive lies in {folder}: choose another prefix or bucket")

        async def first(client: clouds.Client | LocalStore, _: str) -> Page:
            path, offset = prefix + folder, prefix + after if after else None
            async for some in client.list(path, offset=offset, chunk_size=PAGE_NAMES):
                if names := [each["path"].removeprefix(prefix) for each in some if each["size"]]:
                    return Page(names, len(some) < PAGE_NAMES)
            return Page([], True)

        page = await self._ask(folder + "*", first)
        if any(one >= following for one, following in itertools.pairwise([after, *page.names])):
            raise StoreFailed(f"the store does not list {folder} in order: use one that does")
        return page

    async def delete(self, names: Sequence[str]) -> None:
        async def delete(name: str) -> None:
            with suppress(NoSuchObject):
                await self._ask(name, lambda client, path: client.delete_async(path))

        for at in range(0, len(names), DELETIONS_AT_ONCE):
            await asyncio.gather(*map(delete, names[at : at + DELETIONS_AT_ONCE]))

    async def read(self, name: str, etag: str = "") -> AsyncIterator[bytes]:
        about = await self._ask(name, lambda client, path: client.head_async(path), reads=True)
        check_unchanged(name, etag, bare_etag(about["e_tag"]))

        async def part(start: int, client: clouds.Client | LocalStore, path: str) -> bytes:
            span = start, min(start + READ_BYTES, about["size"])
            found = await client.get_async(path, options={"range": span})
            if found.meta["e_tag"] != about["e_tag"]:
                raise StoreFailed(f"{name} was replaced while it was read")
            return bytes(await found.bytes_async())

        for start in range(0, about["size"], READ_BYTES):
            yield await self._ask(name, partial(part, start), reads=True)

    async def _ask[T](self, name: str, request: Request[T], *, reads: bool = False) -> T:
        """Check a name and send a request for it. `reads` says that it came from a listing."""
        check_name(name)
        self._check_open(name)
        with self._failing(name):
            return await self._send(lambda: request(self._client(), self._place.prefix + name))

    async def _send[T](self, request: Callable[[], Awaitable[T]]) -> T:
        return await request()

    def _client(self) -> clouds.Client | LocalStore:
        return clouds.client_of(self._place, self._settings)

    def _check_open(self, name: str) -> None:
        if name.startswith(self._closed):
            raise AccessRefused(
                f"{self._where}/{name} is the archive's: choose another prefix or bucket"
            )

    def _failing(self, name: str) -> AbstractContextManager[None]:
        return failing(self._where, name)


class FolderBucket(CloudBucket):
    """The archive in a local directory, which is created with its first object."""

    def __init__(self, folder: Path, settings: StoreSettings) -> None:
        super().__init__(Place("file", str(folder)), settings)
        self._folder = folder

    async def put(self, name: str, content: bytes) -> None:
        with self._failing(name):
            await asyncio.to_thread(write_atomically, self._file(name), content, replace=True)

    async def create(self, name: str, content: bytes) -> bool:
        with self._failing(name):
            return await asyncio.to_thread(
                write_atomically, self._file(name), content, replace=False
            )

    async def listed(self, prefix: str) -> list[Listed]:
        return await super().listed(prefix) if self._folder.is_dir() else []

    async def page(self, folder: str, after: str) -> Page:
        with self._failing(folder):
            files = finished_files(self._file(folder + "*").parent, folder)
            later = (name for name in files if name > after)
            names = await asyncio.to_thread(lambda: heapq.nsmallest(FOLDER_PAGE_NAMES, later))
        return Page(names, len(names) < FOLDER_PAGE_NAMES)

    def _client(self) -> LocalStore:
        if not self._folder.is_dir():
            raise FileNotFoundError
        return LocalStore(self._folder, automatic_cleanup=True)

    def _file(self, name: str) -> Path:
        check_name(name)
        return self._folder / name


def _is_past(name: str, prefix: str) -> bool:
    """Return whether a listing that has come to this name has no more under the prefix.

    Azure's accounts with a hierarchical namespace list `/` before all other characters.
    """
    beginning = name[: len(prefix)]
    return beginning > prefix and beginning.replace("/", "\0") > prefix.replace("/", "\0")


def bare_etag(etag: str | None) -> str:
    return (etag or "").strip('"')


def check_name(name: str) -> None:
    if NO_NAME.search(name):
        raise AccessRefused(f"{name!r} has an empty part, a `.` or `..`, or a control character")


@contextmanager
def failing(where: str, name: str) -> Iterator[None]:
    """Turn the errors of a request into StoreFailed."""
    try:
        yield
    except (exceptions.BaseError, OSError) as error:
        raise _failure(error, where, name) from None


def _failure(error: Exception, where: str, name: str) -> StoreFailed:
    """Classify an error. A store's answer may quote the request, so only its code is kept."""
    text = str(error)
    code = _CODE.search(text)
    said = code[1] if code else _QUERY.sub("", text.partition("\n")[0])[:MESSAGE_CHARACTERS_MAX]
    refusals = (
        exceptions.PermissionDeniedError,
        exceptions.UnauthenticatedError,
        exceptions.UnknownConfigurationKeyError,
        PermissionError,
    )
    if lack := lack_in(text):
        return StoreFailed(f"{where} is not trusted, because {lack}")
    is_final = bool(_FINAL.search(text)) and not _PASSING.search(code[1] if code else "")
    if _OF_IDENTITY.search(text):
        kind = AccessRefused if is_final or _REFUSED.search(text) else StoreFailed
        return kind(IDENTITY_FAILED.format(said))
    if _NO_BUCKET.fullmatch(said):
        return NoSuchBucket(f"there is no bucket {where}: make it, or name another")
    if isinstance(error, FileNotFoundError | exceptions.NotFoundError):
        return NoSuchObject(f"{name} is not in {where}")
    if _NO_FILE.search(text):
        return AccessRefused(f"{where} can have no file of that name: {said}")
    if isinstance(error, refusals) or _REFUSED.search(text):
        return AccessRefused(f"{where} refuses ({said}): check the credentials and their rights")
    if isinstance(error, exceptions.InvalidPathError):
        return RequestRefused(f"{where} has a name that cannot be read ({said}): rename it")
    if _ELSEWHERE.search(text):
        return RequestRefused(
            f"{where} is in another Region than the one that is set: name the bucket's Region by "
            "--store-region, or in a pool by spec.archive.region"
        )
    if is_final:
        return RequestRefused(
            f"{where} refuses the request ({said}): check --store-region and the store's settings"
        )
    return StoreFailed(f"{where} fails: {said}")
