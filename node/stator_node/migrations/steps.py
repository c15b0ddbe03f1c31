"""The steps of a control store's migration, in their order. Each is imported only when it is due.

A control store records the names of the steps that it has had, so a step that is added later runs
at its next start. Never rename or remove one. A step may be interrupted and run again, may meet
data that is of today already, and makes no pass over the items.
"""

from __future__ import annotations

from typing import Final

# `changes(store: ItemStore) -> Iterable[Sequence[Operation]]` reads the family "meta" of one
# process, or a cluster's control store, and yields atomic writes. It only raises for damage
# that would end the start anyway.
CONTROL_STEPS: Final[dict[str, str]] = {
    "deleted feeds": "stator_node.migrations.deleted_feeds:changes",
    "unmet encryption": "stator_node.migrations.unmet_encryption:changes",
    "table descriptors": "stator_node.migrations.catalog:changes",
    "half deleted tables": "stator_node.migrations.half_deleted:changes",
    "functions": "stator_node.migrations.feature_records:functions",
    "alarm actions": "stator_node.migrations.feature_records:alarm_actions",
    "attribute lists": "stator_node.migrations.feature_records:attribute_lists",
    "unsure times": "stator_node.migrations.feature_records:unsure_times",
    "archive interval": "stator_node.migrations.feature_records:archive_interval",
    "first checks": "stator_node.migrations.feature_records:first_checks",
    "jobs": "stator_node.migrations.feature_records:jobs",
    "table specs": "stator_node.migrations.table_specs:changes",
    "objects' triggers": "stator_node.migrations.object_triggers:changes",
    "owners": "stator_node.migrations.owners:changes",
    "revisions": "stator_node.migrations.catalog:revisions",
    "excluded nodes": "stator_node.migrations.excluded_nodes:changes",
    "archive home": "stator_node.migrations.feature_records:archive_home",
    "dead letters": "stator_node.migrations.dead_letters:changes",
}
