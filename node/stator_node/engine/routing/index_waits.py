"""Makes a Query of a global index wait for the changes that this gateway has just made to its key.

1. A leader's answer to a write names the index keys that it changed (the core's `index_keys.py`),
   and the gateway notes them (`cluster_client/recent_index_keys.py`).
2. The next Query of such a key sends AWAIT_INDEX to the table's partitions that were written. Each
   answers once the index has all that its feed holds by then (`feeds/index_feeder.py`).
3. The Query then goes to the index's leader, since a follower may lack even that.

Invariants: a wait never fails, reads no item, and ends after WAIT_SECONDS. The Query is sent once,
after it. Queries share a wait, so a write causes at most one for each key that it has changed.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from stator_core.engine.partitions.state import place_key
from stator_core.model.feeds.index_keys import to_text
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, hash_of, identifier_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.recent_index_keys import KEPT_SECONDS, ChangedKey
from stator_node.engine.cluster_client.recent_keys import RecentKeys
from stator_node.engine.transactions import fan_out
from stator_node.pending import Pending, Tasks, all_ended

WAIT_SECONDS: Final = 0.19  # With a late timer, that is still within 200 ms.


class IndexWaits:
    """One per gateway. A `prefix` is the index's identifier and the hash of a Query's key."""

    def __init__(self, partition_calls: PartitionCalls) -> None:
        self._calls = partition_calls
        self._tasks = Tasks()

    def is_changed(self, prefix: bytes) -> bool:
        """Return whether this gateway has just changed a key."""
        return bool(self._changed(prefix))

    def before_query(self, table_identifier: int, prefix: bytes) -> Pending[None] | None:
        """Return what a Query must wait for, or None if this gateway has not changed its key."""
        recent, changed = self._calls.recent, self._changed(prefix)
        if recent is None or not changed:
            return None
        waits = [self._wait_of(key, table_identifier, prefix) for key in changed]
        ended = all_ended(waits)
        recent.index_keys.count_query_until(ended)
        ended.listen(lambda _: self._route(recent, prefix, all(wait.value for wait in waits)))
        return ended

    def _changed(self, prefix: bytes) -> list[ChangedKey]:
        recent, now = self._calls.recent, self._calls.clock.monotonic()
        return [] if recent is None else recent.index_keys.changed(prefix, now)

    def _wait_of(self, key: ChangedKey, table_identifier: int, prefix: bytes) -> Pending[bool]:
        if key.sources or key.wait is None:
            anchors = [place_key(table_identifier, source) for source in key.sources]
            key.sources = {}
            key.wait = self._tasks.start(self._wait(prefix[:IDENTIFIER_BYTES], anchors, key.wait))
        return key.wait

    async def _wait(
        self, index: bytes, anchors: list[bytes], earlier: Pending[bool] | None
    ) -> bool:
        """Return whether the index has the changes of these anchors' partitions in time."""

        def body_of(part: list[bytes]) -> bytes:
            return to_text([index, *part]).encode()

        # The calls outlast the wait, because a gateway doubts a leader that misses a deadline.
        code = OperationCode.AWAIT_INDEX
        asking = fan_out.send_parts(self._calls, code, anchors, bytes, body_of, KEPT_SECONDS)
        with suppress(TimeoutError):
            async with asyncio.timeout(WAIT_SECONDS):
                answers = await asking
                if earlier is not None:
                    await earlier
                return all(isinstance(answer, bytes) for _, answer in answers)
        return False

    def _route(self, recent: RecentKeys, prefix: bytes, is_delivered: bool) -> None:
        """Send the Query to the index's leader, unless that may be what has kept it waiting."""
        place, now = hash_of(prefix), self._calls.clock.monotonic()
        for partition in self._calls.view.partitions_of(identifier_of(prefix), place, place + 1):
            if is_delivered:
                recent.note_written(partition.partition_id, (place,), now)
            else:
                recent.forget(partition.partition_id)
