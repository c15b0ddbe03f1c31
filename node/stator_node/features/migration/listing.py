"""Lists the shards of the source's stream in the background, and gives them to the lineage.

A day of a large stream is hundreds of pages, at a few a second. So the whole listing is repeated
at leisure, and the children of a shard that has ended are asked for by name where that is quicker.
"""

from __future__ import annotations

import time
from concurrent.futures import Executor, Future
from typing import Any, Final, NamedTuple

from stator_core.features.migration import definition
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.lineage import Lineage, Listed
from stator_node.features.migration.endpoint import Endpoint, Refused

PAUSE_SECONDS: Final = 10.0  # between two listings, or three times as long as the last one took
SHOWN_PAGES: Final = 10


class Listing(NamedTuple):
    shards: list[Listed]
    began_at: float  # by the source's clock
    created_at: float  # of the stream


class Lister:
    """Lists the stream's shards. Only the thread that calls its methods touches the lineage."""

    def __init__(
        self, endpoint: Endpoint, table: str, stream: str, lineage: Lineage, pool: Executor
    ) -> None:
        self._endpoint, self._table, self._stream = endpoint, table, stream
        self._lineage = lineage
        self._pool = pool
        self._whole: Future[Listing] | None = None
        self._children: Future[list[Listed]] | None = None
        self._pages = 1
        self._due_at = 0.0
        self._has_filter = True

    def list_all(self) -> Listing:
        """List all shards.

        Raises NeedsDecision unless the table's stream is the same, and is on.
        """
        began, began_at = time.monotonic(), self._endpoint.now()
        if definition.stream_of(self._endpoint.table(self._table)) != self._stream:
            raise NeedsDecision(
                f"the source's stream was switched off, so changes are unknown. {BEGIN_AGAIN}"
            )
        page = self._describe()
        found, pages = list(page["Shards"]), 1
        while last := page.get("LastEvaluatedShardId"):
            page = self._describe(ExclusiveStartShardId=last)
            found += page["Shards"]
            pages += 1
            if pages > SHOWN_PAGES and self._lineage.listed_at is None:
                self._endpoint.note_trouble(f"has listed {len(found):,} shards so far", 1)
        ended = time.monotonic()
        self._pages, self._due_at = pages, ended + max(PAUSE_SECONDS, 3 * (ended - began))
        return Listing(found, began_at, page["CreationRequestDateTime"])

    def take_answers(self) -> None:
        """Give the finished listings to the lineage. Raises what a listing has raised."""
        if self._whole is not None and self._whole.done():
            listing, self._whole = self._whole.result(), None
            self._lineage.take_listing(listing.shards, listing.began_at)
        if self._children is not None and self._children.done():
            children, self._children = self._children.result(), None
            self._lineage.take_children(children)

    def ask(self, *, is_urgent: bool) -> None:
        """Begin the listings that are due. `is_urgent` makes a whole one due at once."""
        awaited = self._lineage.without_children()
        if awaited and self._has_filter and len(awaited) < self._pages:
            self._children = self._children or self._pool.submit(self._list_children, awaited)
        elif awaited:
            is_urgent = True
        if self._whole is None and (is_urgent or time.monotonic() >= self._due_at):
            self._whole = self._pool.submit(self.list_all)

    def _list_children(self, parents: list[str]) -> list[Listed]:
        found: list[Listed] = []
        for name in parents:
            try:
                page = self._describe(ShardFilter={"Type": "CHILD_SHARDS", "ShardId": name})
            except Refused as error:
                if error.code == "ResourceNotFoundException":
                    continue
                page = None
            if page is None or any(each.get("ParentShardId") != name for each in page["Shards"]):
                self._has_filter = False  # The source refuses the filter, or ignores it.
                break
            found += page["Shards"]
        return found

    def _describe(self, **members: Any) -> Any:
        request = {"StreamArn": self._stream, **members}
        return self._endpoint.call("DescribeStream", request)["StreamDescription"]
