"""Builds a storage node's engine, and hands over its leaderships when it stops.

The node serves frames to peers and gateways, and hosts replicas. Features add to it through
`roles/storage.py`.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path

from stator_core.engine.scheduling import Clients
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.members import ClusterMembers
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import UNREACHED, ClusterView
from stator_node.engine.commit import sync_watch
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.engine.feeds import tombstone_sweep
from stator_node.engine.feeds.cluster_expiries import ClusterExpiries
from stator_node.engine.feeds.expiry_sweep import ROUND_SECONDS
from stator_node.engine.feeds.feed_maintenance import FeedMaintenance
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.sources import LedPartitions, LedReplicas
from stator_node.engine.ingestion.file_receiver import FileReceiver
from stator_node.engine.ingestion.file_sinks import RUNS, ClusterFileSink, HandOver
from stator_node.engine.ingestion.ingest_entries import IngestEntries
from stator_node.engine.replicas.peer_contact import PeerContact
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.scrub_entries import Scrubbing
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.engine.storage.staged_files.kept_files import (
    FolderKeptFiles,
    KeptFiles,
    MemoryKeptFiles,
)
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.storage_node.catching_up import CatchingUp
from stator_node.engine.storage_node.partition_load import PartitionLoads
from stator_node.engine.storage_node.partition_spaces import PartitionSpaces
from stator_node.engine.storage_node.peer_health import PeerHealth
from stator_node.engine.storage_node.requests import (
    member_requests,
    range_requests,
    replica_requests,
    system_requests,
    transaction_requests,
)
from stator_node.engine.storage_node.requests.item_requests import ItemRequests
from stator_node.engine.storage_node.requests.node_requests import NodeRequests
from stator_node.engine.storage_node.requests.partition_requests import (
    PartitionRequests,
    RequestKinds,
)
from stator_node.engine.storage_node.unfit_leader import UnfitLeader
from stator_node.engine.transactions.lock_resolver import LockResolver
from stator_node.engine.transport.contacts import Contacts
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.link_cuts import LinkCuts
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import TlsFiles, for_connecting, for_listening
from stator_node.engine.transport.tls_renewal import renewing
from stator_node.engine.usage.deltas import Sources
from stator_node.engine.usage.meters import Meters
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.movable_clock import MovableClock
from stator_node.pending import when_cancelled
from stator_node.scheduler import scheduler_of

logger = logging.getLogger(__name__)

ZONES = 3
LEADERS_GONE_SECONDS = 2.0  # how long a stopping pod waits for its leaderships to move
LEADERSHIP_SECONDS = 0.2  # how often a draining pod looks whether it leads again
REDIRECT_SECONDS = 1.0  # and then for gateways to hear of it: they poll four times meanwhile
LAST_BYTES_SECONDS = 0.02  # for sockets to be written and closed before a disk holds up the loop


@dataclass(slots=True)
class Node:
    """The parts of a running pod."""

    host: ReplicaHost
    feeder: IndexFeeder
    server: FrameServer
    links: Links
    requests: NodeRequests
    items: PartitionRequests
    members: ClusterMembers
    calls_to_primaries: PartitionCalls
    partition_calls: PartitionCalls
    catching_up: CatchingUp
    background: list[asyncio.Task[None]]
    ended: asyncio.Event  # set when the disk has failed and the pod must end
    free_bytes: Callable[[], int]  # of its volume
    peers: PeerHealth
    spaces: PartitionSpaces
    walker: Walker
    file_sink: ClusterFileSink
    led_partitions: LedPartitions
    reserve_bytes: Callable[[], int] = lambda: 0  # of its volume
    sources: Sources = field(default_factory=Sources)  # the sources of its metrics
    failed: bool = False
    failure: StorageFailed | None = None  # the error of its disk

    def room_bytes(self) -> int:
        """Return how many bytes may be added before the disk counts as full."""
        return max(0, self.free_bytes() - self.reserve_bytes())

    async def hand_over(self) -> None:
        """Transfer all leaderships, and wait for gateways to hear of it. Replicas keep running.

        The supervisor hears of it too, and gives this pod no leaders. Any that it still wins by an
        election are transferred again.
        """
        if not self.host.is_ending:
            self.host.is_ending = True
            self.background.append(asyncio.get_running_loop().create_task(self._lead_nothing()))
        if self.host.transfer_all():
            await self._leaders_gone()
            await asyncio.sleep(REDIRECT_SECONDS)  # Meanwhile requests are redirected.

    async def stop(self) -> None:
        """Hand leaders over, then stop answering."""
        await self.hand_over()
        for task in self.background:
            task.cancel()
        self.feeder.stop()
        self.host.stop()
        await self.server.stop()
        self.links.close()
        await asyncio.sleep(LAST_BYTES_SECONDS)

    async def _lead_nothing(self) -> None:
        """Keep transferring leaderships for as long as this pod runs."""
        while True:
            if self.host.transfer_all():
                self.peers.ask()  # So that peers which should not lead are passed over.
            await asyncio.sleep(LEADERSHIP_SECONDS)

    async def _leaders_gone(self) -> None:
        """Wait up to LEADERS_GONE_SECONDS until no leadership is left to transfer."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(LEADERS_GONE_SECONDS):
                while self.host.transfer_all():  # noqa: ASYNC110  # Raft tells nobody.
                    await asyncio.sleep(0.05)


def build(
    store: ItemStore,
    hello: Hello,
    clock: Clock,
    settings: Settings,
    chance: random.Random,
    folder: Path | None = None,
    tls: TlsFiles | None = None,
    *,
    ttl_round_seconds: float = ROUND_SECONDS,
    enforce_capacity: bool = False,
    thread: type[SyncThread] = SyncThread,
    walker: Walker | None = None,
) -> Node:
    """Put the parts of a pod together. The caller calls `server.start` and `host.start`.

    `folder` is where free space is measured, or None. Raises TlsRefused.
    """
    loop = asyncio.get_running_loop()
    links = Links(hello, clock, chance.random, tls=for_connecting(tls))

    def disk_failed(error: StorageFailed) -> None:
        if node.failed:
            return
        node.failed, node.failure = True, error
        logger.critical("this pod ends, its disk refuses: %s", error)
        feeder.stop()
        host.resign_all()  # Its messages leave before the links close.
        host.stop()
        node.ended.set()

    sync = SyncLoop(store, loop, disk_failed, thread)
    host = ReplicaHost(store, sync, links, clock, loop, settings, chance.randrange)
    host.on_storage_failed = disk_failed
    walker = walker or Walker(store)
    loads = PartitionLoads(walker, clock, folder)
    host.snapshot_resources.walker, host.snapshot_resources.size_of = walker, loads.size_bytes
    host.register(EntryKind.SCRUB, Scrubbing(walker, loads, host).apply)
    view = ClusterView(links, clock, hello.zone, host.problems)
    partition_calls = PartitionCalls(view, clock, chance.random)
    lock_resolver = LockResolver(partition_calls)
    # Nobody polls a node's view, so these calls refresh it whenever they have to wait.
    looking = PartitionCalls(view, clock, chance.random, lock_resolver.look)
    feeder = IndexFeeder(host, view, looking, clock)
    led = LedReplicas(host)
    led.watch(lambda table: table.global_indexes or table.fill, feeder.wake, outlasts_table=True)
    contact = PeerContact(host, Contacts(links))
    items = PartitionRequests(host, loads, feeder, lock_resolver, contact.age_of)
    members = ClusterMembers(store, view, sync.write_now)
    expiries = ClusterExpiries(host, feeder, items.writes, clock, round_seconds=ttl_round_seconds)
    requests = NodeRequests(host, items, loads, members, feeder, expiries)
    items.register(ItemRequests(host, items.writes, items.read_positions).kinds())
    for kinds in (replica_requests, member_requests, range_requests):
        requests.register(kinds.handlers(host))
    items.register(system_requests.kinds(clock))
    host.meters = Meters(clock, enforces=enforce_capacity, nodes=max(ZONES, len(view.nodes)))
    scheduler_of(loop).clients = Clients(host.meters.consumed)
    links.own = requests.own
    if isinstance(clock, MovableClock):
        clock.on_moved = expiries.wake
    background = [
        *_housekeeping(host, view, loads, expiries),
        *transaction_requests.register(host, items, requests, lock_resolver),
    ]
    server = _server(host, requests, contact.contacts, tls, background)
    catching_up = CatchingUp(host, view)
    ended = asyncio.Event()
    parts = host, feeder, server, links, requests, items, members, partition_calls, looking
    disks = loads.free_bytes, *_watch_disks(host, view, requests, background), walker
    taking = host, items, requests, folder, lambda: node.room_bytes(), background
    feeder.file_sink = ClusterFileSink(looking, _take_table_files(*taking))
    node: Node = Node(*parts, catching_up, background, ended, *disks, feeder.file_sink, led)
    host.snapshot_resources.room_bytes = node.room_bytes
    return node


def _housekeeping(
    host: ReplicaHost, view: ClusterView, loads: PartitionLoads, expiries: ClusterExpiries
) -> list[asyncio.Task[None]]:
    partitions, clock, loop = host.partitions, host.clock, host.loop
    loads.on_damage = host.repair
    return [
        loop.create_task(loads.run(partitions)),
        loop.create_task(tombstone_sweep.run(partitions, view, clock)),
        loop.create_task(FeedMaintenance(partitions, clock).run()),
        loop.create_task(expiries.run()),
    ]


def _take_table_files(
    host: ReplicaHost,
    items: PartitionRequests,
    requests: NodeRequests,
    folder: Path | None,
    room_bytes: Callable[[], int],
    background: list[asyncio.Task[None]],
) -> HandOver:
    """Register the requests and entry of `ingestion/`. Tasks join `background`. Raises OSError."""
    staging = host.snapshot_resources.walker.staging
    kept: KeptFiles = (
        MemoryKeptFiles(host.store)
        if folder is None
        else FolderKeptFiles(folder, is_sealed=staging.is_sealed)
    )
    entries = IngestEntries(host, staging, kept)
    receiver = FileReceiver(host, kept, room_bytes, entries.news.set)
    host.register(EntryKind.INGEST, entries.apply)
    writes = OperationCode.RUN_TICKET, OperationCode.RUN_INGEST
    items.register(RequestKinds(entries.requests_of, writes=writes))
    requests.register({OperationCode.RUN_STAGE: receiver.receive})
    requests.reported[RUNS] = lambda: 1
    background += host.loop.create_task(entries.run()), when_cancelled(receiver.stop)
    return receiver.hand_over


def _watch_disks(
    host: ReplicaHost,
    view: ClusterView,
    requests: NodeRequests,
    background: list[asyncio.Task[None]],
) -> tuple[PeerHealth, PartitionSpaces]:
    """Start watching for disks that hang or fill, here and at peers. Tasks join `background`."""
    peers = PeerHealth(host, view)
    host.may_lead = peers.may_lead
    requests.register({OperationCode.NODE_HEALTH: peers.answer})

    def ask_peers() -> tuple[tuple[float, ...], int]:
        peers.ask()
        return peers.sync_seconds(), len(peers.in_reach())

    owner, probe = f"node {host.node_id}", lambda: host.sync.probe(lambda: None)
    watch = sync_watch.run(host.sync.times, host.problems, owner, ask_peers, probe)
    background.append(host.loop.create_task(watch))
    background.append(host.loop.create_task(UnfitLeader(host, peers).run()))
    return peers, PartitionSpaces(host, peers)


def _server(
    host: ReplicaHost,
    requests: NodeRequests,
    contacts: Contacts,
    tls: TlsFiles | None,
    background: list[asyncio.Task[None]],
) -> FrameServer:
    """The server for other pods. The tasks that watch its connections join `background`."""
    links, loop = host.links, host.loop
    hello = replace(links.hello, knows_files=True, knows_batches=True)
    server = FrameServer(hello, requests, tls=for_listening(tls), relays_by=links)
    contacts.listen_to(server)
    cuts = LinkCuts(links, host.problems, lambda: contacts.heard)
    requests.reported[UNREACHED], requests.on_reached = cuts.unreached, cuts.said_to_run
    background += [loop.create_task(contacts.run()), loop.create_task(cuts.run())]
    background += renewing(tls, links, server)
    return server
