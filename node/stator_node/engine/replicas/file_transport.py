"""Carries a staged file from one pod to another. It knows nothing of partitions or of Raft.

The holder offers a file, and passes its token to the other pod. That pod fetches it in chunks,
several at a time, and so sets the pace. Threads read and write. A damaged or lost chunk is
requested again, so a short break does not restart the file.

    FILE_CHUNK  JSON: token, offset, size
    answer      XXH3 of the bytes with the offset as seed, 8 bytes | the bytes
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import orjson
from xxhash import xxh3_64_digest

from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.staged_files.staging import Place
from stator_node.engine.storage.staged_files.write_back import is_sync_due
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Links
from stator_node.interfaces import StorageFailed
from stator_node.pending import Pending, Tasks

if TYPE_CHECKING:
    from stator_node.engine.transport.byte_limit import ByteLimit
    from stator_node.engine.transport.server import Request

logger = logging.getLogger(__name__)

CHUNKS_UNDER_WAY: Final = 4
CHUNK_BYTES_MAX: Final = 4 << 20
CHUNK_DIVISOR: Final = 4  # Chunks are so many times smaller while clients wait for a CPU.
CHUNK_SECONDS_MAX: Final = 60.0  # It may wait for its holder's limit. A dead link ends it sooner.
ATTEMPTS: Final = 3
RETRY_SECONDS: Final = 0.2
_CHECKSUM_BYTES: Final = 8


class TransferFailed(Exception):
    """The other pod refuses or does not answer; the text says why."""


class OfferedFile(NamedTuple):
    token: str
    size_bytes: int


async def ask(
    links: Links, node_id: str, partition_id: int, code: OperationCode, members: Any, seconds: float
) -> bytes:
    """Send a request of bytes or JSON `members`, and return its result. Raises TransferFailed."""
    body = members if isinstance(members, bytes) else orjson.dumps(members)
    answer = await links.request(node_id, partition_id, code, 0, body, seconds)
    if answer.status is not Status.RESULT:
        raise TransferFailed(answer.body[:200].decode("utf-8", "replace") or answer.status.name)
    return answer.body


class FileTransport:
    """One for each pod."""

    def __init__(self, links: Links, limit: ByteLimit, chunk_bytes: int) -> None:
        self._links = links
        self._limit = limit
        self._chunk_bytes = chunk_bytes
        self._offered: dict[str, tuple[Place, str]] = {}
        self._asked: set[str] = set()
        self._answering = Tasks()

    def offer(self, place: Place, name: str, size_bytes: int) -> OfferedFile:
        """Let any pod that has the token fetch the file, until it is withdrawn."""
        self._offered[token := machine.new_uuid().hex] = place, name
        return OfferedFile(token, size_bytes)

    def withdraw(self, offered: OfferedFile) -> None:
        self._offered.pop(offered.token, None)
        self._asked.discard(offered.token)

    def was_asked(self, offered: OfferedFile) -> bool:
        """Return whether a chunk of it was asked for since the last call."""
        was_asked = offered.token in self._asked
        self._asked.discard(offered.token)
        return was_asked

    async def fetch(
        self,
        node_id: str,
        offered: OfferedFile,
        place: Place,
        name: str,
        *,
        is_kept: bool = True,
        on_bytes: Callable[[int], object] = lambda _: None,
    ) -> None:
        """Copy an offered file to `name`. Raises TransferFailed, StorageFailed, and as `on_bytes`.

        A file that `is_kept` is synced here, so that ingesting it need not wait for a sync.
        """
        loop, step = asyncio.get_running_loop(), self._chunk_bytes
        step //= CHUNK_DIVISOR if self._limit.gives_way() else 1
        offsets = range(0, offered.size_bytes, step)
        under_way: deque[asyncio.Task[memoryview]] = deque()
        try:
            for number, start in enumerate(offsets):
                for offset in offsets[number + len(under_way) : number + CHUNKS_UNDER_WAY]:
                    size = min(step, offered.size_bytes - offset)
                    under_way.append(loop.create_task(self._chunk(node_id, offered, offset, size)))
                content = await under_way.popleft()
                syncs = is_kept and (not under_way or is_sync_due(start, start + step))
                await loop.run_in_executor(None, _append, place, name, content, syncs)
                on_bytes(len(content))
        finally:
            for task in under_way:
                if not task.cancel() and not task.cancelled():
                    task.exception()  # The first failure stands for all.

    def chunk_asked(self, request: Request) -> None:
        """The handler of FILE_CHUNK. Raises KeyError, ValueError."""
        members = orjson.loads(request.body)
        offset, size = int(members["offset"]), int(members["size"])
        if members["token"] not in self._offered or not 0 < size <= CHUNK_BYTES_MAX:
            raise ValueError("no such file or chunk is offered here")
        self._asked.add(members["token"])
        self.answer_later(request, self._read(*self._offered[members["token"]], offset, size))

    def answer_later(self, request: Request, result: Coroutine[Any, Any, bytes]) -> None:
        """Answer the request with the coroutine's result, or with the reason for its failure."""

        def answer(ended: Pending[bytes]) -> None:
            if ended.error is None:
                request.answer(Status.RESULT, ended.result())
                return
            if not isinstance(ended.error, TransferFailed | StorageFailed):
                logger.error("a request for a file has failed", exc_info=ended.error)
            request.answer(Status.UNAVAILABLE, str(ended.error).encode())

        self._answering.start(result).listen(answer)

    def stop(self) -> None:
        self._answering.cancel()

    async def _read(self, place: Place, name: str, offset: int, size: int) -> bytes:
        await self._limit.take(size)
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(None, _with_checksum, place, name, offset, size)

    async def _chunk(
        self, node_id: str, offered: OfferedFile, offset: int, size: int
    ) -> memoryview:
        members = {"token": offered.token, "offset": offset, "size": size}
        code, reason = OperationCode.FILE_CHUNK, ""
        for attempt in range(ATTEMPTS):
            if attempt:
                await asyncio.sleep(attempt * RETRY_SECONDS)
            await self._limit.take(size)
            try:
                body = await ask(self._links, node_id, 0, code, members, CHUNK_SECONDS_MAX)
            except TransferFailed as error:
                reason = str(error)
                continue
            if _is_whole(body, offset, size):  # Checking is quicker than a call to a thread.
                return memoryview(body)[_CHECKSUM_BYTES:]
            logger.warning(reason := f"a chunk of a file from node {node_id} has arrived damaged")
        raise TransferFailed(reason)


def _with_checksum(place: Place, name: str, offset: int, size: int) -> bytes:
    try:
        with place.open(name, "rb") as file:
            file.seek(offset)
            content = file.read(size)
    except OSError as error:
        raise StorageFailed(str(error)) from error
    return xxh3_64_digest(content, offset) + content


def _is_whole(body: bytes, offset: int, size: int) -> bool:
    content = memoryview(body)[_CHECKSUM_BYTES:]
    return len(content) == size and body.startswith(xxh3_64_digest(content, offset))


def _append(place: Place, name: str, content: memoryview, syncs: bool) -> None:
    try:
        with place.open(name, "ab") as file:
            file.write(content)
        if syncs:
            place.sync(name)
    except OSError as error:
        raise StorageFailed(str(error)) from error
