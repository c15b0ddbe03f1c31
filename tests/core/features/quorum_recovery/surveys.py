"""Surveys of made-up pools. Nodes are letters, and each is in a zone of its own."""

from dataclasses import replace

from stator_core.clock import stamp_at
from stator_core.engine.partitions.descriptor import WHOLE_SPACE, HashRange, new_partition
from stator_core.features.quorum_recovery.survey import Survey, Survivor
from stator_core.model.keys.key_format import HASH_SPACE
from support.table_bodies import active, create_body

POOL = "20260101T000000.000Z-0000000000000000"
LOW, HIGH = HashRange(0, HASH_SPACE // 2), HashRange(HASH_SPACE // 2, HASH_SPACE)
MUSIC = active(create_body()).changed(revision=3, created=1.0)


def replica(
    node_id, partition_id=1, voters="abc", hashes=WHOLE_SPACE, epoch=1, seconds=100, **members
):
    """Return a replica of Music, or with the id 0 of the system partition."""
    identifier = members.pop("identifier", MUSIC.identifier if partition_id else 0)
    descriptor = new_partition(partition_id, "name", identifier, hashes, tuple(voters))
    stamp = stamp_at(1000 * seconds)
    members = {"log_end": (1, 10), "applied_until": stamp, "logged_until": stamp} | members
    replica_id = voters.index(node_id) + 1
    return Survivor(node_id, replica_id, replace(descriptor, range_epoch=epoch), **members)


def surveys(*replicas, tables=(MUSIC,), **members):
    members = {"incarnation": POOL, "room_bytes": 1 << 30, "catalog": tables} | members
    return [
        Survey(
            node_id,
            f"zone-{node_id}",
            survivors=tuple(held for held in replicas if held.node_id == node_id),
            next_identifier=100,
            **members,
        )
        for node_id in sorted({held.node_id for held in replicas})
    ]


def system_on(nodes, voters="abc"):
    return [replica(node_id, 0, voters) for node_id in nodes]
