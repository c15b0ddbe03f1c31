"""Sends the planner's actions to pods as requests, for `supervisor.py`. It decides nothing.

`storage_node/requests/` answers them. Each request may be sent twice, because a pod refuses what no
longer fits its own log. Methods that return a bool return whether the request was accepted.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import astuple
from typing import Any

import orjson

from stator_core.engine.partitions import changes as partition_changes
from stator_core.engine.partitions import merge_steps
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.descriptor import Epochs, PartitionDescriptor
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.placement.types import (
    AddLearner,
    CreatePartition,
    DeletePartition,
    DeleteStray,
    MergePartitions,
    PromoteLearner,
    RemoveReplica,
    SplitPartition,
    TransferLeader,
)
from stator_core.model.evidence.replicas import DeletionRecorded, ReplicaEmpty
from stator_core.model.tables.table import Table, to_json
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Status

ACTION_SECONDS_MAX = 3.0
ANY_REPLICA = 2**31


class ClusterActions:
    """Sends the supervisor's commands to nodes."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        # By node: the process that has acknowledged a list of members, and that list.
        self._joined: dict[str, tuple[str | None, dict[str, Any]]] = {}
        # Set with encryption: see `encryption/first_secrets.py`.
        self.first_secret: Callable[[Table, int], str] = lambda *_: ""

    async def create(self, action: CreatePartition, table: Table) -> bool:
        """Have every node of the descriptor create its replica.

        The first state must be identical on all nodes, because the same log follows it. A node
        that is asked later therefore gets the description that the others began with. If they
        have applied another by now, it gets a snapshot from their leader instead.
        """
        first = partition_changes.begun(PartitionState(action.descriptor, table), 0)
        for each in self._view.replicas_of(action.table_identifier):
            if each.descriptor.partition_id == action.partition_id:
                if each.description_epoch != first.description_epoch:
                    return True
                first = partition_changes.begun(PartitionState(action.descriptor, each.table), 0)
        body = partition_state.to_json(first)
        if secret := self.first_secret(table, action.table_identifier):
            body = orjson.dumps(orjson.loads(body) | {"secret": secret})
        taken = await asyncio.gather(
            *(
                self.ask(member.node_id, action.partition_id, OperationCode.CREATE_PARTITION, body)
                for member in action.descriptor.replicas
            )
        )
        return all(taken)

    async def delete(self, action: DeletePartition, evidence: DeletionRecorded) -> bool:
        """Have every node destroy its replica, unless that belongs to another table."""
        body = orjson.dumps({"replica_id": ANY_REPLICA, "identifier": evidence.identifier})
        # The planner does not see a replica without a state, and later nothing shows whose it was.
        with_empty = [
            node.node_id
            for node in self._view.fresh()
            if any(it.partition_id == action.partition_id for it in node.report.empty)
        ]
        taken = await asyncio.gather(
            *(
                self.ask(node_id, action.partition_id, OperationCode.DESTROY_REPLICA, body)
                for node_id in (*action.node_ids, *with_empty)
            )
        )
        return all(taken)

    async def execute(
        self,
        action: AddLearner
        | PromoteLearner
        | RemoveReplica
        | SplitPartition
        | MergePartitions
        | TransferLeader
        | DeleteStray,
    ) -> bool:
        """Send one action to the node that carries it out."""
        match action:
            case AddLearner(partition_id=partition_id, epochs=epochs, node_id=node_id):
                members: dict[str, Any] = {"node_id": node_id, "epochs": _pair(epochs)}
                return await self._ask_leader(partition_id, OperationCode.ADD_LEARNER, members)
            case PromoteLearner(partition_id=partition_id, epochs=epochs):
                members = {"promote": action.replica_id, "remove": action.replaces}
                members["epochs"] = _pair(epochs)
                return await self._ask_leader(partition_id, OperationCode.CHANGE_MEMBERS, members)
            case RemoveReplica(partition_id=partition_id, epochs=epochs, replica_id=removed):
                members = {"remove": removed, "epochs": _pair(epochs)}
                return await self._ask_leader(partition_id, OperationCode.CHANGE_MEMBERS, members)
            case SplitPartition(partition_id=partition_id, epochs=epochs, child_id=child_id):
                members = orjson.loads(split_body(action.at_hash, child_id, action.at_rest))
                members["epochs"] = _pair(epochs)
                return await self._ask_leader(partition_id, OperationCode.SPLIT, members)
            case MergePartitions(right_id=right_id, right_epochs=epochs):
                if self.cannot_freeze(right_id):
                    return False
                left = [action.partition_id, action.epochs.range_epoch]
                members = {"left": left, "epochs": _pair(epochs)}
                return await self._ask_leader(right_id, OperationCode.FREEZE, members)
            case TransferLeader(partition_id=partition_id, term=term, to_node_id=node_id):
                members = {"node_id": node_id, "term": term}
                return await self._ask_leader(partition_id, OperationCode.TRANSFER_LEADER, members)
            case DeleteStray(node_id=node_id):
                # Only up to this replica id: the node may have become a member again meanwhile.
                return await self.destroy(node_id, action)

    def cannot_freeze(self, partition_id: int) -> list[str]:
        """Return the nodes whose replica of a partition is unreachable or rebuilding.

        A merge needs every replica, so clients would wait until it is given up.
        """
        reports = {
            node.node_id: node.replicas[partition_id]
            for node in self._view.fresh()
            if partition_id in node.replicas
        }
        if not reports:
            return []
        newest = max(reports.values(), key=lambda each: each.descriptor.members_epoch)
        rebuilding = {node_id for node_id, each in reports.items() if each.rebuilding}
        members, is_up = newest.descriptor.node_ids, self._view.links.is_up
        return sorted(each for each in members if each in rebuilding or not is_up(each))

    async def go_on(self, step: merge_steps.Step) -> bool:
        """Ask for the next step of a merge."""
        match step:
            case merge_steps.TakeOver(left=left, right_id=right_id):
                members: dict[str, Any] = {"right_id": right_id}
                return await self._ask_leader(left.partition_id, OperationCode.TAKE_OVER, members)
            case merge_steps.Refuse(left=left):
                members = {"range_epoch": left.range_epoch}
                code = OperationCode.REFUSE_MERGE
                return await self._ask_leader(left.partition_id, code, members)
            case merge_steps.Thaw(right_id=right_id, left=left):
                members = {"left": astuple(left)}
                return await self._ask_leader(right_id, OperationCode.THAW, members)

    async def describe(self, partition: PartitionDescriptor, table: Table) -> bool:
        """Give a partition a description of its table, unless it has that revision or a later."""
        body = orjson.dumps({"table": to_json(table)})
        leader = self._view.leader(partition)
        return leader is not None and await self.ask(
            leader, partition.partition_id, OperationCode.DESCRIBE, body
        )

    async def introduce(self, members: dict[str, dict[str, Any]], epoch: int = 0) -> None:
        """Send the list of members to each member that lacks it or has not seen this epoch.

        A node acknowledges a list before it is on disk, so one that has restarted gets it again.
        """
        for node in self._view.fresh():
            if node.node_id not in members:
                continue
            is_behind = node.report.supervisors.epoch < epoch
            joined = self._joined.setdefault(node.node_id, (node.process, node.members))
            wanted = node.process, members
            if is_behind or joined != wanted:
                if await self.ask(node.node_id, 0, OperationCode.JOIN, orjson.dumps(members)):
                    self._joined[node.node_id] = wanted

    async def tell_addresses(self) -> None:
        """Tell the nodes that have replicas each other's addresses. This needs no epoch.

        A new volume is left out. Gateways would trust its report that there are no tables, and a
        link from a member would make it one of this pool.
        """
        view, code = self._view, OperationCode.TELL_ADDRESSES
        held = (each for node in view.fresh() for each in node.replicas.values())
        holders = {node_id for replica in held for node_id in replica.descriptor.node_ids}
        told = [node.node_id for node in view.fresh() if node.node_id in holders]
        body = orjson.dumps(view.members(without=view.nodes.keys() - told))
        await asyncio.gather(*(self.ask(node_id, 0, code, body) for node_id in told))

    async def destroy(self, node_id: str, evidence: DeleteStray | ReplicaEmpty) -> bool:
        """Have a node destroy its replica of the partition, unless that has a greater id."""
        condition = {"only_if_empty": True} if isinstance(evidence, ReplicaEmpty) else {}
        body = orjson.dumps({"replica_id": evidence.replica_id, **condition})
        return await self.ask(node_id, evidence.partition_id, OperationCode.DESTROY_REPLICA, body)

    async def ask(
        self,
        node_id: str,
        partition_id: int,
        operation: OperationCode,
        body: bytes,
        timeout_seconds: float = ACTION_SECONDS_MAX,
    ) -> bool:
        """Send one request, and return whether it was accepted."""
        answer = await self._view.links.request(
            node_id, partition_id, operation, 0, body, timeout_seconds
        )
        if answer.status is Status.REDIRECT:
            self._view.learn(answer.body)
        return answer.status is Status.RESULT

    async def _ask_leader(
        self, partition_id: int, operation: OperationCode, members: dict[str, Any]
    ) -> bool:
        hint = self._view.hints.leader_of(partition_id)
        return hint is not None and await self.ask(
            hint.node_id, partition_id, operation, orjson.dumps(members)
        )


def _pair(epochs: Epochs) -> list[int]:
    """Encode epochs for a request. A leader whose epochs differ refuses it."""
    return [epochs.range_epoch, epochs.members_epoch]
