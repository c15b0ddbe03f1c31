"""Gives the runs of one partition's copy to a new replica's Region.

`membership/copying.py` in the core says why a copy is right, and `copy_messages.py` has the calls.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import orjson

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import Clients, WorkClass
from stator_core.errors import InternalServerError
from stator_core.features.global_tables import copy_messages
from stator_core.features.global_tables.batches import Head
from stator_core.features.global_tables.copy_messages import Chunk, Message, Step
from stator_core.model.formats.transaction_format import TOMBSTONE
from stator_node.engine.disk_reads.background import load_range
from stator_node.engine.feeds.consumer import NotTaken
from stator_node.engine.feeds.fill_turns import FillTurns
from stator_node.engine.feeds.sources import Source, until_durable
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER, Walker
from stator_node.features.global_tables.links.link import RegionUnreachable
from stator_node.features.global_tables.replication.copy_reading import CopiedRun, Sizes, first_run
from stator_node.pending import side_by_side

SIZES = Sizes(chunk_bytes=256 << 10, run_bytes=16 << 20, tombstones=4_096)
# Each pace says how many chunks are under way, and how many times smaller chunks and runs are. A
# link gives each call ten seconds, so the first pace needs 200 kB a second. After a chunk without
# an answer, the next pace is used.
PACES: Final = ((8, 1), (2, 1), (1, 4), (1, 16))
PROMPT_SECONDS: Final = 1.0  # If no chunk of a run takes longer, the pace before will do again.


@dataclass(frozen=True, slots=True)
class CopyMeans:
    """What the senders of one process share for copies. Each turn holds one run in memory."""

    walker: Walker
    clients: Clients
    turns: FillTurns = field(default_factory=FillTurns)


class RunSender:
    """Sends the runs of one partition's copy.

    Make it once the store has all writes from before the round. Its methods raise what a sender's
    step may raise.
    """

    def __init__(
        self, source: Source, means: CopyMeans, carry: Callable[[bytes], Awaitable[bytes]]
    ) -> None:
        self._source = source
        self._means = means
        self._carry = carry
        self._since = means.walker.mark()
        self._pace = 0  # in PACES

    async def open(self, ends: Head) -> str:
        """Have the other Region make room for a run. Returns the run's name."""
        name = await self._ask(Message(Step.OPEN, ends, "", self._source.partition_id), "run")
        if name is None:
            raise NotTaken
        return str(name)

    async def read(self, start: bytes) -> CopiedRun:
        source, end = self._source, self.end()
        await load_range(source.commit.store, "transactions", TOMBSTONE + start, TOMBSTONE + end)
        divisor = PACES[self._pace][1]
        sizes = SIZES._replace(
            chunk_bytes=max(1, SIZES.chunk_bytes // divisor), run_bytes=SIZES.run_bytes // divisor
        )
        asked = partial(first_run, start, end, sizes), self._since, ALWAYS_WORTH_A_WORKER
        run = await self._means.walker.read(*asked, WorkClass.JOBS, self._means.clients)
        await until_durable(source.commit)
        if self.end() != end:  # The items behind a split may have left this store meanwhile.
            raise NotTaken
        return run

    async def send(self, ends: Head, name: str, chunks: list[Chunk]) -> bytes:
        """Send a run, and return the key up to which the replica has its items.

        The rest cannot go by files.
        """
        await self._send_chunks(ends, name, chunks)
        ingest = Message(Step.INGEST, ends, name, len(chunks))
        taken = None
        while taken is None:  # The other Region holds that answer back for seconds.
            taken = await self._ask(ingest, "taken")
        if type(taken) is not int or not 0 <= taken <= len(chunks):
            raise InternalServerError("Its answer cannot be read")
        return chunks[taken - 1].end if taken else chunks[0].start

    async def _send_chunks(self, ends: Head, name: str, chunks: list[Chunk]) -> None:
        waiting, now = iter(enumerate(chunks)), asyncio.get_running_loop().time
        under_way = PACES[self._pace][0]

        async def send_next() -> float:
            """Send waiting chunks one by one, and return the seconds of the slowest."""
            slowest = 0.0
            for number, chunk in waiting:
                began, message = now(), Message(Step.CHUNK, ends, name, number, chunk)
                await self._carry(copy_messages.encode(message))
                slowest = max(slowest, now() - began)
            return slowest

        try:
            seconds = await side_by_side(send_next() for _ in range(under_way))
        except RegionUnreachable as error:
            if not error.was_sent:
                raise
            self._pace = min(self._pace + 1, len(PACES) - 1)
            size = sum(sorted(len(each.packed) for each in chunks)[-under_way:])
            text = f"The link may be too slow for the copy, of which {size:,} bytes were under way"
            raise RegionUnreachable(f"{text}: {error}", error.reason, was_sent=True) from None
        if max(seconds) < PROMPT_SECONDS:
            self._pace = max(self._pace - 1, 0)

    def end(self) -> bytes:
        """Return the end of the partition's keys. Raises NotLeading."""
        return place_key(self._source.table().identifier, self._source.held()[1])

    async def _ask(self, message: Message, member: str) -> Any:
        answer = await self._carry(copy_messages.encode(message))
        try:
            return orjson.loads(answer)[member]
        except ValueError, TypeError, LookupError:
            raise InternalServerError("Its answer cannot be read") from None
