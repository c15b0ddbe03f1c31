"""All custom resources, in the order in which they are listed, written and applied."""

from __future__ import annotations

from stator_operator.resources.access_resources import ACCESS_RESOURCES
from stator_operator.resources.backup_resources import BACKUP_RESOURCES
from stator_operator.resources.cache_resource import CACHE
from stator_operator.resources.global_table_resource import GLOBAL_TABLE
from stator_operator.resources.partition_resource import PARTITION
from stator_operator.resources.storage_pool_resource import STORAGE_POOL
from stator_operator.resources.table_resource import TABLE
from stator_operator.resources.trigger_resource import TRIGGER

RESOURCES = (
    TABLE,
    STORAGE_POOL,
    PARTITION,
    *BACKUP_RESOURCES,
    GLOBAL_TABLE,
    TRIGGER,
    CACHE,
    *ACCESS_RESOURCES,
)
