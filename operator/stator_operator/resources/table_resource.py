"""Table: a DynamoDB table as an object, in DynamoDB's own shape with Kubernetes' spelling.

`attributeDefinitions` is AttributeDefinitions and so on, values are DynamoDB's (`HASH`,
`PAY_PER_REQUEST`), so that `table_objects.py` turns one into the other without a table of its own.
Invariant: what the pool would refuse in any state, the API server refuses as far as a schema can
know it; `test_verdicts.py` compares the two. A definition that no key uses is
taken, though: an index may be taken out without its attributes, as by UpdateTable.

AWS: API reference, CreateTable, UpdateTable; Service, account, and table quotas.
"""

from __future__ import annotations

from stator_core.limits import (
    GLOBAL_INDEXES_MAX,
    INDEX_NAME_CHARACTERS_MAX,
    RECOVERY_DAYS_MAX,
    TABLE_KEY_ATTRIBUTES_MAX,
    TAG_KEY_CHARACTERS_MAX,
    TAG_VALUE_CHARACTERS_MAX,
    TAGS_PER_RESOURCE_MAX,
    TIME_TO_LIVE_NAME_CHARACTERS_MAX,
    VECTOR_INDEXES_MAX,
)
from stator_core.requests.tables.tags import PUNCTUATION, RESERVED_PREFIX
from stator_operator.naming import POOL_NAME_CHARACTERS_MAX, POOL_NAME_PATTERN
from stator_operator.resources import storage_pool_resource
from stator_operator.resources.custom_resource import Column, Resource, Scale, condition
from stator_operator.resources.index_schema import (
    ATTRIBUTE_NAME_MAX,
    DEFINITIONS_MAX,
    LOCAL_INDEXES,
    PROVISIONED_THROUGHPUT,
    RULES_BETWEEN_INDEXES,
    SECONDARY,
    SIMPLE_KEY_RULES,
    VECTOR_INDEXES,
    global_indexes,
    key_schema,
    of_each,
    table_name,
    vector_rule,
)
from stator_operator.resources.pool_schema.volume import VOLUME_SIZE_MIN
from stator_operator.resources.scaling_schema import AUTO_SCALING, has_fitting_units
from stator_operator.resources.schema import (
    POOL_REFERENCE_CHARACTERS_MAX,
    Boolean,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    matches,
    pool_reference,
    status_schema,
    stays_or_stays_away,
    unchangeable,
)
from stator_operator.resources.table_settings_schema import CAPACITY, CAPS_RULES, SETTINGS

STREAM = Structure(
    "The stream of changes.",
    {
        "streamEnabled": Boolean("Whether there is one."),
        "streamViewType": Text(
            "What a record shows of an item.",
            values=("KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES"),
        ),
    },
    required=("streamEnabled",),
    rules=(
        Rule(
            "self.streamEnabled == has(self.streamViewType)",
            "an enabled stream has a streamViewType, a disabled one has none",
            at=".streamViewType",
        ),
        Rule(
            "!self.streamEnabled || !oldSelf.streamEnabled"
            " || self.streamViewType == oldSelf.streamViewType",
            "streamViewType cannot be changed: disable the stream first",
            at=".streamViewType",
        ),
    ),
)

TIME_TO_LIVE = Structure(
    "Items are deleted when their time has come.",
    {
        "attributeName": Text(
            "The attribute with the time, in seconds since 1970.",
            TIME_TO_LIVE_NAME_CHARACTERS_MAX,
            1,
        ),
        "enabled": Boolean("Whether they are.", default=True),
    },
    required=("attributeName",),
    rules=(
        Rule(
            "self.attributeName == oldSelf.attributeName || !self.enabled || !oldSelf.enabled",
            "attributeName cannot be changed: disable timeToLive first",
            at=".attributeName",
        ),
    ),
)

RECOVERY = Structure(
    "Point-in-time recovery. Without it, what a client has set stays; with it, clients cannot"
    " change it.",
    {
        "enabled": Boolean("Whether it is on. Switching it off gives up the window.", default=True),
        "recoveryPeriodInDays": Integer(
            "How far back the table can be restored.", 1, RECOVERY_DAYS_MAX, RECOVERY_DAYS_MAX
        ),
    },
)

# It names the categories that are refused, because the API server may know an older Unicode.
TAG_TEXT_RULE = Rule(
    matches(rf"^([^\pM\pP\pS\p{{Cc}}\p{{Cf}}\p{{Co}}]|[{PUNCTUATION}])*$"),
    f"a tag has only letters, digits, spaces and {' '.join(PUNCTUATION)}",
)
TAG_KEY_RULES = (
    TAG_TEXT_RULE,
    Rule(
        f"!self.lowerAscii().startsWith('{RESERVED_PREFIX}')",
        f"keys that begin with {RESERVED_PREFIX} are AWS's own",
    ),
)
TAGS = ListOf(
    "DynamoDB's tags of the table.",
    Structure(
        "A tag.",
        {
            "key": Text("Its key.", TAG_KEY_CHARACTERS_MAX, 1, rules=TAG_KEY_RULES),
            "value": Text("Its value.", TAG_VALUE_CHARACTERS_MAX, rules=(TAG_TEXT_RULE,)),
        },
        required=("key", "value"),
    ),
    items_max=TAGS_PER_RESOURCE_MAX,
    keys=("key",),
)


# With `exists`, each comparison would cost by the names' length: too much for the largest table.
_IS_DEFINED = "key.attributeName in self.attributeDefinitions.map(one, one.attributeName)"


def _defined(indexes: str) -> Rule:
    return Rule(
        of_each(indexes, "index", f"index.keySchema.all(key, {_IS_DEFINED})"),
        "every attribute of an index's key is defined in attributeDefinitions",
        at=f".{indexes}",
    )


def _lacks_the_vector(elements: str) -> str:
    return f"{elements}.all(key, key.attributeName != vector.vectorAttribute.attributeName)"


_ATTRIBUTE_RULES = (
    Rule(
        f"self.keySchema.all(key, {_IS_DEFINED})",
        "every attribute of the key is defined in attributeDefinitions",
        at=".keySchema",
    ),
    _defined("localSecondaryIndexes"),
    _defined("globalSecondaryIndexes"),
    Rule(
        "!has(self.localSecondaryIndexes) || size(self.keySchema) == 2",
        "a table with local indexes has a RANGE attribute in its key",
        at=".keySchema",
    ),
    Rule(
        "!has(self.localSecondaryIndexes) || self.localSecondaryIndexes.all(index,"
        " index.keySchema[0].attributeName == self.keySchema[0].attributeName)",
        "a local index has the HASH attribute of its table",
        at=".localSecondaryIndexes",
    ),
)
_SCHEMA_LACKS_THE_VECTOR = f"!has(index.searchSchema) || {_lacks_the_vector('index.searchSchema')}"
_VECTOR_RULES = (
    vector_rule(
        "self.billingMode == 'PAY_PER_REQUEST'", "a table with vector indexes is PAY_PER_REQUEST"
    ),
    vector_rule(
        f"!has(vector.searchSchema) || vector.searchSchema.all(key, {_IS_DEFINED})",
        "every attribute of a searchSchema is defined in attributeDefinitions",
    ),
    vector_rule(
        " && ".join(
            (
                _lacks_the_vector("self.keySchema"),
                *(of_each(it, "index", _lacks_the_vector("index.keySchema")) for it in SECONDARY),
                of_each("vectorIndexes", "index", _SCHEMA_LACKS_THE_VECTOR),
            )
        ),
        "a vectorAttribute stands in no key and in no searchSchema",
    ),
)
_BILLING_RULES = (
    Rule(
        has_fitting_units("self"),
        "PROVISIONED has a provisionedThroughput, PAY_PER_REQUEST has none",
        at=".provisionedThroughput",
    ),
    Rule(
        "!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(index,"
        f" {has_fitting_units('index')})",
        "indexes of PROVISIONED have a provisionedThroughput, those of PAY_PER_REQUEST have none",
        at=".globalSecondaryIndexes",
    ),
)
_PLACE_RULES = (
    Rule("has(self.pool) != has(self.storage)", "a table has either a pool or storage of its own"),
    stays_or_stays_away("storage", "storage"),
    stays_or_stays_away("localSecondaryIndexes", "local secondary indexes"),
)

SPEC = Structure(
    "The table that is wanted.",
    {
        "tableName": table_name("The table's name in DynamoDB's API.", unchangeable("tableName")),
        "pool": pool_reference("The StoragePool that the table lies in.", unchangeable("pool")),
        "storage": storage_pool_resource.SPEC,
        "attributeDefinitions": ListOf(
            "The types of the attributes of all keys and each searchSchema. Others are ignored.",
            Structure(
                "An attribute.",
                {
                    "attributeName": Text("Its name.", ATTRIBUTE_NAME_MAX, 1),
                    "attributeType": Text(
                        'Its type: string, number or binary. In YAML, "N" needs its quotes.',
                        values=("S", "N", "B"),
                        rules=(unchangeable("attributeType"),),
                    ),
                },
                required=("attributeName", "attributeType"),
            ),
            items_min=1,
            items_max=DEFINITIONS_MAX,
            keys=("attributeName",),
        ),
        "keySchema": key_schema(TABLE_KEY_ATTRIBUTES_MAX, SIMPLE_KEY_RULES, "a table's key"),
        "localSecondaryIndexes": LOCAL_INDEXES,
        "globalSecondaryIndexes": global_indexes({"autoScaling": AUTO_SCALING, **CAPACITY}),
        "vectorIndexes": VECTOR_INDEXES,
        "billingMode": Text(
            "How capacity is counted.",
            values=("PAY_PER_REQUEST", "PROVISIONED"),
            default="PAY_PER_REQUEST",
        ),
        "provisionedThroughput": PROVISIONED_THROUGHPUT,
        "autoScaling": AUTO_SCALING,
        **SETTINGS,
        "streamSpecification": STREAM,
        "timeToLive": TIME_TO_LIVE,
        "pointInTimeRecovery": RECOVERY,
        "tags": TAGS,
        "deletionProtectionEnabled": Boolean("Whether nobody may delete the table.", default=False),
        "adoptionPolicy": Text(
            "Adopt: the table must exist already, and is never created. Without it, AdoptOrCreate.",
            values=("Adopt", "AdoptOrCreate"),
        ),
        "deletionPolicy": Text(
            "What becomes of the items when this object is deleted.",
            values=("Retain", "Delete"),
            default="Retain",
        ),
        "backupsDeletionPolicy": Text(
            "What becomes of the table's backups when its items are deleted. Without it, Retain.",
            values=("Retain", "Delete"),
        ),
    },
    required=("tableName", "attributeDefinitions", "keySchema"),
    rules=(
        *_PLACE_RULES,
        *_ATTRIBUTE_RULES,
        *RULES_BETWEEN_INDEXES,
        *_VECTOR_RULES,
        *_BILLING_RULES,
        *CAPS_RULES,
    ),
)

_INDEX_STATUS = Structure(
    "An index.",
    {
        "indexName": Text("Its name.", INDEX_NAME_CHARACTERS_MAX),
        "indexStatus": Text("DynamoDB's IndexStatus.", 32),
        "backfilling": Boolean("Whether it is being filled."),
    },
    required=("indexName",),
)

STATUS = status_schema(
    "What there is.",
    {
        "tableStatus": Text("DynamoDB's TableStatus.", 64),
        "tableId": Text("DynamoDB's TableId.", 64),
        "tableArn": Text("DynamoDB's TableArn.", 1_024),
        "latestStreamArn": Text("DynamoDB's LatestStreamArn.", 1_024),
        "pool": Text("The StoragePool that the table lies in.", POOL_REFERENCE_CHARACTERS_MAX),
        "podsPerZone": Integer("Storage pods per zone, of a table with storage of its own.", 0),
        "selector": Text("The labels of those pods.", 1_024),
        "volumeSizeMin": VOLUME_SIZE_MIN,
        "itemCount": Integer("How many items it has.", 0),
        "tableSizeBytes": Integer("Their size.", 0),
        "lastCheck": Structure(
            "The last complete check of its indexes and replicas.",
            {
                "time": Text("When it ended.", format="date-time"),
                "result": Text("CONSISTENT, REPAIRED or REGIONS_DIFFER.", 32),
            },
        ),
        "partitions": Structure(
            "Its partitions.",
            {
                "total": Integer("How many there are.", 0),
                "leaderless": Integer("How many have no leader.", 0),
                "underReplicated": Integer("How many lack a replica.", 0),
            },
        ),
        "globalSecondaryIndexes": ListOf(
            "Its global secondary indexes.",
            _INDEX_STATUS,
            items_max=GLOBAL_INDEXES_MAX,
            keys=("indexName",),
        ),
        "vectorIndexes": ListOf(
            "Its vector indexes.", _INDEX_STATUS, items_max=VECTOR_INDEXES_MAX, keys=("indexName",)
        ),
    },
)

# A table's own pool is named after the Table object.
NAME_RULE = Rule(
    "!has(self.spec.storage)"
    f" || (self.metadata.name.size() <= {POOL_NAME_CHARACTERS_MAX}"
    f" && self.metadata.name.matches('{POOL_NAME_PATTERN}'))",
    "the name of a Table with storage of its own has at most"
    f" {POOL_NAME_CHARACTERS_MAX} characters: lower-case letters, digits and hyphens, a letter"
    " first",
)

TABLE = Resource(
    kind="Table",
    plural="tables",
    short_name="tbl",
    description="A table that DynamoDB's clients read and write.",
    spec=SPEC,
    status=STATUS,
    columns=(
        Column("Table", ".spec.tableName"),
        Column("Status", ".status.tableStatus"),
        Column("Ready", condition("Ready", "status")),
        Column("Pool", ".status.pool"),
        Column("Partitions", ".status.partitions.total", "integer"),
        Column("Lacking", ".status.partitions.underReplicated", "integer"),
        Column("Items", ".status.itemCount", "integer"),
        Column("Generation", ".metadata.generation", "integer", wide=True),
        Column("Observed", ".status.observedGeneration", "integer", wide=True),
        Column("Reason", condition("Ready", "reason"), wide=True),
    ),
    selectable=(".spec.tableName", ".spec.pool"),
    scale=Scale(".spec.storage.podsPerZone", ".status.podsPerZone", ".status.selector"),
    rules=(NAME_RULE,),
)
