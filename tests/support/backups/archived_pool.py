"""A pool in one process and virtual time, whose account and catalog go to the archive."""

from __future__ import annotations

import asyncio

import orjson

from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.access.accounts.account_store import AccountStore, archived_account
from stator_node.features.backups.archive.writing.pool_records import ControlRecords, RecordArchiver
from support import virtual_hosts
from support.backups.archived_node import SetClock
from support.backups.restoring import Restoring
from support.one_node import ACCOUNT, CALLER, Node, item, table_body

ARCHIVED_SECONDS = 8  # then the store has all that was answered


class ArchivedPool(Restoring):
    def __init__(self, object_store=None, key=None, account=ACCOUNT, region=None):
        super().__init__(Node(clock=SetClock(), object_store=object_store))
        self.key, self.number, self.region = key or PoolKey(), account, region
        self._begin()

    def _begin(self):
        node = self.process
        self.account = AccountStore(node.store, node.life.storage_failed, node.clock, self.number)
        self.kinds = {"account": archived_account(self.account)}
        records = ControlRecords(self.kinds, self.key, self.number, "a test", self.region)
        self.gate = node.backups.restore_pools(records)
        archiver = RecordArchiver(node.archive_manager, records, is_asked_for=True)
        self._archiving = asyncio.create_task(archiver.run())

    async def restart(self):
        self._archiving.cancel()
        await super().restart()
        self._begin()

    async def lose(self, after=ARCHIVED_SECONDS, **options):
        """It dies. Returns a new pool with the same archive."""
        await asyncio.sleep(after)
        self._archiving.cancel()
        await self.process.crash()
        return ArchivedPool(self.process.object_store, **options)

    @property
    def owner(self):
        return self.process.archive_manager.known_owner

    @property
    def users(self):
        return sorted(name[6:] for name in self.account.archived() if name.startswith("users/"))

    def iam(self, operation, **body):
        return orjson.loads(self.account.operations()[f"iam:{operation}"](body, CALLER))

    def now(self):
        return self.process.clock.now()

    def names(self, part):
        return sorted(name for name in self.archive.objects if part in name)

    async def make(self, *names, recovery=True, **members):
        """Each with the item `first`."""
        for name in names:
            await self.process.create(table_body(name) | members)
            await self.put(name, "first")
            wish = {"PointInTimeRecoveryEnabled": recovery}
            await self.call(
                "UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=wish
            )
        return self

    async def put(self, name, key):
        await self.call("PutItem", TableName=name, Item=item(key))

    async def keys(self, name):
        return sorted(it["pk"]["S"] for it in (await self.call("Scan", TableName=name))["Items"])

    async def ask(self, **members):
        return (await self.call("StatorRestoreAll", **members))["Restore"]

    async def restore_all(self, token="one", **members):
        """Its answer when it has ended."""
        await self.ask(ClientToken=token, **members)
        await self.until(lambda: not self.process.backups.jobs.running())
        return await self.ask(ClientToken=token, **members)


def in_virtual_time(story):
    def test(tmp_path):
        virtual_hosts.run(story(*[tmp_path][: story.__code__.co_argcount]))

    return test
