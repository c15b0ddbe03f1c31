"""The system partition as a dictionary behind the methods of `SystemClient`, without nodes."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.head import Head
from stator_core.model.formats import item_format
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import AWAY, LeaseState, Page, StoreAway
from stator_node.engine.system_partition.replicated_store import ReplicatedStore
from stator_node.memory import MemoryItemStore

ANSWER_SECONDS = 0.01


class ScriptedSystem:
    """A request takes effect when it is sent, and is answered ANSWER_SECONDS later."""

    def __init__(self, head=None):
        self.head = head or Head(1, "first")
        self.view = SimpleNamespace(epoch=self.head.epoch)
        self.records, self.asked = {}, []
        self.is_away = self.is_free = False
        self.renewals = 0

    def store(self):
        return ReplicatedStore(MemoryItemStore(), self, self.head, PoolKey())

    def let_another_claim(self):
        self.head = self.head.claimed("another", self.head.epoch, self.head.epoch + 1)

    def has_majority(self, _without=()):
        return True

    def grace_seconds(self):
        return 0.0

    async def lease(self, epoch=0, *, releases=False, candidate=None):
        state = LeaseState(self.head, self.is_free, self.renewals, [], False)
        return await self._answer("release" if releases else "lease", state)

    async def claim(self, supervisor, after, epoch, *, at_once):
        self.head = self.head.claimed(supervisor, after, epoch)
        return await self._answer("claim", self.head)

    async def write(self, epoch, revision, writes):
        after = self.head.written(epoch, revision, of_account=False)
        if after != self.head and not self.is_away:
            self.head = after
            for _, key, value in writes:
                self.records[records.name_of(key)] = value and item_format.payload_of(key, value)
            self.records = {name: it for name, it in self.records.items() if it is not None}
        return await self._answer("write", self.head)

    async def page(self, section, start="", known=None):
        found = {
            name: it for name, it in self.records.items() if records.section_of(name) == section
        }
        return await self._answer("page", Page(self.head, found, None))

    async def _answer(self, request, answer):
        self.asked.append(request)
        is_away = self.is_away
        await asyncio.sleep(ANSWER_SECONDS)
        if is_away:
            raise StoreAway(AWAY)
        return answer
