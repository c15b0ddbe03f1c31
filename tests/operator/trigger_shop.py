"""A Trigger with a real supervisor and storage pods, in virtual time."""

import asyncio
import base64
from datetime import UTC, datetime

from fake_api import FakeApi
from real_supervisor import NAMESPACE, Kept
from resource_changes import an_object
from samples.sample_trigger import SERVICE, trigger_spec
from stator_core.features.triggers.outcomes import Outcome
from stator_core.times import time_text
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.triggers.triggering import Function, Triggering

OWNER = f"{NAMESPACE}/one"
STREAM = {"streamEnabled": True, "streamViewType": "NEW_AND_OLD_IMAGES"}


class Shop:
    """`headers` and `urls` are those of each call."""

    def __init__(self):
        self.function, self.headers, self.urls = Function(), [], []
        self.music = Triggering(SmallCluster(), self.function)
        self.cluster = self.music.process
        for pod in self.cluster.pods:
            pod.call = self._call

    async def _call(self, definition, event, _confirm=None):
        self.headers.append(definition.target.headers)
        self.urls.append(definition.target.url)
        if event.is_bare:  # It tells of a failure.
            return Outcome(1)
        return await self.function(definition, event)

    async def start(self, server):
        await self.music.start()
        self.server, self.kept = server, Kept(server, self.cluster, triggers=self.music.kept)
        self.music.role.operations |= self.kept.supervisor.operations
        self.kept.put_pool()
        self.put("Service", spec=SERVICE)

    def put(self, kind, **members):
        metadata = {"name": "handler", "namespace": NAMESPACE}
        self.server.put({"apiVersion": "v1", "kind": kind, "metadata": metadata, **members})

    def put_secret(self, value):
        self.put("Secret", data={"token": base64.b64encode(value).decode()})

    async def put_table(self, **spec):
        self.kept.put_table(**{"streamSpecification": STREAM, "deletionPolicy": "Delete"} | spec)
        await self.kept.until_rest()

    def apply(self, **spec):
        new, created = an_object("Trigger", {}), time_text(self.cluster.clock.now())
        new["metadata"] |= {"namespace": NAMESPACE, "creationTimestamp": created}
        found = self.server.objects.get(("triggers", NAMESPACE, "one"), new)
        self.server.put(found | {"spec": trigger_spec(**spec)})

    async def write(self, *numbers):
        for number in numbers:
            item = {"Artist": {"S": "a"}, "n": {"N": str(number)}}
            await self.cluster.execute("PutItem", TableName="Music", Item=item)

    async def look(self):
        self.kept.now = datetime.fromtimestamp(self.cluster.clock.now(), UTC)
        return await self.kept.look("Trigger")

    async def until(self, is_so):
        """The status then."""
        for _ in range(60):
            if is_so(status := (await self.look())["status"]):
                return status
            await asyncio.sleep(1)
        raise AssertionError(status)

    async def says(self, state):
        return await self.until(lambda status: status["state"] == state)

    def events(self):
        return {it["reason"]: it["note"] for it in self.server.of("Event")}

    @property
    def left(self):
        return [*self.music.service.triggers.values(), *self.music.kept.functions.keys() - {"f"}]


async def take_changes(shop, pool):
    while True:
        seconds = await shop.kept.listener.once(NAMESPACE, pool)
        await asyncio.sleep(seconds)


def in_a_shop(story):
    async def main():
        shop = Shop()
        async with shop.cluster, FakeApi() as server:
            await shop.start(server)
            stepping = asyncio.create_task(shop.kept.supervisor.wanted.run())
            await story(shop)
            stepping.cancel()
            await shop.music.role.stop()
            await shop.kept.close()

    def test():
        virtual_hosts.run(main())

    return test
