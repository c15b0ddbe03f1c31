"""The steps of the migrations, in their order. Each is imported only when it is due.

A directory and a control store record the names of the steps that they have had, so a step that is
added later runs at their next start. Never rename or remove one. A step may be interrupted and run
again, may meet data that is of today already, and makes no pass over the items.
"""

from __future__ import annotations

from typing import Final

# `check(folder: Folder, store: ItemStore) -> None` raises FolderRefused for what a step could not
# finish. It only reads, also beside a running process. All run before a directory's first change.
CHECKS: Final[tuple[str, ...]] = ()

# `run(folder: Path) -> None` changes the small files of a locked directory of any kind, whose
# database is closed. It raises only OSError.
FOLDER_STEPS: Final[dict[str, str]] = {}

# `changes(store: ItemStore) -> Iterable[Sequence[Operation]]` reads the family "meta" of one
# process, or a cluster's control store, and yields atomic writes. It only raises for damage
# that would end the start anyway.
CONTROL_STEPS: Final[dict[str, str]] = {
    "deleted feeds": "stator_node.migrations.deleted_feeds:changes",
    "unmet encryption": "stator_node.migrations.unmet_encryption:changes",
    "table descriptors": "stator_node.migrations.catalog:changes",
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
}
