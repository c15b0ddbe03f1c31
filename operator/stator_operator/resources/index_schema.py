"""A Table's keys and indexes. `table_resource.py` has the rules that tie them to their table."""

from __future__ import annotations

from collections.abc import Mapping
from typing import get_args

from stator_core.limits import (
    GLOBAL_INDEXES_MAX,
    INDEX_HASH_ATTRIBUTES_MAX,
    INDEX_NAME_CHARACTERS_MAX,
    INDEX_NAME_CHARACTERS_MIN,
    INDEX_RANGE_ATTRIBUTES_MAX,
    KEY_ATTRIBUTE_NAME_BYTES_MAX,
    LOCAL_INDEXES_MAX,
    PROJECTED_ATTRIBUTES_PER_INDEX_MAX,
    PROJECTED_ATTRIBUTES_PER_TABLE_MAX,
    TABLE_KEY_ATTRIBUTES_MAX,
    TABLE_NAME_CHARACTERS_MAX,
    TABLE_NAME_CHARACTERS_MIN,
    THROUGHPUT_UNITS_VALUE_MAX,
    VECTOR_DIMENSIONS_MAX,
    VECTOR_INDEXES_MAX,
)
from stator_core.model.tables.table import DistanceFunction
from stator_operator.resources.schema import (
    Field,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    unchangeable,
)

NAME_PATTERN = "^[A-Za-z0-9_.-]+$"
INDEX_KEY_ATTRIBUTES_MAX = INDEX_HASH_ATTRIBUTES_MAX + INDEX_RANGE_ATTRIBUTES_MAX
# One HASH element, and the filters that an index may project beside its vector.
SEARCH_SCHEMA_ELEMENTS_MAX = PROJECTED_ATTRIBUTES_PER_INDEX_MAX
# The table's two, one more for each local index, all of each other one.
DEFINITIONS_MAX = (
    TABLE_KEY_ATTRIBUTES_MAX
    + LOCAL_INDEXES_MAX
    + GLOBAL_INDEXES_MAX * INDEX_KEY_ATTRIBUTES_MAX
    + VECTOR_INDEXES_MAX * SEARCH_SCHEMA_ELEMENTS_MAX
)
ATTRIBUTE_NAME_MAX = KEY_ATTRIBUTE_NAME_BYTES_MAX

_NO_NAME_TWICE = Rule(
    "self.all(one, self.exists_one(other, other.attributeName == one.attributeName))",
    "no attribute stands in a key twice",
)
SIMPLE_KEY_RULES = (
    Rule("self[0].keyType == 'HASH'", "the first attribute of a key is HASH"),
    Rule("size(self) < 2 || self[1].keyType == 'RANGE'", "the second attribute of a key is RANGE"),
    _NO_NAME_TWICE,
)
_GLOBAL_KEY_RULES = (
    Rule("self[0].keyType == 'HASH'", "the first attribute of a key is HASH"),
    # The rule compares numbers, since the API server does not know how long strings may be.
    Rule(
        "self.map(one, one.keyType == 'HASH' ? 0 : 1).isSorted()",
        "HASH attributes stand before RANGE attributes",
    ),
    Rule(
        f"self.filter(one, one.keyType == 'HASH').size() <= {INDEX_HASH_ATTRIBUTES_MAX}"
        f" && self.filter(one, one.keyType == 'RANGE').size() <= {INDEX_RANGE_ATTRIBUTES_MAX}",
        f"a key has at most {INDEX_HASH_ATTRIBUTES_MAX} HASH and {INDEX_RANGE_ATTRIBUTES_MAX}"
        " RANGE attributes",
    ),
    _NO_NAME_TWICE,
)


def table_name(description: str, *rules: Rule) -> Text:
    return Text(
        description, TABLE_NAME_CHARACTERS_MAX, TABLE_NAME_CHARACTERS_MIN, NAME_PATTERN, rules=rules
    )


def key_schema(attributes_max: int, rules: tuple[Rule, ...], what: str) -> ListOf:
    """Return the schema of a key: its attributes in order, which cannot be changed."""
    return ListOf(
        "The attributes of the key, in order.",
        Structure(
            "An attribute of the key.",
            {
                "attributeName": Text("Its name.", ATTRIBUTE_NAME_MAX, 1),
                "keyType": Text("Its part in the key.", values=("HASH", "RANGE")),
            },
            required=("attributeName", "keyType"),
        ),
        items_min=1,
        items_max=attributes_max,
        rules=(*rules, unchangeable(what)),
    )


_INDEX_NAME = Text(
    "The name of the index.", INDEX_NAME_CHARACTERS_MAX, INDEX_NAME_CHARACTERS_MIN, NAME_PATTERN
)


PROJECTION = Structure(
    "What an entry of the index holds besides the keys.",
    {
        "projectionType": Text("How much.", values=("ALL", "KEYS_ONLY", "INCLUDE")),
        "nonKeyAttributes": ListOf(
            "The attributes of INCLUDE.",
            Text("An attribute.", ATTRIBUTE_NAME_MAX, 1),
            items_min=1,
            items_max=PROJECTED_ATTRIBUTES_PER_INDEX_MAX,
            is_set=True,
        ),
    },
    required=("projectionType",),
    rules=(
        Rule(
            "(self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)",
            "INCLUDE names its nonKeyAttributes, other projections name none",
            at=".nonKeyAttributes",
        ),
        Rule("self == oldSelf", "an index's projection cannot be changed: give the index up first"),
    ),
)


def _units_per_second(what: str) -> Integer:
    return Integer(f"{what} units per second.", 1, THROUGHPUT_UNITS_VALUE_MAX)


PROVISIONED_THROUGHPUT = Structure(
    "What it is provisioned for, with the billing mode PROVISIONED.",
    {
        "readCapacityUnits": _units_per_second("Read"),
        "writeCapacityUnits": _units_per_second("Write"),
    },
    required=("readCapacityUnits", "writeCapacityUnits"),
)

LOCAL_INDEXES = ListOf(
    "Local secondary indexes. They are made with the table and stay.",
    Structure(
        "A local secondary index.",
        {
            "indexName": _INDEX_NAME,
            "keySchema": key_schema(
                TABLE_KEY_ATTRIBUTES_MAX,
                (
                    *SIMPLE_KEY_RULES,
                    Rule("size(self) == 2", "the key of a local index has a RANGE attribute"),
                ),
                "the key of an index",
            ),
            "projection": PROJECTION,
        },
        required=("indexName", "keySchema", "projection"),
    ),
    items_min=1,
    items_max=LOCAL_INDEXES_MAX,
    keys=("indexName",),
    rules=(unchangeable("a local secondary index"),),
)


def global_indexes(more: Mapping[str, Field]) -> ListOf:
    """Return the schema of global indexes. `more` has the fields that a Table or Restore adds."""
    return ListOf(
        "Global secondary indexes. They can be added and given up.",
        Structure(
            "A global secondary index.",
            {
                "indexName": _INDEX_NAME,
                "keySchema": key_schema(
                    INDEX_KEY_ATTRIBUTES_MAX, _GLOBAL_KEY_RULES, "the key of an index"
                ),
                "projection": PROJECTION,
                "provisionedThroughput": PROVISIONED_THROUGHPUT,
                **more,
            },
            required=("indexName", "keySchema", "projection"),
        ),
        items_min=1,
        items_max=GLOBAL_INDEXES_MAX,
        keys=("indexName",),
    )


_SEARCH_SCHEMA = ListOf(
    "The attributes that a search may compare.",
    Structure(
        "An attribute.",
        {
            "attributeName": Text("Its name.", ATTRIBUTE_NAME_MAX, 1),
            "searchSchemaElementType": Text(
                "HASH: every search names its value. INLINE_FILTER: a search may.",
                values=("HASH", "INLINE_FILTER"),
            ),
        },
        required=("attributeName", "searchSchemaElementType"),
    ),
    items_min=1,
    items_max=SEARCH_SCHEMA_ELEMENTS_MAX,
    rules=(
        Rule(_NO_NAME_TWICE.expression, "no attribute stands in a searchSchema twice"),
        Rule(
            "self.filter(one, one.searchSchemaElementType == 'HASH').size() <= 1",
            "a searchSchema has at most one HASH attribute",
        ),
    ),
)


def named_count(index: str) -> str:
    names = f"{index}.projection.nonKeyAttributes"
    return f"(has({names}) ? size({names}) : 0)"


def vector_count(index: str) -> str:
    """Return a CEL expression for how many attributes a vector index projects."""
    filters = f"{index}.searchSchema.filter(one, one.searchSchemaElementType != 'HASH').size()"
    return f"1 + (has({index}.searchSchema) ? {filters} : 0) + {named_count(index)}"


VECTOR_INDEXES = ListOf(
    "Vector indexes, with the billing mode PAY_PER_REQUEST. They can be added and given up.",
    Structure(
        "A vector index.",
        {
            "indexName": _INDEX_NAME,
            "vectorAttribute": Structure(
                "The attribute with an item's vector, a list of numbers.",
                {"attributeName": Text("Its name.", ATTRIBUTE_NAME_MAX, 1)},
                required=("attributeName",),
            ),
            "dimensions": Integer("How many numbers a vector has.", 1, VECTOR_DIMENSIONS_MAX),
            "distanceFunction": Text(
                "What makes two vectors near.", values=get_args(DistanceFunction)
            ),
            "searchSchema": _SEARCH_SCHEMA,
            "projection": PROJECTION,
        },
        required=("indexName", "vectorAttribute", "dimensions", "distanceFunction", "projection"),
        rules=(
            Rule(
                f"{vector_count('self')} <= {PROJECTED_ATTRIBUTES_PER_INDEX_MAX}",
                f"a vector index projects at most {PROJECTED_ATTRIBUTES_PER_INDEX_MAX} attributes:"
                " its vector, each INLINE_FILTER and its nonKeyAttributes",
            ),
            Rule("self == oldSelf", "a vector index cannot be changed: give it up first"),
        ),
    ),
    items_max=VECTOR_INDEXES_MAX,
    keys=("indexName",),
    rules=(
        Rule(
            "self.all(one, self.all(other, one.dimensions == other.dimensions"
            " || one.vectorAttribute.attributeName != other.vectorAttribute.attributeName))",
            "vector indexes of one vectorAttribute have the same dimensions",
        ),
    ),
)


def _projected(indexes: str, count: str = named_count("index")) -> str:
    return f"(has(self.{indexes}) ? self.{indexes}.map(index, {count}).sum() : 0)"


def of_each(indexes: str, name: str, holds: str) -> str:
    return f"(!has(self.{indexes}) || self.{indexes}.all({name}, {holds}))"


def vector_rule(holds: str, message: str) -> Rule:
    """Return the rule that the CEL in `holds` is true of each vector index, called `vector`."""
    return Rule(of_each("vectorIndexes", "vector", holds), message, at=".vectorIndexes")


SECONDARY = ("localSecondaryIndexes", "globalSecondaryIndexes")
# These hold for a Table's spec and for a Restore's overrides.
RULES_BETWEEN_INDEXES = (
    Rule(
        "!has(self.localSecondaryIndexes) || !has(self.globalSecondaryIndexes)"
        " || !self.localSecondaryIndexes.exists(one,"
        " self.globalSecondaryIndexes.exists(other, other.indexName == one.indexName))",
        "no two indexes have one name",
        at=".globalSecondaryIndexes",
    ),
    Rule(
        f"{_projected('localSecondaryIndexes')} + {_projected('globalSecondaryIndexes')}"
        f" + {_projected('vectorIndexes', vector_count('index'))}"
        f" <= {PROJECTED_ATTRIBUTES_PER_TABLE_MAX}",
        f"all indexes together have at most {PROJECTED_ATTRIBUTES_PER_TABLE_MAX} nonKeyAttributes;"
        " a vector and each INLINE_FILTER count as one",
    ),
    vector_rule(
        " && ".join(
            of_each(each, "index", "index.indexName != vector.indexName") for each in SECONDARY
        ),
        "a vector index has a name that no other index has",
    ),
)
