"""Empty storage pods in one event loop, and processes that look for them by their addresses."""

import asyncio
import contextlib
import random

from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.seeds import Seeds
from support.engine.scripted_links import LoopClock
from support.small_cluster import CLUSTER, Pod


class UnbornPods:
    def __init__(self, count):
        self.clock = LoopClock()
        self.pods = [Pod(f"n{number}", f"z{number % 3}", self.clock) for number in range(count)]
        self.all_links = []

    async def look(self, pods=None):
        """Return a new process's view of these pods, with its `seeds`, once they have reported."""
        hello = Hello(CLUSTER, f"process-{len(self.all_links)}", "gateway", "")
        self.all_links.append(links := SupervisorLinks(hello, self.clock, random.Random(1).random))
        view = ClusterView(links, self.clock, "")
        addresses = [("127.0.0.1", pod.port) for pod in pods or self.pods]
        view.seeds = Seeds(
            addresses, hello, view.met, links.is_direct, lambda: None, takes_latest=True
        )
        await view.seeds.look()
        await asyncio.sleep(0.05)
        await view.poll()
        return view

    def incarnations(self):
        return [pod.node.links.hello.incarnation.name for pod in self.pods]

    def with_system_partition(self):
        hosted = {pod.node_id: pod.node.host.partitions.get(SYSTEM_PARTITION) for pod in self.pods}
        return [node_id for node_id, replica in hosted.items() if replica and replica.state]


@contextlib.asynccontextmanager
async def unborn_pods(count=3):
    made = UnbornPods(count)
    for pod in made.pods:
        await pod.start()
    try:
        yield made
    finally:
        for links in (*made.all_links, *(pod.node.links for pod in made.pods if pod.node)):
            links.close()
        await asyncio.sleep(0.1)
        for pod in made.pods:
            if pod.node is not None:
                await pod.kill()
