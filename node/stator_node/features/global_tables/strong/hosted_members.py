"""Hosts one process's members of cross-Region logs, answers requests to them, reports metrics."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from contextlib import suppress

import orjson

from stator_core.engine.partitions.state import place_key
from stator_core.errors import DynamoDBError
from stator_core.exposition import Family, by
from stator_core.features.global_tables.strong import messages
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import LOCK, TOMBSTONE
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication.progress import Carrier
from stator_node.features.global_tables.replication.receiver import Deliver
from stator_node.features.global_tables.replication.region_log_client import (
    NO_GROUP,
    QUESTION,
    Question,
)
from stator_node.features.global_tables.strong.hosted_member import HostedMember, hosts_member
from stator_node.interfaces import Clock, ItemStore, StorageDamaged, StorageFailed
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

FAILED_SECONDS = 1.0


class HostedMembers:
    def __init__(self, carrier: Carrier, deliver: Deliver, clock: Clock) -> None:
        self.tasks = Tasks()
        self._parts = carrier, deliver, clock
        self._running: dict[int, HostedMember] = {}

    def wake(self, source: Source) -> None:
        """Start the member of a partition that is led here, if it hosts one."""
        if source.partition_id not in self._running and hosts_member(source):
            member = self._running[source.partition_id] = HostedMember(source, *self._parts)
            self.tasks.start(self._run(member))

    async def answer(self, source: Source, body: bytes) -> bytes:
        """Answer `replication/region_log_client.py`. Raises DynamoDBError and NotLeading."""
        (question, group, place), rest = QUESTION.unpack_from(body), body[QUESTION.size :]
        table, (start, end) = source.table(), source.held()
        if question == Question.EMPTY_UNTIL and group == NO_GROUP:
            return orjson.dumps(_empty_until(source, place))
        if table.strong is None or table.strong.group != group.hex() or not start <= place < end:
            raise NotLeading
        if question == Question.EMPTY_UNTIL:
            commit = source.commit  # Wait until the writes in flight are stored.
            await commit.answer_after(commit.stage_together(()), b"")
            return orjson.dumps(_empty_until(source, place))
        self.wake(source)
        member = self._running.get(source.partition_id)
        if member is None or member.strong != table.strong:
            raise NotLeading
        await member.is_begun.wait()
        if question == Question.ASK:
            return orjson.dumps(tuple(await member.ask(messages.read_request(rest))))
        if question == Question.STATE:
            return orjson.dumps(tuple(member.state()))
        head, notes = messages.decode(rest)
        messages.admitted(table, head)
        member.receive(head, notes, len(rest))
        return b"{}"

    def families(self) -> Iterator[Family]:
        states = {each.name: each.state() for each in self._running.values()}
        led = by("table", {name: int(bool(each.leader)) for name, each in states.items()})
        kept = by("table", {name: each.kept for name, each in states.items()})
        yield Family("stator_journal_has_leader", "gauge", "a strong table has two Regions", led)
        yield Family("stator_journal_kept_entries", "gauge", "writes that a Region lacks", kept)

    async def _run(self, member: HostedMember) -> None:
        try:
            await member.run()
        except NotLeading:
            pass
        except (DynamoDBError, Damaged, StorageFailed) as error:
            with suppress(NotLeading):
                member.source.table()
                logger.error("the cross-Region log of %s has stopped here: %r", member.name, error)
                if isinstance(error, Damaged | StorageDamaged):
                    member.source.repair(error)
                await asyncio.sleep(FAILED_SECONDS)
        except Exception:
            logger.exception("the cross-Region log of %s has stopped here", member.name)
            await asyncio.sleep(FAILED_SECONDS)
        finally:
            del self._running[member.source.partition_id]


def _empty_until(source: Source, place: int) -> int | None:
    """Return the partition's last hash if it holds nothing, and else None."""
    start, end = source.held()
    if not start <= place < end:
        raise NotLeading
    return (
        end - 1
        if holds_nothing(source.commit.store, source.table().identifier, start, end)
        else None
    )


def holds_nothing(store: ItemStore, identifier: int, start: int, end: int) -> bool:
    """Return whether these hashes of a table have no item, lock or tombstone."""
    low, high = (place_key(identifier, each) for each in (start, end))
    walks = [store.cursor("transactions", it + low, it + high) for it in (LOCK, TOMBSTONE)]
    walks.append(store.cursor("items", low, high))
    return not any(each.take(1) for each in walks)
