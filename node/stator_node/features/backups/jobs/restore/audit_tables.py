"""Leaves the audit's table out of a pool's restore, if the new pool has made its own.

Gateways create that table at their first request, and again after a deletion, so nobody could free
its name. Only gateways know the name, so the table is recognized by its keys.
"""

from __future__ import annotations

from collections.abc import Mapping

from stator_core.model.tables.table import Table
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.facts import PoolRestoreFacts

AUDIT_KEY_NAMES = ("tableName", "moment")


def is_of_audit(table: Table) -> bool:
    return table.key_names == AUDIT_KEY_NAMES


def is_replaced(source: Table, present: Mapping[str, Table]) -> bool:
    own = present.get(source.name)
    return own is not None and is_of_audit(own) and is_of_audit(source)


def leave_out(facts: PoolRestoreFacts, source: Table) -> None:
    facts["tables"] = [each for each in facts["tables"] if each[0] != source.name]
    facts["warnings"].append(
        f"Not restored: table {source.name}, because this pool already audits to its own. If the "
        f"lost one had point-in-time recovery, `stator archive restore NEW --table {source.name} "
        f"--table-id {source.table_id}` restores its records."
    )


def hand_on_policy(context: BackupContext, source: Table) -> None:
    """Give the archived audit table's policy to this pool's own, if that has none.

    The restored users must not reach records that they were denied. Raises StorageFailed.
    """
    own, policy = context.catalog.tables[source.name], source.policy_of(None)
    if policy and not own.policy_of(None):
        context.life.save(own.changed(policies=(*own.policies, policy)))
