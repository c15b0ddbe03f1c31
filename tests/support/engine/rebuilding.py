"""A small cluster in which one replica is rebuilt by files, and a test stops it at some request."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.server import OwnRequest
from support import virtual_hosts
from support.small_cluster import FAST, OF_TABLES, SmallCluster

SETTINGS = replace(
    FAST,
    log_entries_kept=5,
    compact_every=5,
    snapshot_chunk_bytes=300,
    snapshot_files_from_bytes=0,
    snapshot_file_bytes=1_000,
)
ITEMS = 40
FILE, CHUNK, LOG = OperationCode.SNAPSHOT_FILE, OperationCode.FILE_CHUNK, OperationCode.SNAPSHOT_LOG
VALUE = "confidential" * 10


class Rebuilding:
    """`asked` has the node and the code of each request for a snapshot so far."""

    def __init__(self, cluster):
        self.cluster, self.leader = cluster, cluster.leader()
        self.receiver, self.third = (pod for pod in cluster.pods if pod is not self.leader)
        self.asked, self.ingested = [], []
        self.change = lambda _code, answer: answer
        self._stop_at, self._held = None, []
        for pod in cluster.pods:
            self.tap(pod)

    def tap(self, pod):
        handlers, staging = pod.node.requests._handlers, pod.node.walker.staging
        for code in (FILE, CHUNK, LOG, OperationCode.SNAPSHOT_END, OperationCode.SNAPSHOT_CHUNK):
            handlers[code] = partial(self._handle, pod, handlers[code])
        honest = staging.ingest

        async def ingest(place, file, is_wanted):
            await honest(place, file, is_wanted)
            self.ingested.append((file.family, file.first_key))

        staging.ingest = ingest

    def _handle(self, pod, honest, request):
        code, answer = request.operation, request.answer
        if code == OperationCode.SNAPSHOT_END and b"to_pause" in bytes(request.body):
            honest(request)  # It only asks whether this replica is whole.
            return
        self.asked.append((pod.node_id, code))
        changing = lambda status, body: answer(status, self.change(code, body))
        changed = OwnRequest(request.partition_id, code, 0, request.body, changing)
        handle = partial(honest, changed)
        if self._stop_at == (code, self.count(code)):
            self._held.append(handle)
        else:
            handle()

    def count(self, code):
        return sum(each == code for _, each in self.asked)

    async def begin(self, until=None, number=1):
        """Return when that request has come for the `number`th time. It waits for `go_on`."""
        self._stop_at = until, number
        self.receiver.node.host.rebuild(self.receiver.partitions[1])
        await self.cluster.until(lambda: until is None or self._held)

    async def stop_at(self, code, number):
        """Like `begin`, for a snapshot that has another cause. Drops a request that is held."""
        self._stop_at, self._held = (code, number), []
        await self.cluster.until(lambda: self._held)

    def go_on(self):
        self._held.pop()()

    async def put(self, *numbers, value=VALUE, **more):
        for number in numbers:
            item = {"pk": {"S": f"key-{number}"}, "value": {"S": value}, **more}
            await self.cluster.execute("PutItem", TableName="Music", Item=item)

    async def end(self):
        """Wait until all replicas are whole and equal, and no file is left."""
        pods = [pod for pod in self.cluster.pods if pod.node is not None]
        await self.cluster.until(
            lambda: (
                not any(it.rebuilding for pod in pods for it in pod.partitions.values())
                and all(applied(pod) == applied(pods[0]) for pod in pods)
            )
        )
        assert all(content(pod) == content(pods[0]) for pod in pods)
        await asyncio.sleep(0.1)
        assert not any(pod.node.walker.staging.places for pod in pods)

    def assert_no_file_came_twice(self):
        assert len(self.ingested) == len(set(self.ingested)) > 4


def applied(pod):
    return {number: each.log.applied for number, each in pod.partitions.items()}


def content(pod):
    others = (pod.store.cursor(it, b"", b"\xff") for it in ("indexes", "changes", "expiries"))
    return [entry for found in (pod.store.cursor("items", *OF_TABLES), *others) for entry in found]


@asynccontextmanager
async def rebuilding(*, supervised=False, **settings):
    async with SmallCluster(settings=replace(SETTINGS, **settings)) as cluster:
        await cluster.create_table()
        if not supervised:
            cluster.supervising.cancel()
        await (story := Rebuilding(cluster)).put(*range(ITEMS))
        await story.end()
        yield story


def run(story, **settings):
    """`story` is a coroutine function of a `Rebuilding`."""

    async def main():
        async with rebuilding(**settings) as given:
            await story(given)

    virtual_hosts.run(main())
