"""Decides whether a plan may be carried out, and describes it and its result for the API."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from stator_core.engine.quorum_recovery import catalog, record_kinds
from stator_core.engine.quorum_recovery.plan import SYSTEM, TOKENS, Loss, Outcome, Plan
from stator_core.engine.quorum_recovery.record import OF_DELETED, LostNode, Recovery
from stator_core.engine.quorum_recovery.survey import Survey
from stator_core.json_types import Json


def obstacles(plan: Plan, surveys: Sequence[Survey]) -> Iterator[str]:
    """Yield the reasons for which the plan is refused."""
    for node in plan.lost_nodes:
        if witness := next((it.node_id for it in surveys if node.node_id in it.running), None):
            yield (
                f"Node {node.node_id} does not answer here, but node {witness} or one of its "
                "gateways still reaches it. Repair the network, or stop that node."
            )
    if plan.unfinished is not None:
        return
    if plan.losses and not (plan.lost_nodes or plan.recoveries):
        # Supervisors look for a recovery only once a node is excluded.
        yield "All nodes are in one zone. Stop the one with the oldest volume, to exclude it."
    elif not plan.losses and not any(each.survivors for each in surveys):
        # New nodes may not have heard of the others, so they show no loss.
        yield "No node that answers has a replica. Start the older nodes, or repair the network."
    elif not plan.losses and not plan.stalled:
        yield "Every partition can still reach a majority of its replicas, so none needs recovery."
    elif plan.stalled and all(it.keyspace.is_kept or it.keyspace.is_stream for it in plan.losses):
        return  # A deleted table does not hold up a new one.
    elif not any(each.serves_again for each in plan.losses):
        yield "No partition that has lost its majority has a replica that could serve."


def of_plan(plan: Plan, surveys: Sequence[Survey]) -> Json:
    """Return the answer of StatorDescribeQuorumLoss."""
    last = plan.recoveries[-1] if plan.recoveries else None
    return {
        "PlanId": plan.plan_id,
        "LostNodes": [*map(_node, plan.lost_nodes)],
        "Partitions": [*map(_partition, plan.losses)],
        "Warnings": [*_warnings(plan.losses), *map(_stalled, plan.stalled)],
        "Obstacles": [*obstacles(plan, surveys)],
        **({} if last is None else {"LastRecovery": of_recovery(last, plan.epoch)}),
    }


def of_recovery(recovery: Recovery, epoch: int) -> Json:
    """Describe a recovery without the keys of any items. `epoch` is the cluster's."""
    state = "INTERRUPTED" if epoch < recovery.epoch else "AWAITING_SUPERVISOR"
    return {
        "PlanId": recovery.plan_id,
        "State": "FINISHED" if epoch > recovery.epoch else state,
        "ConfirmedAt": recovery.confirmed_at,
        "ConfirmedBy": recovery.confirmed_by,
        "LostNodes": [*map(_node, recovery.lost_nodes)],
        "Tables": [{"Name": it.name, "MissingSince": it.since or None} for it in recovery.losses],
        "DamagedTables": sorted({each.table_name for each in recovery.damaged_items}),
    }


def of_result(recovery: Recovery, plan: Plan) -> Json:
    """Return the answer of StatorRecoverQuorum. `plan` has what was left when it ended."""
    return of_recovery(recovery, max(plan.epoch, recovery.epoch)) | {
        "DoubtfulItems": [
            {"TableName": each.table_name, "Key": each.key, "Transaction": each.transaction}
            for each in recovery.doubtful_items
        ],
        "DamagedItems": [
            {"TableName": each.table_name, "Key": each.key, "LoggedAs": each.logged_as}
            for each in recovery.damaged_items
        ],
        "Partitions": [*map(_partition, plan.losses)],
        "Warnings": [*_warnings(plan.losses)],
    }


def _node(node: LostNode) -> Json:
    return {"NodeId": node.node_id, "Zone": node.zone, "Pod": node.pod}


def _partition(loss: Loss) -> Json:
    survivor = loss.survivor
    return {
        "Name": loss.keyspace.name,
        "Range": [f"{loss.range.start:017x}", f"{loss.range.last_hash + 1:017x}"],
        "Outcome": loss.outcome.value,
        "PartitionId": survivor and survivor.partition_id,
        "Survivor": survivor and survivor.node_id,
        "MissingSince": loss.of_table().since or None,
    }


def _stalled(name: str) -> str:
    return (
        f"{name} is being created, and has a partition on no node that answers. "
        "Its creation, restore or import begins again."
    )


def _warnings(losses: Sequence[Loss]) -> Iterator[str]:
    names: dict[str, set[str]] = {}
    has_old_catalog = any(each.keyspace.name == SYSTEM.name for each in losses)
    for loss in losses:
        for text in _consequences(loss, has_old_catalog=has_old_catalog):
            names.setdefault(text, set()).add(loss.keyspace.name)
    for text, concerned in names.items():
        yield text.format(", ".join(sorted(concerned)))


def _consequences(loss: Loss, *, has_old_catalog: bool) -> Iterator[str]:
    keyspace = loss.keyspace
    if loss.outcome is Outcome.SURVIVOR_STOPPED:
        yield (
            "A surviving replica of {} has stopped, for lack of its encryption key, disk space or "
            "a newer release. See its node's log, fix that, and recover again."
        )
    elif keyspace == TOKENS:
        yield "Client tokens of the last ten minutes ({}) may be forgotten."
    elif keyspace.identifier == SYSTEM.identifier:
        yield (
            f"The control store ({{}}) may lack recent changes of {record_kinds.settings()} and "
            "tables. Repeat them, first of all those that took access away. Running exports and "
            "bulk puts fail."
            if loss.serves_again
            else "The control store ({}) has no surviving replica, so no supervisor can lead. "
            "Bring a lost node back before you confirm, or restore the pool from the archive."
        )
    elif keyspace.is_kept and not keyspace.is_index:
        yield (
            "If these kept tables are undeleted, they may lack writes after the times shown: {}."
            if loss.outcome is Outcome.RECOVERED
            else "Part of the kept {} has no surviving replica, so it cannot be undeleted. Bring a "
            "lost node back before you confirm, or give it up with `stator purge`."
        )
    elif keyspace.is_stream:
        yield (
            "The streams of {} have no surviving replica. If a reader or a trigger still needs "
            "their records, bring a lost node back before you confirm."
        )
    elif keyspace.name.endswith(OF_DELETED):
        yield "These do not affect the present tables and indexes of their names: {}."
    elif keyspace.is_index and not loss.of_table().since:
        yield "These indexes are filled again, and cannot be read until then: {}."
    elif keyspace.is_index:
        yield "These indexes may differ from their tables until a check has repaired them: {}."
    elif loss.outcome is Outcome.NO_SURVIVOR:
        yield (
            "Part of {} has no surviving replica, and stays unavailable. Bring a lost node back "
            "before you confirm, or restore from the archive. With --accept-empty that part serves "
            "again without its items."
        )
        if has_old_catalog:
            yield "The control store may also have missed the deletion of {}."
    else:
        if loss.outcome is Outcome.EMPTIED:
            yield "Part of {} has no surviving replica, and loses ALL its items."
        yield (
            "Transactions on {} from shortly before the times shown onwards may be applied only in "
            "part. Streams and triggers may have delivered writes that are now missing."
        )
        if has_old_catalog:
            yield (
                "Unless another partition has kept its majority, {} may lack recent changes of "
                f"{', '.join(catalog.SETTINGS)}. Time to live is then switched off. "
                "`stator cluster status` names the tables afterwards."
            )
        if keyspace.is_archived:
            yield "The archive may have later writes of {} than the survivors have."
        if keyspace.strong_group:
            yield "This Region leaves the strongly consistent tables {}. Use their other Regions."
