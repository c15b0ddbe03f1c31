"""Answers the backup operations in a cluster that has no archive.

Tools describe a table's recovery, and switch it off, without being asked to. That must work.
"""

from __future__ import annotations

from stator_core.errors import ValidationException
from stator_core.features.backups.bulk_put.requests import list_operations
from stator_core.features.backups.requests import list_backups, recovery
from stator_core.features.backups.requests.members import source_table
from stator_core.features.backups.transfers import lookups
from stator_core.json_types import Members
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Caller


async def answer(catalog: Catalog, operation: str, body: Members, caller: Caller) -> Members:
    if operation == "StatorDescribeArchive":
        return {"Configured": False, "Tables": [], "FailedBackups": [], "Restores": [], "Jobs": []}
    if operation == "ListExports":
        return lookups.list_exports(body, (), catalog.tables, caller.account)
    if operation == "ListImports":
        return lookups.list_imports(body, (), caller.account)
    if operation == "ListBulkOperations":
        return list_operations(body, ())
    if operation == "ListBackups":
        return list_backups.answer(body, (), caller.account, caller.region)
    is_off = operation == "UpdateContinuousBackups" and not recovery.parse_update(body)[1]
    if is_off or operation == "DescribeContinuousBackups":
        source_table(catalog.tables, recovery.parse_describe(body))
        return recovery.answer(None)
    raise ValidationException(
        f"{operation} needs an archive, and this cluster has none. Set spec.archive of its "
        "StoragePool, or start its supervisor and nodes with --archive and --archive-keys."
    )
