"""What waits for the system partition: answers, commands to nodes, and the object store."""

from __future__ import annotations

import asyncio
import base64
import random
from contextlib import asynccontextmanager, closing, suppress
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import Section
from stator_core.errors import ServiceUnavailable
from stator_core.features.monitoring.cloudwatch.history_format import points_prefix
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.commit.raft_commit import size_of
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.routing.own_tables import waiting_for_store
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.storage_node.requests import system_requests
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.system_partition import replicated_store
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.confirmed_objects import ConfirmedStore
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.leadership import Unconfirmed
from stator_node.engine.system_partition.replicated_leadership import LOOK_SECONDS
from stator_node.engine.system_partition.replicated_store import (
    AGAIN_SECONDS,
    BATCHES_OFFERED_MAX,
    RENEW_SECONDS,
    WAIT_SECONDS,
    WRITE_BYTES_MAX,
    ReplicatedStore,
    stored_write,
)
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address
from stator_node.features.cache.clusters import Clusters
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from support import virtual_hosts
from support.backups.memory_store import MemoryStore
from support.cache.dax_clusters import NEW
from support.encrypted_stores import Encryption
from support.engine.scripted_links import LoopClock
from support.engine.scripted_system import ANSWER_SECONDS, ScriptedSystem
from support.small_cluster import CALLER, CLUSTER, Pod, give_birth
from support.virtual_hosts import in_virtual_time


class Nodes:
    """Three, and supervisors that take the lead at once."""

    def __init__(self):
        self.clock = LoopClock()
        self.pods = [Pod(f"n{number}", f"z{number}", self.clock) for number in range(3)]
        self.led, self.links = [], []

    async def lead(self, folder=None, key=None, seconds=20, *, is_alone=False):
        hello = Hello(CLUSTER, f"supervisor-{len(self.links)}", "gateway", "")
        self.links.append(links := SupervisorLinks(hello, self.clock, random.Random(1).random))
        view = ClusterView(links, self.clock, "")
        for pod in self.pods:
            view.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
        if len(self.links) == 1:
            await give_birth(view, self.pods)
        calls = PartitionCalls(view, self.clock, random.Random(2).random)
        around = Surroundings(is_alone, is_dead=lambda _: True)
        candidate = Election(folder or MemoryItemStore(), calls, PoolKey(key), around)
        self.led.append(await asyncio.wait_for(candidate.lead(), seconds))
        return self.led[-1]

    def stall(self):
        """Nothing is committed any more, though all links stay up."""
        for pod in self.pods:
            pod.node.server.inbound.raft_received = lambda *_: None

    def go_on(self):
        for pod in self.pods:
            del pod.node.server.inbound.raft_received


@asynccontextmanager
async def three_nodes():
    nodes = Nodes()
    for pod in nodes.pods:
        await pod.start()
    try:
        yield nodes
    finally:
        for leadership in nodes.led:
            await leadership.stop()
        for links in (*nodes.links, *(pod.node.links for pod in nodes.pods if pod.node)):
            links.close()
        await asyncio.sleep(0.1)
        for pod in nodes.pods:
            if pod.node is not None:
                await pod.kill()


def story(tell):
    async def told():
        async with three_nodes() as nodes:
            await tell(nodes)

    virtual_hosts.run(told())


def put(leadership, name, value=b"value"):
    leadership.store.write([("meta", name, value)], sync=True)


def setting(leadership):
    """An operation that writes what its body names."""

    def operation(body, _caller):
        if "name" in body:
            put(leadership, body["name"])
        return b"done"

    return leadership.confirmed(operation)


def test_the_next_leader_has_every_section_and_nothing_of_its_own_folder(monkeypatch):
    monkeypatch.setattr(system_requests, "PAGE_BYTES", 200)
    minutes = [points_prefix(hour) + b"%d" % n for hour in (1, 2) for n in range(20)]
    names = [*minutes, *(b"%s/%d" % (kind, n) for kind in (b"account", b"job") for n in range(20))]

    async def tell(nodes):
        first = await nodes.lead(folder := MemoryItemStore())
        for name in names:
            put(first, name)
        first.store.delete_range("meta", points_prefix(1), points_prefix(2))
        await first.stop()
        folder.write([("meta", name, b"old") for name in (b"job/x", minutes[0])], sync=True)

        second = await nodes.lead(folder)
        assert not second.store.offer([("meta", minutes[-1], b"early")], sync=False)
        await second.minutes_loaded()
        held = dict(second.store.cursor("meta", b"", b"\xff"))
        assert held.keys() == {b"copy-of", *names[20:]}
        assert {held[name] for name in names[20:]} == {b"value"}

    story(tell)


def test_a_write_that_no_frame_could_carry_is_refused_and_holds_up_no_other():
    async def tell(nodes):
        leadership = await nodes.lead()
        with pytest.raises(StorageFailed, match="the limit is"):
            put(leadership, b"huge", bytes(WRITE_BYTES_MAX))
        put(leadership, b"small")
        await leadership.confirm()
        assert leadership.store.get_from("meta", b"huge") is None

    story(tell)


def test_an_encrypted_folder_keeps_its_cipher_for_the_scratch_files_of_restores():
    async def tell(nodes):
        folder = Encryption()(MemoryItemStore())
        assert (await nodes.lead(folder)).store.scratch_cipher is folder.scratch_cipher

    story(tell)


def test_the_folder_can_be_opened_again_after_a_failed_write_while_it_leads(tmp_path):
    with closing(ControlStore(tmp_path / "rocksdb")) as folder:
        store = ReplicatedStore(folder, None, Head(), PoolKey())
        store.reopen()
        assert store.get(b"any") is None


def test_a_replaced_supervisor_writes_answers_and_removes_nothing():
    async def tell(nodes):
        old, objects = await nodes.lead(), MemoryStore()
        await (archive := ConfirmedStore(objects, old).archive).put("needed", b"")
        old._tasks.cancel()  # It is frozen.
        await asyncio.sleep(0)
        old.store._has_ended = False
        await nodes.lead()

        answer = setting(old)({"name": b"stale"}, CALLER)
        old.start()
        with pytest.raises(Unconfirmed):
            await answer
        assert old.ended.is_set()
        with pytest.raises(StoreAway):
            setting(old)({}, CALLER)
        with pytest.raises(StoreFailed, match="another supervisor leads"):
            await archive.delete(["needed"])
        assert await objects.archive.get("needed") == b""
        assert (await nodes.lead()).store.get_from("meta", b"stale") is None

    story(tell)


def test_a_command_waits_for_the_writes_before_it_but_units_do_not():
    async def tell(nodes):
        leadership = await nodes.lead()
        nodes.stall()
        put(leadership, b"identifier")
        destroy, units = (
            nodes.links[0].request("n0", 7, code, 0, body, 1.0)
            for code, body in (
                (OperationCode.DESTROY_REPLICA, b'{"replica_id": 1}'),
                (OperationCode.CLAIM_UNITS, b"true"),
            )
        )
        await asyncio.sleep(0.1)
        assert (destroy.done, units.result().status) == (False, Status.RESULT)
        nodes.go_on()
        assert (await destroy).status is Status.RESULT
        assert leadership.store.is_committed

    story(tell)


def test_alone_it_reads_while_two_zones_are_away_and_refuses_to_write():
    async def tell(nodes):
        leadership = await nodes.lead(is_alone=True)
        operation = waiting_for_store({"set": setting(leadership)})["set"]
        for pod in nodes.pods[1:]:
            await pod.kill()
        await asyncio.sleep(0.1)
        assert operation({}, CALLER) == b"done"
        with pytest.raises(ServiceUnavailable, match="Nothing was done, for the control store"):
            await as_pending(operation({"name": b"refused"}, CALLER))

        waiting = operation({"name": b"in time"}, CALLER)
        await nodes.pods[1].start()
        assert await waiting == b"done"
        after = (await nodes.lead()).store
        assert [after.get_from("meta", name) for name in (b"refused", b"in time")] == [
            None,
            b"value",
        ]

    story(tell)


def test_a_pool_key_seals_what_is_there_and_is_needed_from_then_on(tmp_path, caplog):
    key, other = tmp_path / "key", tmp_path / "other"
    for number, path in enumerate((key, other)):
        path.write_bytes(base64.b64encode(bytes([number]) * 32) + b"\n")

    async def tell(nodes):
        put(first := await nodes.lead(), b"account/secret", b"in the clear")
        await first.stop()
        sealing = await nodes.lead(key=key)
        assert sealing.store.get_from("meta", b"account/secret") == b"in the clear"
        (stored,) = (await sealing._client.page(Section.ACCOUNT)).records.values()
        assert b"in the clear" not in stored

        with suppress(TimeoutError):
            await nodes.lead(key=other, seconds=1)
        assert nodes.led[-1] is sealing
        await sealing.confirm()
        fingerprint = stored[1:9].hex()
        assert f"sealed by the pool key {fingerprint}, which {other} lacks" in caplog.text
        other.write_bytes(other.read_bytes() + f"lost {fingerprint}".encode())
        assert (await nodes.lead(key=other)).store.get_from("meta", b"account/secret") is None

    story(tell)


def test_a_cache_cluster_that_was_answered_survives_the_zone_of_its_supervisor():
    def clusters(nodes, leadership):
        role = SimpleNamespace(store=leadership.store, clock=nodes.clock, caller=CALLER)
        role.life = SimpleNamespace(storage_failed=None)
        return Clusters(role, None, has_operator=True)

    async def tell(nodes):
        first = await nodes.lead()
        old = clusters(nodes, first)
        create = first.confirmed(lambda *asked: old.answer("CreateCluster", *asked))
        await as_pending(create(NEW, CALLER))
        shown = old.answer("DescribeClusters", {}, CALLER)
        nodes.links[0].close()
        await nodes.pods[0].kill()

        new = clusters(nodes, await nodes.lead(seconds=60))

        assert b"shop" in shown and new.answer("DescribeClusters", {}, CALLER) == shown
        assert [it.spec["nodes"] for it in new.follow({}, {}, frozenset())] == [3]

    story(tell)


async def replaced_while_frozen(nodes):
    """A supervisor that has not noticed its successor yet, and that successor."""
    old = await nodes.lead()
    await old.confirm()
    old._tasks.cancel()
    await asyncio.sleep(0)
    old.store._has_ended = False
    new = await nodes.lead()
    old.ended.clear()
    return old, new


def test_a_replaced_supervisor_that_only_reads_is_not_confirmed_and_ends():
    """Nobody has written since, so only the epoch shows that it is replaced."""

    async def tell(nodes):
        old, _ = await replaced_while_frozen(nodes)

        old.start()

        with pytest.raises(StoreAway, match="another supervisor leads"):
            await as_pending(setting(old)({}, CALLER))
        await asyncio.sleep(0)
        assert old.ended.is_set()

    story(tell)


def test_a_replaced_supervisor_ends_when_a_node_reports_a_later_epoch():
    """The system partition does not answer, so the reports are all that it has."""

    async def tell(nodes):
        old, _ = await replaced_while_frozen(nodes)
        await nodes.links[1].request("n0", 0, OperationCode.CLAIM_UNITS, 0, b"true", 1.0)
        nodes.stall()
        await asyncio.sleep(0.5)
        old.start()
        await asyncio.sleep(LOOK_SECONDS)
        assert not old.ended.is_set()

        await old._client.view.poll()
        await asyncio.sleep(2 * LOOK_SECONDS)

        assert old.ended.is_set()
        nodes.go_on()

    story(tell)


def test_a_node_that_has_seen_a_later_epoch_refuses_the_replaced_supervisors_commands():
    async def tell(nodes):
        await replaced_while_frozen(nodes)
        old, new = nodes.links
        asked = "n0", 0, OperationCode.CLAIM_UNITS, 0, b"true", 1.0

        statuses = [(await each.request(*asked)).status for each in (old, new, old)]

        assert statuses == [Status.RESULT, Status.RESULT, Status.UNAVAILABLE]

    story(tell)


def test_a_replaced_supervisor_neither_releases_nor_renews_its_successors_lease():
    async def tell(nodes):
        old, new = await replaced_while_frozen(nodes)
        new._tasks.cancel()
        before = await old._client.lease()

        await old._client.lease(old.epoch)
        after = await old._client.lease(old.epoch, releases=True)

        assert (after.is_free, after.renewals) == (False, before.renewals)

    story(tell)


def test_a_replaced_supervisor_copies_no_records_in_or_out():
    async def tell(nodes):
        old, new = await replaced_while_frozen(nodes)
        put(
            new, b"job/new"
        )  # So the revision is the one that the old supervisor's write would get.
        await new.confirm()

        with pytest.raises(StoreAway, match="another supervisor leads"):
            await old._copy.load_minutes()
        with pytest.raises(StoreAway, match="another supervisor leads"):
            await old._copy.replicate({b"job/old": b"value"})

    story(tell)


def test_a_supervisor_ends_when_the_head_has_writes_that_it_has_not_sent():
    async def tell(nodes):
        leadership = await nodes.lead()
        await leadership.confirm()
        head = (await leadership._client.lease()).head
        await leadership._client.write(head.epoch, head.revision + 1, [])

        with pytest.raises(StoreAway):
            await leadership.confirm()

    story(tell)


@asynccontextmanager
async def scripted():
    system = ScriptedSystem()
    running = asyncio.create_task((store := system.store()).run())
    await asyncio.sleep(0.1)
    yield system, store
    running.cancel()


@in_virtual_time
async def test_a_write_is_sent_at_once_and_one_that_comes_meanwhile_goes_next():
    async with scripted() as (system, store):
        for name in (b"first", b"second"):
            store.write([("meta", name, b"value")], sync=True)
            await asyncio.sleep(ANSWER_SECONDS / 4)
        assert (list(system.records), store.is_committed) == ([b"first"], False)

        await store.committed()

        assert list(system.records) == [b"first", b"second"]


@in_virtual_time
async def test_an_answer_that_was_on_its_way_confirms_nothing():
    async with scripted() as (system, store):
        earlier = asyncio.create_task(store.confirm())
        await asyncio.sleep(ANSWER_SECONDS / 2)
        system.let_another_claim()

        with pytest.raises(StoreAway, match="another supervisor leads"):
            await store.confirm()
        await earlier


@in_virtual_time
async def test_a_batch_is_sent_again_after_pauses_and_new_writes_are_refused_meanwhile():
    async with scripted() as (system, store):
        system.is_away = True
        store.write([("meta", b"early", b"value")], sync=True)
        with pytest.raises(StoreAway):
            await store.committed()
        with pytest.raises(StoreAway):
            store.write([("meta", b"refused", b"value")], sync=True)
        assert len(system.asked) <= WAIT_SECONDS / AGAIN_SECONDS

        system.is_away = False
        await store.committed()

        assert (list(system.records), system.head.revision) == ([b"early"], 1)
        assert store.why_away() is None


def test_no_command_waits_for_the_deletion_of_a_range():
    store = ScriptedSystem().store()
    store.write([("meta", b"job/1", b"value")], sync=False)

    store.delete_range("meta", b"job/", b"job0")

    assert store.is_committed and store.get_from("meta", b"job/1") is None


@in_virtual_time
async def test_writes_share_batches_which_go_in_order_and_offers_stop_when_many_wait(monkeypatch):
    size = size_of([stored_write(b"job/1", b"00", PoolKey())])
    monkeypatch.setattr(replicated_store, "BATCH_BYTES", 2 * size - 1)
    monkeypatch.setattr(replicated_store, "WRITE_BYTES_MAX", size)
    async with scripted() as (system, store):
        store.has_minutes.set()
        taken = sum(store.offer([("meta", b"job/1", b"%02d" % n)], sync=True) for n in range(30))
        assert taken == store.synced_writes == 2 * BATCHES_OFFERED_MAX + 1
        await store.committed()
        assert (system.records, system.head.revision) == (
            {b"job/1": b"16"},
            BATCHES_OFFERED_MAX + 1,
        )

        system.has_majority = lambda: False
        assert not store.offer([], sync=False)
        with pytest.raises(StoreAway):
            await store.confirm()


@in_virtual_time
async def test_an_idle_store_renews_its_lease_at_its_interval():
    async with scripted() as (system, _):
        await asyncio.sleep(3 * RENEW_SECONDS)
        assert system.asked == ["lease"] * 3


def test_a_copy_that_fails_is_reported_and_its_write_is_not_replicated():
    system, folder, failures = ScriptedSystem(), MemoryItemStore(), []
    store = ReplicatedStore(folder, system, system.head, PoolKey())
    store.on_copy_failed, folder.fail_with = failures.append, "full"
    for refused in (store.sync, store.reopen):
        with pytest.raises(StorageFailed, match="full"):
            refused()
    assert len(failures) == 1 and store.is_committed


def test_only_the_accounts_records_are_sealed():
    key = SimpleNamespace(seal=lambda *_: b"sealed")
    assert stored_write(b"account/1", b"secret", key)[2].endswith(b"sealed")
    assert stored_write(b"job/1", b"plain", key)[2].endswith(b"plain")
    assert stored_write(b"account/1", None, key)[2] is None


def test_a_write_is_made_durable_by_the_nodes_and_syncs_no_local_disk():
    system, copy = ScriptedSystem(), MemoryItemStore()
    store = ReplicatedStore(copy, system, system.head, PoolKey())
    store.write([("meta", b"job/1", b"value")], sync=True)

    copy.lose_power()

    assert not store.is_committed and copy.get_from("meta", b"job/1") is None


@pytest.mark.parametrize("grace", [0.0, 1.0, 10.0])
@in_virtual_time
async def test_a_commit_is_awaited_longer_in_a_starved_cluster_but_not_for_ever(grace):
    system, now = ScriptedSystem(), asyncio.get_running_loop().time
    system.grace_seconds, store, began = lambda: grace, system.store(), now()
    store.sync()

    with pytest.raises(StoreAway, match="cannot be reached"):
        await store.committed()

    assert now() - began == pytest.approx(replicated_store.WAIT_SECONDS + grace, abs=0.05)
