"""Builds a storage node's engine, and hands over its leaderships when it stops.

The node serves frames to peers and gateways, and hosts replicas. Features add to it through
`roles/storage.py`.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

from stator_core.engine.scheduling import Clients
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys.key_format import identifier_of
from stator_core.raft.settings import Settings
from stator_node import machine, periodic
from stator_node.engine.cluster_client.members import ClusterMembers
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import EXCLUDED, UNREACHED, ClusterView
from stator_node.engine.commit import sync_watch
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.engine.feeds import tombstone_sweep
from stator_node.engine.feeds.cluster_expiries import ClusterExpiries
from stator_node.engine.feeds.deletion_clock import DeletionClock
from stator_node.engine.feeds.expiry_sweep import ROUND_SECONDS
from stator_node.engine.feeds.feed_maintenance import FeedMaintenance
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.sources import LedPartitions, LedReplicas
from stator_node.engine.ingestion.file_receiver import FileReceiver
from stator_node.engine.ingestion.file_sinks import ClusterFileSink
from stator_node.engine.ingestion.ingest_entries import IngestEntries
from stator_node.engine.replicas.peer_contact import PeerContact
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.scrub_entries import Scrubbing
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.engine.storage import exclusions
from stator_node.engine.storage.staged_files.kept_files import (
    FolderKeptFiles,
    KeptFiles,
    MemoryKeptFiles,
)
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.storage_node.log_budget import LogBudget
from stator_node.engine.storage_node.partition_load import PartitionLoads
from stator_node.engine.storage_node.partition_spaces import PartitionSpaces
from stator_node.engine.storage_node.peer_health import PeerHealth
from stator_node.engine.storage_node.replica_reports import ReplicaReports
from stator_node.engine.storage_node.requests import (
    item_requests,
    level_requests,
    member_requests,
    range_requests,
    replica_requests,
    system_requests,
    transaction_requests,
)
from stator_node.engine.storage_node.requests.birth_requests import BirthRequests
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


class Node:
    """The parts of a running pod."""

    def __init__(
        self,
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
        level: StoredLevel | None = None,
    ) -> None:
        """Put the parts together. The caller calls `server.start` and `host.start`.

        `folder` is where free space is measured, or None. Raises TlsRefused.
        """
        self.background: list[asyncio.Task[None]] = []  # `stop` cancels them
        self.ended = asyncio.Event()  # set when its disk has failed, or it is excluded
        self.failure: StorageFailed | None = None  # the error of its disk
        self.sources = Sources()  # of its metrics
        self.rewound_to: Callable[[], float | None] = lambda: None  # See `VolumeWatch`.
        self.reserve_bytes: Callable[[], int] = lambda: 0  # of its volume
        self.deletion_clock = deletions = DeletionClock(clock)
        loop = asyncio.get_running_loop()
        self.links = links = Links(hello, clock, chance.random, tls=for_connecting(tls))
        sync = SyncLoop(store, loop, self._disk_failed, thread)
        self.host = host = ReplicaHost(store, sync, links, clock, loop, settings, chance.randrange)
        host.on_storage_failed = self._disk_failed
        self.walker = host.snapshot_resources.walker = walker or Walker(store)
        loads = _loads_of(host, self.walker, folder)
        self.free_bytes = loads.free_bytes  # of its volume
        host.register(EntryKind.SCRUB, Scrubbing(self.walker, loads, host).apply)

        self.view = view = ClusterView(links, clock, hello.zone, host.problems)
        self.calls_to_primaries = PartitionCalls(view, clock, chance.random)
        lock_resolver = LockResolver(self.calls_to_primaries)
        # Nobody polls a node's view, so these calls refresh it whenever they have to wait.
        self.partition_calls = PartitionCalls(view, clock, chance.random, lock_resolver.look)
        self.feeder = feeder = IndexFeeder(host, self.partition_calls)
        led = LedReplicas(host)
        led.watch(lambda it: it.global_indexes or it.fill, feeder.wake, outlasts_table=True)
        self.led_partitions: LedPartitions = led

        contact = PeerContact(host, Contacts(links))
        self.items = items = PartitionRequests(host, loads, feeder, lock_resolver, contact.age_of)
        self.members = ClusterMembers(store, view, sync.write_now)
        self.expiries = ClusterExpiries(host, feeder, items.writes, deletions, ttl_round_seconds)
        reports = ReplicaReports(host, loads, items.read_positions, feeder, self.expiries)
        self.requests = requests = NodeRequests(host, items, loads, self.members, reports)
        items.register(item_requests.kinds(host, items.read_positions, feeder))
        for kinds in (replica_requests, member_requests, range_requests):
            requests.register(kinds.handlers(host))
        items.register(system_requests.kinds(clock))
        host.meters = Meters(clock, enforces=enforce_capacity, nodes=max(ZONES, len(view.nodes)))
        host.meters.part_of = partial(_part_of, view)
        scheduler_of(loop).clients = Clients(host.meters.consumed)
        links.own = requests.own
        if isinstance(clock, MovableClock):
            clock.on_moved = self.expiries.wake

        self.run(loads.run, host.partitions)
        self.run(tombstone_sweep.run, host.partitions, view, deletions)
        self.run(self.expiries.run)
        self.background += transaction_requests.register(host, items, requests, lock_resolver)
        self.server = self._server(contact.contacts, tls)
        level_requests.register(level or StoredLevel(), requests, links, self.server)
        self.peers = self._watch_disks()
        self.spaces = self._bound_space()
        self.file_sink = feeder.file_sink = self._take_table_files(folder)
        host.snapshot_resources.room_bytes = self.room_bytes

    @property
    def failed(self) -> bool:
        return self.failure is not None

    @property
    def is_excluded(self) -> bool:
        """Whether the pool has gone on without this node, which must never serve again."""
        return self.host.node_id in self.links.hello.excluded

    def run[*Arguments](
        self, work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
    ) -> None:
        """Run `work` in the background until the pod stops, and again after an error."""
        self.background.append(periodic.start(work, *arguments))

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
            self.run(self._lead_nothing)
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
                while self.host.transfer_all():  # noqa: ASYNC110  # Raft has no callback.
                    await asyncio.sleep(0.05)

    def _disk_failed(self, error: StorageFailed) -> None:
        if self.failed:
            return
        self.failure = error
        logger.critical("this pod ends, its disk refuses: %s", error)
        self.feeder.stop()
        self.host.resign_all()  # Its messages leave before the links close.
        self.host.stop()
        self.ended.set()

    def _server(self, contacts: Contacts, tls: TlsFiles | None) -> FrameServer:
        """Make the server for other pods, and start watching its connections."""
        links, requests = self.links, self.requests
        server = FrameServer(links.hello, requests, tls=for_listening(tls), relays_by=links)
        contacts.listen_to(server)
        births = BirthRequests(self.host, self.members, server)
        requests.register({OperationCode.BIRTH: births.receive})
        links.too_large.problems = self.host.problems
        cuts = LinkCuts(links, self.host.problems, lambda: contacts.heard)
        requests.reported[UNREACHED] = cuts.unreached
        requests.on_reached.append(cuts.said_to_run)
        self._keep_exclusions()
        self.run(contacts.run)
        self.run(cuts.run)
        self.background += renewing(tls, links, server)
        return server

    def _keep_exclusions(self) -> None:
        excluded = self.links.hello.excluded
        excluded.listen(self._note_excluded)
        excluded.add(exclusions.read(self.host.store))
        excluded.listen(lambda _: self.host.sync.write_now([exclusions.operation(excluded)]))

    def _note_excluded(self, node_id: str) -> None:
        self.requests.reported[EXCLUDED] = lambda: list(self.links.hello.excluded)
        if node_id == self.host.node_id:
            self.feeder.stop()
            self.host.resign_all()
            self.host.stop()
            self.host.sync.append((), self.ended.set)  # Its disk must know before it ends.

    def _bound_space(self) -> PartitionSpaces:
        logs = LogBudget(self.host)
        feeds = FeedMaintenance(self.host.partitions, self.host.clock, self.deletion_clock)
        self.host.on_dropped.append(feeds.forget)
        self.run(feeds.run)
        self.run(logs.bound_sizes)
        self.run(logs.delete_old_entries)
        return PartitionSpaces(self.host, self.peers)

    def _watch_disks(self) -> PeerHealth:
        """Start watching for disks that hang, are slow or fill, here and at peers."""
        host, peers = self.host, PeerHealth(self.host, self.view)
        host.may_lead = peers.may_lead
        self.requests.register({OperationCode.NODE_HEALTH: peers.answer})

        def ask_peers() -> tuple[tuple[float, ...], int]:
            peers.ask()
            return peers.sync_seconds(), len(peers.in_reach())

        owner, probe = f"node {host.node_id}", lambda: host.sync.probe(lambda: None)
        watched = host.sync.times, host.problems, owner
        self.run(sync_watch.run, *watched, ask_peers, probe)
        self.run(sync_watch.compare_speed, *watched, peers.time_syncs, probe)
        self.run(UnfitLeader(host, peers).run)
        return peers

    def _take_table_files(self, folder: Path | None) -> ClusterFileSink:
        """Register the requests and the log entry of `ingestion/`. Raises OSError."""
        host, staging = self.host, self.walker.staging
        kept: KeptFiles = (
            MemoryKeptFiles(host.store)
            if folder is None
            else machine.part(FolderKeptFiles)(folder, is_sealed=staging.is_sealed)
        )
        entries = IngestEntries(host, staging, kept)
        receiver = FileReceiver(host, kept, self.room_bytes, entries.news.set)
        host.register(EntryKind.INGEST, entries.apply)
        writes = OperationCode.RUN_TICKET, OperationCode.RUN_INGEST
        self.items.register(RequestKinds(entries.requests_of, writes=writes))
        self.requests.register({OperationCode.RUN_STAGE: receiver.receive})
        self.run(entries.run)
        self.background.append(when_cancelled(receiver.stop))
        return ClusterFileSink(self.partition_calls, receiver.hand_over)


def _part_of(view: ClusterView, key: bytes) -> bytes:
    """A `budget.PartOf`."""
    known = view.map_of(identifier_of(key))
    if not known.is_cut_at_keys:
        return b""
    partition = known.partition_of_key(key)
    return b"" if partition is None else partition.partition_id.to_bytes(8, "big")


def _loads_of(host: ReplicaHost, walker: Walker, folder: Path | None) -> PartitionLoads:
    """Return loads that report damage to the host, and give sizes to its snapshots."""
    loads, resources = PartitionLoads(walker, host.clock, folder), host.snapshot_resources
    loads.on_damage = host.repair
    resources.size_of, resources.growth_of = loads.size_bytes, loads.growth_bytes
    return loads
