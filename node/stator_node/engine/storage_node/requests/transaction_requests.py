"""Registers transactions on a storage node: their requests, report and background work."""

from __future__ import annotations

import asyncio
from functools import partial

import orjson

from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import TRANSACTIONS
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.requests.control_requests import OK
from stator_node.engine.storage_node.requests.item_requests import served_table
from stator_node.engine.storage_node.requests.node_requests import NodeRequests
from stator_node.engine.storage_node.requests.partition_requests import (
    OfBytes,
    PartitionRequests,
    RequestKinds,
)
from stator_node.engine.storage_node.requests.replica_requests import lift_seals
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.lock_resolver import LockResolver
from stator_node.engine.transactions.participant import Participant
from stator_node.engine.transactions.recovery import Recovery
from stator_node.engine.transactions.remembered_writes import RememberedWrites
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request

READS = (OperationCode.FATE, OperationCode.READ_TOGETHER, OperationCode.AWAITED_TABLES)
STEPS = (OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.FINISH, OperationCode.ABORT)


def register(
    host: ReplicaHost,
    items: PartitionRequests,
    requests: NodeRequests,
    lock_resolver: LockResolver,
) -> list[asyncio.Task[None]]:
    """Register the requests, and return the background tasks."""

    def of(hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard) -> dict[int, OfBytes]:
        table, throttled = served_table(hosted), partial(items.throttled, hosted)
        it = Participant(hosted, executor, guard, host.stamps, table, throttled, items.lock_queues)
        remembered = RememberedWrites(executor, guard, throttled)
        return {
            OperationCode.PREPARE: it.prepare,
            OperationCode.DECIDE: it.decide,
            OperationCode.FINISH: it.finish,
            OperationCode.ABORT: it.abort,
            OperationCode.WRITE_ONCE: partial(remembered.receive, table),
            OperationCode.FATE: it.resolution,
            OperationCode.READ_TOGETHER: it.read,
            OperationCode.AWAITED_TABLES: partial(it.awaited_tables, host.seals),
        }

    def tables_gone(request: Request) -> None:
        lock_resolver.note_gone(gone := orjson.loads(request.body))
        lift_seals(host, gone)
        request.answer(Status.RESULT, OK)

    writes = (*STEPS, OperationCode.WRITE_ONCE)
    items.register(RequestKinds(of, READS, writes, give_reasons=(*STEPS, *READS)))
    requests.register({OperationCode.TABLES_GONE: tables_gone})
    requests.reported[TRANSACTIONS] = lambda: {"missed": sorted(lock_resolver.missed)}
    recovery = Recovery(host, lock_resolver)
    host.on_open = recovery.watch
    sweep = periodic.start(memo_sweep.run, host.partitions, host.clock, host.stamps)
    return [periodic.start(recovery.run), sweep]
