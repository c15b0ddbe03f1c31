"""All custom resources, in the order in which they are listed, written and applied."""

from __future__ import annotations

from importlib import import_module

from stator_operator.resources.access_resources import ACCESS_RESOURCES
from stator_operator.resources.backup_resources import BACKUP_RESOURCES
from stator_operator.resources.custom_resource import Resource
from stator_operator.resources.global_table_resource import GLOBAL_TABLE
from stator_operator.resources.partition_resource import PARTITION
from stator_operator.resources.storage_pool_resource import STORAGE_POOL
from stator_operator.resources.table_resource import TABLE
from stator_operator.resources.trigger_resource import TRIGGER

# Directories that nothing else imports, so each can be taken out together with its line. Such a
# directory has a `resource.py` with `RESOURCE` and `VERBS`, and a `feature.py` with `attach`.
FEATURES: list[str] = [
    "caches",
]
_DECLARED = [import_module(f"stator_operator.{name}.resource") for name in FEATURES]
FEATURE_VERBS = {path: verbs for each in _DECLARED for path, verbs in each.VERBS.items()}

RESOURCES: tuple[Resource, ...] = (
    TABLE,
    STORAGE_POOL,
    PARTITION,
    *BACKUP_RESOURCES,
    GLOBAL_TABLE,
    TRIGGER,
    *(each.RESOURCE for each in _DECLARED),
    *ACCESS_RESOURCES,
)
