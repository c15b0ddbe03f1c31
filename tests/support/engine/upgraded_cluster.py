"""A small cluster of a later release, with levels up to 6, whose data is still at level 4."""

import contextlib
import sys

from stator_core.format_level import NEWEST, OLDEST
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.supervisor import record
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Links
from support.small_cluster import CLUSTER, QuietCluster

LATER = 6


class _AtOldestLevel(QuietCluster):
    def _put_together(self, clock):
        if record.read(self.store) is None:
            record.SupervisorRecord().write(self.store)
        super()._put_together(clock)


def upgraded(monkeypatch, *, is_new=False):
    for name, module in list(sys.modules.items()):
        if name.startswith("stator_") and vars(module).get("NEWEST") is NEWEST:
            monkeypatch.setattr(module, "NEWEST", LATER)
    defaults = tuple(LATER if each is NEWEST else each for each in Hello.__init__.__defaults__)
    monkeypatch.setattr(Hello.__init__, "__defaults__", defaults)
    cluster = QuietCluster() if is_new else _AtOldestLevel()
    for pod in cluster.pods:
        pod.level, pod.format_level = StoredLevel(OLDEST), LATER
    return cluster


def stored_levels(cluster):
    return [pod.level.number for pod in cluster.pods]


def old_gateway(pod, level=OLDEST):
    """The links of a gateway that connects to this pod, as a context manager."""
    hello = Hello(CLUSTER, "old-gateway", "gateway", "z0", format_level=level)
    links = Links(hello, pod.clock, lambda: 0.5)
    links.connect(pod.node_id, Address("127.0.0.1", pod.port))
    return contextlib.closing(links)
