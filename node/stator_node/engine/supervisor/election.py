"""Makes a supervisor the leader: it stands by, claims the next epoch, and loads the store.

A claim names the epoch that the claimant saw, and the system partition's log accepts it only if
that is still current. So each epoch has one supervisor. The lease only decides when to claim: a
claim that comes too early costs a change of leader, never a record (see `system_partition/`).

Invariant: a supervisor never creates a pool. Without one it waits (docs/design/birth.md).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Final

from stator_core.engine.system_partition.head import LEASE_SECONDS, Head
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_PARTITION, Section
from stator_node import periodic
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView, hold_seconds
from stator_node.engine.storage import exclusions
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.fitness import Fitness
from stator_node.engine.system_partition import folder_copy
from stator_node.engine.system_partition.client import LeaseState, StoreAway, SystemClient
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.folder_copy import FolderCopy
from stator_node.engine.system_partition.leadership import Leadership, NotYet
from stator_node.engine.system_partition.replicated_leadership import ReplicatedLeadership
from stator_node.engine.system_partition.replicated_store import ReplicatedStore
from stator_node.interfaces import ItemStore, StorageDamaged, StorageFailed

logger = logging.getLogger(__name__)

HURRIED_SECONDS: Final = 0.03  # between two looks during the first PATIENCE_SECONDS
LOOK_SECONDS: Final = 0.25
PATIENCE_SECONDS: Final = 3.0  # by then, nodes that started with the supervisor have reported
WARN_AGAIN_SECONDS: Final = 30.0
WAY_OUT: Final = ". If two of its replicas are lost for good, see `stator recover --help`"
UNBORN: Final = (
    "no storage node that answers belongs to a pool. If there was one, start its nodes. To create"
    " one, run `stator cluster init` with the same --cluster-id and --seeds; on Kubernetes the"
    " operator does that"
)


async def _nothing_to_prepare() -> None:
    return


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What the election needs to know of its process.

    - `is_alone`: this process has started all nodes, and no other supervisor can run.
    - `is_dead`: whether the named supervisor is surely dead, so that its lease can be ignored.
    - `prepare`: runs before each attempt to lead, and may put that off by raising NotYet.
    - `on_standby`: is called with whether another supervisor leads that this one could replace.
    - `fitness`: without it, the supervisor never resigns.
    - `has_started`: whether this process runs the named node, and so knows its present address.
    """

    is_alone: bool = False
    is_dead: Callable[[str], bool] = lambda _: False
    prepare: Callable[[], Awaitable[None]] = _nothing_to_prepare
    on_standby: Callable[[bool], None] = lambda _: None
    fitness: Fitness | None = None
    has_started: Callable[[str], bool] = lambda _: False


class Election:
    """The view of `calls` must use `SupervisorLinks`, under a name that has never led."""

    def __init__(
        self, folder: ItemStore, calls: PartitionCalls, pool_key: PoolKey, context: Surroundings
    ) -> None:
        self._folder = folder
        self._view: ClusterView = calls.view
        self._clock = calls.clock
        self._chance = calls.chance
        self._client = SystemClient(calls)
        self._pool_key = pool_key
        self._context = context
        self._name = self._view.links.hello.sender_id
        self._incarnation = self._view.links.hello.incarnation
        self._copy_of = ""  # the incarnation whose records the directory had at the beginning
        self._began = self._rests_until = 0.0
        self._opened: int | None = None  # the revision of the account that the pool key opens
        self._has_key = True
        self._renewals: int | None = None  # of the lease, at the last look
        self._held_at = float("-inf")  # when the lease was last seen to be held
        self._said: tuple[str, float] = "", 0.0

    async def lead(self) -> Leadership:
        """Wait until this supervisor leads.

        Raises ValueError, errors of damage, those of `prepare` and, if `is_alone`, PoolKeyRefused.
        """
        self._began = self._clock.monotonic()
        self._copy_of = folder_copy.incarnation_of(self._folder)
        excluded = exclusions.read(self._folder)
        self._incarnation.when_known(partial(self._learn_exclusions, excluded))
        while True:
            await self._poll()
            self._view.meet_listed()
            try:
                if (leadership := await self._look()) is not None:
                    leadership.start()
                    if (fitness := self._context.fitness) is not None:
                        leadership.run(periodic.restarting(fitness.lead, leadership, self._client))
                    return leadership
            except PoolKeyRefused as error:
                if self._context.is_alone:
                    raise
                self._has_key = False
                self._context.on_standby(False)
                self._say(str(error), at_once=True)
            except StorageDamaged:
                raise  # Retrying cannot help. The process ends, and names the file.
            except (NotYet, StorageFailed) as why:
                self._say(str(why))
            pause = LOOK_SECONDS if self._waited() > PATIENCE_SECONDS else HURRIED_SECONDS
            await asyncio.sleep(pause * (0.5 + self._chance()))  # Two that race fall out of step.

    def _learn_exclusions(self, of_copy: Iterable[str]) -> None:
        if self._copy_of in ("", self._incarnation.name):
            self._view.links.hello.excluded.learn(of_copy)

    async def _poll(self) -> None:
        """Read the reports. While another leads a large pool, only news is needed at once."""
        stands_by = self._clock.monotonic() - self._held_at < 2 * LOOK_SECONDS
        if stands_by and (seconds := hold_seconds(len(self._view.nodes))):
            self._view.long_poll(seconds)
        else:
            await self._view.poll()

    def _is_system_led(self) -> bool:
        leaders = self._view.leaders_of(SYSTEM_IDENTIFIER)
        return any(each.descriptor.partition_id == SYSTEM_PARTITION for each in leaders)

    async def _look(self) -> Leadership | None:
        """Take one step towards leading. Return the leadership once it is won."""
        view = self._view
        if self._clock.monotonic() < self._rests_until:
            return None
        if not self._is_system_led():
            await ClusterActions(view).tell_addresses()
        await self._context.prepare()
        if not self._incarnation.name:
            raise NotYet(f"{UNBORN}. {self._silent()}")
        if not self._is_system_led():
            has_lost_two = len(view.nodes) - len(view.fresh()) >= 2
            way_out = WAY_OUT if has_lost_two else ""
            raise NotYet(f"the system partition has no leader; {self._silent()}{way_out}")
        lease, fitness = await self._look_at_lease(), self._context.fitness
        head = lease.head
        await self._check_key()
        context, before, self._renewals = self._context, self._renewals, lease.renewals
        at_once = (
            context.is_alone or head.supervisor == self._name or context.is_dead(head.supervisor)
        )
        if not lease.is_free:
            self._held_at = self._clock.monotonic()
        is_awaited = self._clock.monotonic() < self._held_at + self._client.grace_seconds()
        if (is_awaited or not lease.is_free) and not at_once:
            if before is not None and lease.renewals > before:
                context.on_standby(fitness is None or not fitness.disk.trouble)
            return None
        if fitness is not None:
            if fitness.defers(view, lease):
                return None
            fitness.disk.check()
        # `_take_over` drops the silent nodes. A first write that fails would waste a lease.
        if not self._client.has_majority(view.nodes.keys() - {it.node_id for it in view.fresh()}):
            raise NotYet(f"most replicas of the system partition are silent; {self._silent()}")
        epoch = max(head.epoch, view.epoch) + 1
        head = await self._client.claim(self._name, head.epoch, epoch, at_once=at_once)
        if head.supervisor != self._name:
            return None
        try:
            return await self._take_over(head)
        except (PoolKeyRefused, StorageFailed) as error:
            if not isinstance(error, StoreAway):  # The fault is here: let another try.
                self._rests_until = self._clock.monotonic() + LEASE_SECONDS
                if fitness is not None and isinstance(error, StorageFailed):
                    fitness.disk.write_failed(error)
                await self._client.lease(head.epoch, releases=True)
            raise

    async def _look_at_lease(self) -> LeaseState:
        if (fitness := self._context.fitness) is None:
            return await self._client.lease()
        own = fitness.candidate(self._view, has_key=self._has_key)
        lease = await self._client.lease(candidate=own)
        fitness.stand_by(self._view, lease)
        return lease

    async def _check_key(self) -> None:
        """Raise PoolKeyRefused if the key cannot open the account. It must not lead then."""
        page = await self._client.page(Section.ACCOUNT, known=self._opened)
        for name, sealed in page.records.items():
            self._pool_key.open(name, sealed)
        self._opened, self._has_key = page.head.account_revision, True

    async def _take_over(self, head: Head) -> Leadership:
        """Load the records after a successful claim."""
        self._pool_key.reload()
        copy = FolderCopy(self._folder, self._client, head, self._pool_key)
        await copy.load(self._incarnation.name)
        store = ReplicatedStore(self._folder, self._client, copy.head, self._pool_key)
        if self._context.fitness is not None:
            store.on_copy_failed = self._context.fitness.disk.write_failed
        assert isinstance(self._view.links, SupervisorLinks)
        self._view.links.lead(store)
        for node_id in self._view.nodes.keys() - {node.node_id for node in self._view.fresh()}:
            if not self._context.has_started(node_id):
                self._view.leave(node_id)  # The record says whether it is still a member.
        logger.log(
            logging.DEBUG if self._context.is_alone else logging.INFO,
            "this supervisor leads, with epoch %d",
            head.epoch,
        )
        return ReplicatedLeadership(
            store, copy, self._client, has_rivals=not self._context.is_alone
        )

    def _waited(self) -> float:
        return self._clock.monotonic() - self._began

    def _silent(self) -> str:
        view = self._view
        silent = sorted(view.nodes.keys() - {node.node_id for node in view.fresh()})
        heard = f"{len(view.nodes) - len(silent)} nodes answer"
        return f"{heard}, and these do not: {', '.join(silent)}" if silent else heard

    def _say(self, why: str, *, at_once: bool = False) -> None:
        """Log why the supervisor still waits, when the reason changes and every so often."""
        text, said_at = self._said
        now = self._clock.monotonic()
        if why != text or now - said_at > WARN_AGAIN_SECONDS:
            if at_once or self._waited() > PATIENCE_SECONDS:
                logger.warning("this supervisor does not lead yet: %s", why)
                self._said = why, now
