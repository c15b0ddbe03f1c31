"""The end of a seed of `archive_run.py`: a real restore by the storage nodes, under faults.

It goes by table files. Every other one is into a table with indexes, which are filled afterwards.
"""

from __future__ import annotations

import asyncio
import contextlib
from functools import partial

import orjson

from simulation import cluster_checks
from simulation.cluster_world import CONSOLE
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.workloads import CALLER, FOLLOWED, execute
from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.requests import recovery
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.backups.jobs.facts import RESTORE
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from stator_node.features.backups.jobs.service import BackupService
from stator_node.features.backups.jobs.workers import NodeWorkers
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.pending import wait
from support.backups.memory_store import MemoryStore, at_once

COPY = "copy"
STORM_SECONDS = 1.5


class RestoreRun:
    def __init__(self, archived):
        self.archived, self.cluster, self.bank = archived, archived.cluster, archived.bank
        self.world = archived.world
        self.indexes = () if self.world.seed % 4 else FOLLOWED.indexes

    def serve(self, node, catalog, view, supervisor):
        """In each life of the supervisor."""
        store, clock = MemoryStore(archive=self.archived.store), node.time
        # The bank's tables have not got their identifiers from the catalog.
        next(each for each in catalog.identifiers() if each > FOLLOWED.indexes[-1].identifier)
        work = ClusterTableWork(catalog, view, supervisor)
        life = TableLifecycle(catalog, work, clock, delay_seconds=0.0, account=CALLER.account)
        sink, archive_manager = (
            ClusterSink(PartitionCalls(view, clock, lambda: 0.5)),
            self.archived.archive_manager,
        )
        workers = partial(NodeWorkers, view)
        self.service = BackupService(
            node.disk,
            catalog,
            life,
            sink,
            archive_manager,
            store,
            clock,
            None,
            make_workers=workers,
        )
        if COPY in catalog.tables:
            node.loop.call_soon(life.resume)
        node.loop.create_task(self.service.run())

    @property
    def job(self):
        return self.service.jobs.get(RESTORE, COPY)

    def storm(self, trouble):
        self._result("s", self._begin())
        store, peers = self.archived.store, tuple(self.cluster.identities)
        faults = Faults(
            self.world, EVERYTHING, rhythm=Rhythm(0.15, 0.3), spared={CONSOLE}, peers=peers
        )
        store.before = store.after = trouble
        faults.begin()
        self.cluster.run(STORM_SECONDS, until=lambda: self.job.ended is not None)
        faults.end()
        store.before = store.after = at_once
        self.bank.need(lambda: "" if self.job.ended else f"the restore goes on: {self.job}")
        if self.job.failure:
            raise PromiseBroken(f"the restore has failed: {self.job.failure}")

    async def _begin(self):
        # The console's splits were not on record, and some have been merged away since.
        record, taken = self.cluster.supervisor._record, self.bank.commands._child_id
        record.next_partition_id = max(record.next_partition_id, taken + 1)
        record.write(self.cluster.supervisor._store)
        times = recovery.times_of(self.archived.archive_manager.window(FOLLOWED))
        body = {"SourceTableName": FOLLOWED.name, "TargetTableName": COPY, "ClientToken": COPY}
        body["RestoreDateTime"] = round(self.world.random.uniform(*times), 3)
        if not self.indexes:
            body |= {"LocalSecondaryIndexOverride": [], "GlobalSecondaryIndexOverride": []}
        await wait(self.service.operations()["StatorRestore"](body, CALLER))

    def judge(self, held):
        """`held`: a table's items at a moment, by their keys."""
        view = self.cluster.console.view
        self.bank.need(lambda: cluster_checks.why_not_calm(self.cluster))
        self.bank.need(lambda: "" if COPY in view.tables and not view.tables[COPY].fill else COPY)
        then = [*map(orjson.loads, held(FOLLOWED, Moment(*self.job.facts["moment"])).values())]
        by_key = lambda item: item["sk"]["S"]
        for of in ({}, *({"IndexName": index.name} for index in self.indexes)):
            found = self._result(CONSOLE, self._scan(of))
            wanted = [item for item in then if not of or "value" in item]
            if sorted(found, key=by_key) != sorted(wanted, key=by_key):
                raise PromiseBroken(f"the copy {of} is filled with {found}, not with {wanted}")
        self.bank.need(self._files_left)
        self.bank.need(lambda: cluster_checks.why_not_calm(self.cluster))
        cluster_checks.check_equal(cluster_checks.replicas_of(self.cluster))

    def _files_left(self):
        disks = (self.world.nodes[name].disk for name in self.cluster.identities)
        bounds = (b"kept/", b"kept0"), (ENCRYPTED + b"kept/", ENCRYPTED + b"kept0")
        left = [key for disk in disks for each in bounds for key, _ in disk.cursor("meta", *each)]
        return f"table files stay behind: {left}" if left else ""

    async def _scan(self, of):
        body, found = {"TableName": COPY, **of}, []
        while True:
            with contextlib.suppress(ServiceUnavailable, InternalServerError):
                page = orjson.loads(await execute(self.cluster.console, "Scan", dict(body), CALLER))
                found += page["Items"]
                if "LastEvaluatedKey" not in page:
                    return found
                body["ExclusiveStartKey"] = page["LastEvaluatedKey"]
            await asyncio.sleep(0.01)

    def _result(self, node, work):
        task = self.bank.start(node, work)
        if not self.cluster.run(30, until=task.done):
            raise PromiseBroken(f"no answer to {work.__name__}")
        return task.result()
