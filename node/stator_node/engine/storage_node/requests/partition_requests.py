"""Dispatches requests to this pod's replicas, and checks that the replica may answer.

Writes and strong reads need the leader, and a strong read also its lease or a quorum's confirmation
(`replicas/confirmed_reads.py`). Any replica answers an eventual read from what it has applied. A
sender that guessed wrong is redirected, with the current descriptor. The operations themselves are
registered by others, such as `item_requests.py`.

Invariants: no key outside the partition's range is read or written. A request that is answered
UNAVAILABLE or REDIRECT was not begun, so the gateway may retry even a write.

A write or strong read that meets locks is set aside while their primary partitions are asked, and
the decided locks are finished. Then it is handled once more. A write that still meets a lock is
refused. A read takes the old item, which is linearizable: that item was the latest when the primary
answered, or when a newer lock was taken.

A request whose keys are not in memory is also set aside, and handled once more (`disk_reads/`).
So is a write that arrives between the proposal of a table description and its application.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.engine.throttling import refusals
from stator_core.engine.throttling.allowance import Limit
from stator_core.engine.transactions.evaluation import ONGOING
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    ResourceNotFoundException,
    ServiceUnavailable,
    TransactionConflictException,
    ValidationException,
)
from stator_core.model.feeds.index_entries import BatchRefused
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables.table import Table
from stator_core.raft.raft import Raft
from stator_node.engine.cluster_client.histories import request_history
from stator_node.engine.cluster_client.operation_codes import NAMES, OperationCode
from stator_node.engine.cluster_client.partition_call import refusal
from stator_node.engine.cluster_client.undeletion_flags import is_for_former
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.open_records import ItemsLocked, LockCheck
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.request_steps import MoreSteps
from stator_node.engine.commit.storage_errors import (
    OutcomeUnknown,
    StorageError,
    for_client,
    key_refusal,
)
from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.engine.disk_reads.store_reads import disk_reads_of
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.read_positions import ReadPositions
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import IndexGuard, KeyGuard, OutsideRange
from stator_node.engine.replicas.host import Keys
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.registration import check_free
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.partition_load import PartitionLoads
from stator_node.engine.transactions.lock_queues import LockQueues
from stator_node.engine.transactions.lock_resolver import LockResolver
from stator_node.engine.transport.frame_format import CAUGHT_UP, CURRENT, EVENTUAL, RESULT, Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import StorageFailed
from stator_node.iteration_share import IterationShare
from stator_node.pending import Pending

logger = logging.getLogger(__name__)

TOO_MUCH_WAITS: Final = (
    "Too many writes of this partition wait for a disk. Nothing was begun: try again."
)
HAND_OVER_MILLISECONDS: Final = 2_000
# Eventual reads may be 5 s old. The rest is for a leader that is replaced before its followers
# know.
AGE_MILLISECONDS_MAX: Final = 3_500
HAS_WAITED_FOR_DISK: Final = 1 << 8  # a request's flag, above the one byte that a frame carries
OF_CLIENTS: Final = frozenset(NAMES) | {
    *(OperationCode.PLAIN_GET, OperationCode.PLAIN_PUT, OperationCode.WRITE_ONCE),
    *(OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.READ_TOGETHER),
    *(OperationCode.READ_CHANGES, OperationCode.BULK_PUT, OperationCode.SEARCH_VECTORS),
}
OF_ITEMS: Final = OF_CLIENTS - {OperationCode.READ_CHANGES}
# These wait for the disk in the threads and bounds of background work.
OF_BACKGROUND: Final = frozenset(
    (
        *(OperationCode.INDEX_WRITE, OperationCode.REPLICATE),
        *(OperationCode.BULK_PUT, OperationCode.LOAD),
    )
)
OF_PAGES: Final = frozenset((OperationCode.QUERY, OperationCode.SCAN))
READ_IN_STEPS: Final = OF_PAGES | {OperationCode.BATCH_GET_ITEM}
# One client's request can cause many of these at once, and indexes make each of them expensive.
IN_BURSTS: Final = frozenset(
    (OperationCode.INDEX_WRITE, OperationCode.PREPARE, OperationCode.FINISH)
)
LARGE_ANSWER_BYTES: Final = 64 * 1024
OfBytes = Callable[[bytes], Answer]


class AskAnother(Exception):
    """This replica cannot answer a read now. The client gets `error` if no other can."""

    def __init__(self, error: DynamoDBError) -> None:
        super().__init__(error)
        self.error = error


@dataclass(frozen=True, slots=True)
class RequestKinds:
    """The requests that one package registers. `of` makes their operations, once per replica."""

    of: Callable[[HostedReplica, ItemExecutor, KeyGuard], Mapping[int, OfBytes]]
    reads: Collection[int] = ()
    writes: Collection[int] = ()
    in_steps: Collection[int] = ()  # the writes that may fail after a part is done
    give_reasons: Collection[int] = ()  # report a lock or a late index in their own answer
    of_items: Collection[int] = ()  # the reads that wait for a strong table's cross-Region log


Served = tuple[HostedReplica, dict[int, OfBytes], KeyGuard, ItemExecutor]


class PartitionRequests:
    """Executes item operations on the partitions of one pod."""

    def __init__(
        self,
        host: ReplicaHost,
        loads: PartitionLoads,
        feeder: IndexFeeder,
        lock_resolver: LockResolver,
        age_of: Callable[[HostedReplica], int],
    ) -> None:
        """`age_of` returns how many milliseconds ago a replica was last sure to be current."""
        self._age_of = age_of
        self._host = host
        self._sealed = host.seals.revisions
        self._feeder = feeder
        self._lock_resolver = lock_resolver
        self.lock_queues = LockQueues(host.loop, self.handle)
        self._index_share = IterationShare(host.loop)
        self._transaction_share = IterationShare(host.loop)
        self._large_read_share = IterationShare(host.loop)
        self._loads = loads
        self._operations: dict[int, Served] = {}
        self.writes: dict[int, int] = {}  # by table identifier, for statistics
        self.disk_reads = disk_reads_of(host.store)
        self.read_positions = ReadPositions(host.store)
        self._registered: list[RequestKinds] = []
        self._reads: set[int] = set()
        self._give_reasons: set[int] = set()
        self._of_items: set[int] = set()
        self._claimed: set[int] = set()
        self._keyless_until: dict[int, int] = {}  # by partition: when it may be handed over again
        host.on_dropped.append(self._forget)

    def _forget(self, partition_id: int) -> None:
        self._operations.pop(partition_id, None)
        self._keyless_until.pop(partition_id, None)
        self.read_positions.forget(partition_id)

    def register(self, kinds: RequestKinds) -> None:
        """Register operations, before the first request. Raises ValueError if a code is taken."""
        self.claim((*kinds.reads, *kinds.writes))
        self._registered.append(kinds)
        self._reads.update(kinds.reads)
        self._give_reasons.update(kinds.give_reasons)
        self._of_items.update(kinds.of_items)

    def claim(self, codes: Collection[int]) -> None:
        """Reserve codes, which partitions share with the pod. Raises ValueError if one is taken."""
        check_free(codes, self._claimed)
        self._claimed.update(codes)

    def receive(self, request: Request, asked: bool = False) -> None:
        """Handle a request, but in a later iteration if heavy ones of its kind have filled this."""
        share = None
        if request.operation in IN_BURSTS:
            hosted = self._host.partitions.get(request.partition_id)
            if request.operation == OperationCode.INDEX_WRITE:
                share = self._index_share
            elif hosted is not None and hosted.state is not None and hosted.state.table.indexes:
                share = self._transaction_share
        elif self._large_read_share.is_running and request.operation in self._reads:
            share = self._large_read_share
        if share is None:
            self.handle(request, asked)
        else:
            share.run(partial(self.handle, request, asked), len(request.body))

    def handle(self, request: Request, asked: bool = False) -> None:
        """Answer a request now or later. `asked`: it has waited for locks or the Region log."""
        hosted = self._host.partitions.get(request.partition_id)
        if hosted is None:
            absorber = self._host.lifecycle.absorber_of(request.partition_id)
            if absorber is None:
                request.answer(Status.UNAVAILABLE, b"")
            else:
                request.answer(Status.REDIRECT, redirect(absorber))
            return
        if self._host.keys is not None and self._lacks_key(self._host.keys, hosted, request):
            return
        if request.flags & EVENTUAL:
            self._host.apply_deferred(hosted)
        if hosted.rebuilding or hosted.stopped or hosted.lacks_room or hosted.state is None:
            request.answer(Status.UNAVAILABLE, b"")
            return
        if self._sealed and request.operation in OF_ITEMS and self._host.seals.holds(hosted.state):
            request.answer(Status.UNAVAILABLE, b"")  # The sender then refreshes its view.
            return
        table = hosted.state.table
        identifier = hosted.state.descriptor.table_identifier
        request.history = request_history(identifier, request.operation, table.is_guarded)
        if table.undeletion is not None and is_for_former(table, request.operation, request.flags):
            request.answer(Status.UNAVAILABLE, b"")  # The sender then refreshes its view.
            return
        if request.flags & EVENTUAL and request.operation in self._reads:
            if (
                self._host.now() - hosted.current_at > AGE_MILLISECONDS_MAX
                and request.flags & CURRENT
                and (age := self._age_of(hosted)) > AGE_MILLISECONDS_MAX
            ):
                request.answer(Status.UNAVAILABLE, orjson.dumps({"age": age}))
            elif not request.flags & CAUGHT_UP:
                self._execute(hosted, request, asked)
            elif _may_lack_answered_writes(hosted):
                request.answer(Status.REDIRECT, redirect(hosted))
            else:
                hosted.note_diverted_read()
                self._execute(hosted, request, asked)
            return
        if not hosted.raft.leads:
            if hosted.raft.quiesced:  # Its leader may have stopped without a word, so watch it.
                hosted.raft.stay_awake(self._host.now())
                self._host.keep_time(hosted)
            request.answer(Status.REDIRECT, redirect(hosted))
            return
        if hosted.state.frozen_for is not None:
            # The left neighbour may have taken over the range already, and accepted writes.
            request.answer(Status.UNAVAILABLE, b"")
            return
        if request.operation in self._reads:
            if table.strong and not asked and request.operation in self._of_items:
                self._catch_up(hosted, table, request)
            elif (waiting := hosted.confirm_lead()) is None:
                self._execute(hosted, request, asked)
            else:
                waiting.listen(partial(self._confirmed, hosted, request, asked))
            return
        self._handle_write(hosted, request, asked)

    def _handle_write(self, hosted: HostedReplica, request: Request, asked: bool) -> None:
        if not hosted.may_write or self._host.doubts_time():
            request.answer(Status.UNAVAILABLE, b"")
            return
        if hosted.commit.is_full:
            request.answer(Status.REFUSED, refusal(ServiceUnavailable(TOO_MUCH_WAITS)))
            return
        if hosted.awaits_description:
            hosted.commit.hold(len(request.body)).listen(partial(self._described, request, asked))
            return
        late = self.throttled(hosted)
        # A WRITE_ONCE looks for its earlier outcome first, and then throttles itself.
        code = request.operation
        if late is not None and code not in self._give_reasons and code != OperationCode.WRITE_ONCE:
            request.answer(Status.REFUSED, refusal(late))
            return
        self._execute(hosted, request, asked)

    def _lacks_key(self, keys: Keys, hosted: HostedReplica, request: Request) -> bool:
        """Refuse a client if its table's key is missing here, and return whether it was refused.

        Other requests pass, so that work which was begun can finish.
        """
        state = hosted.state
        if state is None or (locked := keys.refusal(state.table)) is None:
            return False
        if request.operation not in OF_CLIENTS or _is_of_no_table(state):
            return False
        # Other nodes may have the key. The gateway gives this answer when most replicas do.
        request.answer(Status.UNAVAILABLE, refusal(key_refusal(locked, state.table)))
        host, partition_id = self._host, hosted.partition_id
        if hosted.raft.leads and self._keyless_until.get(partition_id, 0) <= host.now():
            self._keyless_until[partition_id] = host.now() + HAND_OVER_MILLISECONDS
            hosted.hand_over(host.links.is_up)
        return True

    def throttled(self, hosted: HostedReplica) -> DynamoDBError | None:
        """Return the error for clients' writes if a global index is too far behind, else None."""
        assert hosted.state is not None
        table = hosted.state.table
        late = self._feeder.late(hosted.partition_id, table)
        return None if late is None else refusals.refusal(table, late.name, True, Limit.KEY_RANGE)

    def _catch_up(self, hosted: HostedReplica, table: Table, request: Request) -> None:
        def go_on(done: Pending[bool]) -> None:
            if done.error is None:
                self.handle(request, asked=True)
            else:
                self._refuse(hosted, request, done.error)

        try:
            self._of(hosted)[3].strong_items.catch_up(table).listen(go_on)
        except DynamoDBError as error:
            self._refuse(hosted, request, error)

    def _confirmed(
        self, hosted: HostedReplica, request: Request, asked: bool, confirmed: Pending[None]
    ) -> None:
        if confirmed.error is not None:
            request.answer(Status.REDIRECT, redirect(hosted))
        elif hosted.state is None or hosted.state.frozen_for is not None:
            request.answer(Status.UNAVAILABLE, b"")
        else:
            self._execute(hosted, request, asked)

    def _execute(self, hosted: HostedReplica, request: Request, asked: bool) -> None:
        disk = self.disk_reads
        if request.flags & HAS_WAITED_FOR_DISK:
            disk.is_checking = False
        elif request.operation in OF_BACKGROUND:
            disk.begin_background()
        elif disk.is_watching:
            disk.begin()
        try:
            _, operations, guard, _ = self._of(hosted)
            guard.locks = (
                self._lock_check(hosted, request, asked) if hosted.commit.open.locks else None
            )
            guard.is_eventual = request.flags & EVENTUAL != 0
            answer: Answer = operations[request.operation](request.body)
        except ItemsLocked as met:
            if asked:
                self._refuse(hosted, request, TransactionConflictException(ONGOING))
            elif request.operation in self._reads or not self.lock_queues.add(request, met.locks):
                self._lock_resolver.settle(met.locks).listen(partial(self._heard, request))
            return
        except NotInMemory as missing:
            request.flags |= HAS_WAITED_FOR_DISK
            is_background = request.operation in OF_BACKGROUND
            loaded = disk.load(missing, len(request.body), is_background=is_background)
            loaded.listen(partial(self._loaded, request, asked))
            return
        except Exception as error:  # noqa: BLE001  # _refuse logs what is not an answer.
            self._refuse(hosted, request, error)
            return
        finally:
            disk.is_checking = False
        if isinstance(answer, bytes):
            if len(answer) > LARGE_ANSWER_BYTES:
                self._large_read_share.begin()
            request.answer(RESULT, answer)
        elif request.operation in READ_IN_STEPS:
            answer.listen(partial(self._settle_page, hosted, hosted.raft, request))
        else:
            answer.listen(partial(self._settle, hosted, request))

    def _lock_check(self, hosted: HostedReplica, request: Request, asked: bool) -> LockCheck | None:
        commit = hosted.commit
        if request.operation in self._reads:
            # A read minds only applied locks. One in flight has not voted, so it is not committed.
            is_free = asked or request.flags & (EVENTUAL | CAUGHT_UP) == EVENTUAL
            return None if is_free else LockCheck(commit.open.locks, commit.applied_record)
        is_free = asked and request.operation in self._give_reasons
        return None if is_free else LockCheck(commit.open.locks, commit.record)

    def _described(self, request: Request, asked: bool, _held: Pending[bytes]) -> None:
        # The replica is in the middle of applying entries or of stepping down, so let it finish.
        self._host.loop.call_soon(self.handle, request, asked)

    def _heard(self, request: Request, settled: Pending[bool]) -> None:
        code = request.operation
        if not settled.value and code in self._reads and code not in self._give_reasons:
            request.answer(Status.UNAVAILABLE, b"")  # The transaction may or may not be committed.
        else:
            self.handle(request, asked=True)

    def _loaded(self, request: Request, asked: bool, loaded: Pending[None]) -> None:
        if isinstance(loaded.error, DynamoDBError):  # Another replica's disk may do better.
            request.answer(Status.UNAVAILABLE, refusal(loaded.error))
        else:
            self.receive(request, asked)

    def _settle(self, hosted: HostedReplica, request: Request, pending: Pending[bytes]) -> None:
        if pending.error is None:
            request.answer(RESULT, pending.result())
        else:
            self._refuse(hosted, request, pending.error)

    def _settle_page(
        self, hosted: HostedReplica, raft: Raft, request: Request, page: Pending[bytes]
    ) -> None:
        """Answer a page that took several iterations. `raft` is what the replica had at the first.

        A batch, or a page of a local index, reads the store again in each slice. If the replica was
        destroyed or given a snapshot meanwhile, items may be missing, so the read must be retried.
        """
        if hosted.raft is raft and not (hosted.has_ended or hosted.rebuilding):
            self._settle(hosted, request, page)
        else:
            request.answer(Status.UNAVAILABLE, b"")

    def _refuse(self, hosted: HostedReplica, request: Request, error: BaseException) -> None:
        """Answer an error with the status that tells the sender whether it may retry elsewhere."""
        match error:
            case MoreSteps():
                request.flags |= HAS_WAITED_FOR_DISK  # The first step has checked for all of them.
                self._host.loop.call_soon(self.receive, request)
            case BatchRefused():
                request.answer(Status.UNAVAILABLE, b"")
            case AskAnother():
                request.answer(Status.UNAVAILABLE, refusal(error.error))
            case OutsideRange() | NotLeading():
                request.answer(Status.REDIRECT, redirect(hosted))
            case OutcomeUnknown():
                request.answer(Status.UNKNOWN, b"")
            case Damaged() | StorageFailed():
                self._refuse(hosted, request, for_client(error, ()))
            case StorageError():
                if error.damage is not None:
                    self._host.repair(hosted, error.damage)
                # A single request fails before it begins anything. A batch may fail halfway.
                begun = any(request.operation in kinds.in_steps for kinds in self._registered)
                request.answer(Status.UNKNOWN if begun else Status.UNAVAILABLE, b"")
            case ValidationException() | ResourceNotFoundException() if (
                request.flags & EVENTUAL and not hosted.raft.leads
            ):
                # A follower's description may be older than the one that DescribeTable has shown.
                request.answer(Status.UNAVAILABLE, refusal(error))
            case DynamoDBError():
                request.answer(Status.REFUSED, refusal(error))
            case _:
                logger.error("partition %d failed", hosted.partition_id, exc_info=error)
                request.answer(
                    Status.REFUSED, refusal(InternalServerError("Internal server error"))
                )

    def _of(self, hosted: HostedReplica) -> Served:
        """Return a replica's operations by code, key guard and executor, made on first use."""
        known = self._operations.get(hosted.partition_id)
        if known is None or known[0] is not hosted:
            known = self._operations[hosted.partition_id] = self._put_together(hosted)
        return known

    def _put_together(self, hosted: HostedReplica) -> Served:
        host = self._host
        hosted.commit.before_long_step = lambda: host.links.announce_busy()
        executor = ItemExecutor(
            hosted.commit,
            host.loop,
            host.clock,
            host.stamps,
            self.writes,
            hosted.partition_id,
            host.meters,
        )
        executor.on_large_read = partial(self._loads.note_large_read, hosted.partition_id)
        guard = _guard_of(hosted, self._loads)
        operations: dict[int, OfBytes] = {}
        for kinds in self._registered:
            operations.update(kinds.of(hosted, executor, guard))
        return hosted, operations, guard, executor


def _is_of_no_table(state: PartitionState) -> bool:
    """The tokens' home serves the clients of all tables, so nothing that closes one closes it."""
    return state.table.identifier == SYSTEM_IDENTIFIER


def _may_lack_answered_writes(hosted: HostedReplica) -> bool:
    """Return whether a leader may have answered entries that this replica has not applied."""
    raft = hosted.raft
    if raft.leads:
        return hosted.log.applied < raft.state.term_start
    return hosted.log.applied < raft.last_index and hosted.node_of(raft.leader) is not None


def _guard_of(hosted: HostedReplica, loads: PartitionLoads) -> KeyGuard:
    def held() -> PartitionDescriptor:
        assert hosted.state is not None
        return hosted.state.descriptor

    def hashes() -> tuple[int, int]:
        assert hosted.state is not None
        range_ = hosted.state.descriptor.range
        return range_.start, range_.end

    if hosted.state is not None and hosted.state.is_of_index:
        return IndexGuard(held, partial(loads.note_key, hosted.partition_id))
    return KeyGuard(hashes, partial(loads.note, hosted.partition_id))


def redirect(hosted: HostedReplica) -> bytes:
    """Return a REDIRECT's body: the descriptor as this replica has applied it, and the leader."""
    assert hosted.state is not None
    return orjson.dumps(
        {
            "descriptor": partition_descriptor.to_json(hosted.state.descriptor),
            "leader": hosted.node_of(hosted.raft.leader),
            "term": hosted.raft.term,
        }
    )
