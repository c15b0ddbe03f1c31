"""Restores by table files in a small cluster, and what must hold after them."""

from __future__ import annotations

import asyncio
from collections import Counter

import orjson
import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from stator_node.engine.ingestion import file_maker, file_sinks
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.features.backups.jobs import item_sinks
from support import virtual_hosts
from support.backups.memory_store import MemoryStore
from support.backups.restoring import ITEMS, LATEST, Restoring, in_small_steps
from support.small_cluster import SmallCluster

PLAIN = {"LocalSecondaryIndexOverride": [], "GlobalSecondaryIndexOverride": []}
FEW = ITEMS[:8]


class Filling(Restoring):
    """Each item is a run. `count` tells how often something was done."""

    def __init__(self, patch, caplog, nodes):
        store = MemoryStore("files")
        super().__init__(SmallCluster(nodes, object_store=store) if nodes else None)
        self.patch, self.caplog, self.count = patch, caplog, Counter()
        self.pods = self.process.pods if nodes else []
        self.bucket = store.buckets["files"]
        self.process.object_store.buckets = store.buckets
        self.around(file_maker.FileMaker, "make")
        self.around(MemoryStaging, "ingest")
        self.around(item_sinks.ClusterSink if nodes else item_sinks.LocalSink, "write")

    def around(self, kind, name, before=None, after=None, at=3):
        """Count a method's calls. Around the one of number `at`, await these with its object."""
        method, calls = getattr(kind, name), []

        async def call(own, *arguments, **more):
            calls.append(own)
            is_met, self.count[name] = len(calls) == at, len(calls)
            if is_met and before:
                await before(own)
            result = await method(own, *arguments, **more)
            if is_met and after:
                await after(own)
            return result

        self.patch.setattr(kind, name, call)

    def when_staged(self, then):
        """Once: every replica has a file, and its ticket is not given back yet."""
        self.around(file_sinks._Staging, "stage", after=then)

    def pod_of(self, staging):
        """Its node's, which is alive."""
        return next(pod for pod in self.pods if pod.node and pod.node.walker.staging is staging)

    def led(self, staged):
        """The leader's pod and its replica, for a file that is being staged."""
        pod = self.process.leader(number := staged._ticket.name.partition_id)
        return pod, pod.partitions[number]

    def stored(self, store, name="Copy"):
        identifier = self.tables[name].identifier
        return [*store.cursor("items", place_key(identifier, 0), place_key(identifier + 1, 0))]

    def files_left(self):
        stagings = [pod.node.walker.staging for pod in self.pods] or [self.process.walker.staging]
        kept = [each for pod in self.pods for each in pod.store.cursor("meta", b"kept/", b"kept0")]
        return kept + [place for each in stagings for place in each.places]

    async def check(self, items=FEW, name="Copy", rebuilt=0):
        await self.until(lambda: not self.process.backups.jobs.running())
        assert self.tables[name].status == "ACTIVE"
        await self.until(lambda: all(pod.node for pod in self.pods))
        stores = [pod.store for pod in self.pods] or [self.process.store]
        await asyncio.sleep(3)
        first, *others = filter(None, (self.stored(each, name) for each in stores))
        assert others == [first] * len(others) and len(others) >= min(2, len(stores) - 1)
        found = [orjson.loads(item_format.payload_of(*each)) for each in first]
        assert sorted(found, key=lambda each: each["pk"]["S"]) == items
        assert self.caplog.text.count("is rebuilt from its peers") == rebuilt
        await self.until(lambda: not self.files_left())

    async def restored(self, items=FEW, **more):
        await self.restore(**LATEST, **PLAIN)
        await self.check(items, **more)
        assert (await self.progress())["Items"] == len(items)


def filling(nodes=3):
    def decorated(story):
        def test(monkeypatch, caplog):
            async def main():
                fill = Filling(monkeypatch, caplog, nodes)
                if not nodes:
                    return await story(await fill.make_music(FEW))
                async with fill.process:
                    return await story(await fill.make_music(FEW))

            in_small_steps(monkeypatch)
            for name, value in {"TABLE_BYTES_MIN": 1, "RUN_BYTES": 1, "CHUNK_BYTES": 100}.items():
                monkeypatch.setattr(file_sinks, name, value)
            virtual_hosts.run(main())

        return pytest.mark.long(test) if nodes else test

    return decorated


def restart_soon(pod, seconds=0.5, meanwhile=lambda: None):
    """The pod dies at once, also if the caller is one of its own tasks."""

    async def restart():
        await pod.kill()
        meanwhile()
        await asyncio.sleep(seconds)
        await pod.start()

    pod.node.host.stop()
    pod.restarting = asyncio.create_task(restart())
