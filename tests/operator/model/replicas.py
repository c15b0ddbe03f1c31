"""The data of a model pool: which nodes hold each partition, and a supervisor that moves it.

The report for the operator is made by the real `pool_facts`. As in a real cluster, the supervisor
needs a majority of partition 0, and it remembers the last report of a node that falls silent.
"""

from dataclasses import dataclass

import fake_cluster
from stator_node.features.operator_api.pool_facts import pool_facts

PARTITIONS = 4
PARTITION_BYTES = 1 << 30
DEAD_NODE_SECONDS = 600


@dataclass
class Node:
    pod: str
    zone: str
    heard_at: float = 0
    capacity: int = 0
    reported: int = 0
    is_draining: bool = False
    is_given_up: bool = False


class Replicas:
    def __init__(self):
        self.nodes = {}  # by id, which is the name of the volume
        self.partitions = []  # of each, the ids of its three nodes
        self.heard = set()

    def held_by(self, node_id):
        return [each for each in self.partitions if node_id in each]

    def fewest_copies(self, node_ids):
        return min((len(each & node_ids) for each in self.partitions), default=3)

    @property
    def has_leader(self):
        return bool(self.partitions) and len(self.partitions[0] & self.heard) >= 2

    def hear(self, node_id, pod, zone, capacity, now):
        node = self.nodes.setdefault(node_id, Node(pod, zone))
        assert not node.is_given_up, f"the node of {pod} was given up, and has come back"
        node.heard_at, node.capacity, node.reported = now, capacity, len(self.held_by(node_id))
        self.heard.add(node_id)

    def work(self, random, now):
        """Create the partitions, or move replicas off nodes that are drained or lost."""
        takers = [each for each in sorted(self.heard) if not self.nodes[each].is_draining]
        if not self.partitions and len(self._zones(takers)) >= 3:
            for _ in range(PARTITIONS):
                by_zone = {self.nodes[it].zone: it for it in random.sample(takers, len(takers))}
                self.partitions.append(set(list(by_zone.values())[:3]))
        for members in self.partitions if self.has_leader else ():
            if len(members & self.heard) < 2 or random.random() < 0.3:
                continue
            for victim in sorted(each for each in members if self._must_go(each, now)):
                taken = self._zones(members - {victim})
                if free := [each for each in takers if self.nodes[each].zone not in taken]:
                    members.remove(victim)
                    members.add(random.choice(free))
                    break

    def _zones(self, node_ids):
        return {self.nodes[each].zone for each in node_ids}

    def _must_go(self, node_id, now):
        node = self.nodes[node_id]
        if node_id in self.heard:
            return node.is_draining
        return node.is_given_up or now - node.heard_at >= DEAD_NODE_SECONDS

    def facts(self, cluster_id):
        if not self.has_leader:
            return None
        nodes = [self._node_line(*each) for each in self.nodes.items()]
        partitions = [self._partition_line(*each) for each in enumerate(self.partitions)]
        return fake_cluster.pool_facts(cluster_id) | pool_facts(
            cluster_id, nodes, partitions, (), []
        )

    def _node_line(self, node_id, node):
        return {
            "node_id": node_id,
            "pod": node.pod,
            "zone": node.zone,
            "state": "ALIVE" if node_id in self.heard else "DEAD",
            "draining": node.is_draining,
            "given_up": node.is_given_up,
            "replicas": node.reported,
            "size_bytes": node.reported * PARTITION_BYTES,
            "free_bytes": node.capacity - node.reported * PARTITION_BYTES,
        }

    def _partition_line(self, number, members):
        is_led = len(members & self.heard) >= 2
        voter = {"role": "VOTER", "lag": 0 if is_led else None}
        return {
            "table": f"table-{number}",
            "range": ["0", "f"],
            "size_bytes": PARTITION_BYTES,
            "leader": min(members & self.heard) if is_led else None,
            "replicas": [voter | {"node_id": each} for each in sorted(members)],
        }
