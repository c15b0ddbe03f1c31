"""Only items are compressed, each in the history of its table."""

from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.formats.entry_format import EntryKind, encode_change, encode_writes
from stator_core.raft.messages import (
    MEMBERSHIP,
    NORMAL,
    AppendEntries,
    Entry,
    Heartbeat,
    TimeoutNow,
)
from stator_node.engine.cluster_client.histories import raft_history, request_history
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.system_partition.epochs import COMMANDS
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import COUNTERS, NO_HISTORY
from support.engine.packed_links import item
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time

WRITE = encode_writes(1, [("items", b"key", b"value")])
HEARTBEAT = Heartbeat(1, 2, 1, 0, 0)


def state(identifier):
    descriptor = SimpleNamespace(table_identifier=identifier)
    return SimpleNamespace(descriptor=descriptor, table=SimpleNamespace(is_guarded=False))


def append(*entries, kind=NORMAL):
    return AppendEntries(1, 2, 1, 0, 0, [Entry(1, 1, kind, data) for data in entries], 0, 0)


def test_items_have_their_tables_history():
    assert raft_history(state(7), append(WRITE, WRITE)) == 7
    assert request_history(8, OperationCode.PLAIN_PUT, False) == 8
    assert raft_history(state(7), append()) == raft_history(state(8), HEARTBEAT) == COUNTERS


def test_the_system_partition_and_a_replica_of_an_unknown_table_have_none():
    for owner in (state(SYSTEM_IDENTIFIER), None):
        assert raft_history(owner, append(WRITE)) == raft_history(owner, HEARTBEAT) == NO_HISTORY


def test_one_unlisted_entry_keeps_its_message_out():
    description = encode_change(EntryKind.DESCRIBE, 1, b"{}")
    others = append(WRITE, description), append(b""), append(WRITE, kind=MEMBERSHIP)
    for message in (*others, TimeoutNow(1, 2, 1)):
        assert raft_history(state(7), message) == NO_HISTORY


def test_a_write_with_an_invocation_id_has_its_tables():
    assert request_history(7, OperationCode.WRITE_ONCE, False) == 7


def test_commands_credentials_and_new_operations_have_none():
    named = "ACCOUNT", "TABLE_OPERATION", "REPORT", "RUN_TICKET", "SNAPSHOT_CHUNK"
    for code in (*COMMANDS, *(OperationCode[name] for name in named), 255):
        assert request_history(7, code, False) == NO_HISTORY


def test_no_metric_shows_how_well_anything_has_compressed():
    compression = LinkCompression()
    compression.bytes_after = 12_345

    assert "12345" not in repr(compression.families())


@pytest.mark.parametrize("is_guarded", [False, True])
@in_virtual_time
async def test_a_cluster_compresses_requests_appends_and_results_unless_guarded(is_guarded):
    cluster, count = SmallCluster(), 20
    for pod in cluster.pods:  # None is in the gateway's zone.
        pod.zone, pod.compression = pod.node_id, LinkCompression()

    def items_saved(sender):
        return (sender.bytes_before - sender.bytes_after) / len(item(0)) / count

    async with cluster:
        await cluster.create_table()
        if is_guarded:
            cluster.tables.save(cluster.catalog.tables["Music"].changed(has_guard=True))
            await cluster.until(lambda: cluster.view.guarded)
        leader, keys = cluster.leader().compression, [{"pk": {"S": f"{n}"}} for n in range(count)]
        items = [key | orjson.loads(item(number)) for number, key in enumerate(keys)]
        for each in items:
            await cluster.execute("PutItem", TableName="Music", Item=each)
        by_appends = items_saved(leader)
        for key, each in zip(keys, items, strict=True):
            got = await cluster.execute("GetItem", TableName="Music", Key=key, ConsistentRead=True)
            assert got == {"Item": each}

        by_requests = items_saved(cluster.links.compression)
        saved = by_requests, by_appends / 2, items_saved(leader) - by_appends
        assert max(saved) < 0.05 if is_guarded else min(saved) > 0.65
