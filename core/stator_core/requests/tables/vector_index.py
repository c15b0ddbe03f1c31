"""A vector index as CreateTable and UpdateTable define it: its members, and their checks.

Out: an `IndexDefinition` of the kind GLOBAL that has a `vector`. Texts are DynamoDB's, unless they
are marked UNCONFIRMED.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Any, Final, get_args

from stator_core.errors import ValidationException
from stator_core.limits import PROJECTED_ATTRIBUTES_PER_INDEX_MAX, VECTOR_DIMENSIONS_MAX
from stator_core.model.tables.table import (
    DistanceFunction,
    Index,
    KeyAttribute,
    KeySchema,
    VectorDefinition,
)
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import LONG, STRING, List, Shape, Structure
from stator_core.requests.tables.index_definition import (
    Definitions,
    IndexDefinition,
    projected_count,
    projection_of,
)
from stator_core.requests.tables.members import (
    PROJECTION,
    collect_attribute_name,
    collect_index_name,
    collect_projection,
)

ROLE: Final = "SearchSchemaElementType"
VECTOR_INDEX_MEMBERS: Final[dict[str, Shape]] = {
    "IndexName": STRING,
    "VectorAttribute": Structure("VectorAttributeDefinition", {"AttributeName": STRING}),
    "SearchSchema": List(Structure("SearchSchemaElement", {"AttributeName": STRING, ROLE: STRING})),
    "Projection": PROJECTION,
    "Dimensions": LONG,
    "DistanceFunction": STRING,
}


def collect_vector_index(violations: Violations, path: str, members: dict[str, Any]) -> None:
    collect_index_name(violations, path, members)
    violations.require(f"{path}.vectorAttribute", attribute := members.get("VectorAttribute"))
    if attribute is not None:
        name = attribute.get("AttributeName")
        collect_attribute_name(violations, f"{path}.vectorAttribute.attributeName", name)
    violations.length(f"{path}.searchSchema", schema := members.get("SearchSchema"), 1)
    for number, element in enumerate(schema or (), 1):
        at, element = f"{path}.searchSchema.{number}.member", element or {}
        collect_attribute_name(violations, f"{at}.attributeName", element.get("AttributeName"))
        violations.require(f"{at}.searchSchemaElementType", role := element.get(ROLE))
        violations.enum(f"{at}.searchSchemaElementType", role, ("HASH", "INLINE_FILTER"))
    collect_projection(violations, f"{path}.projection", members.get("Projection"))
    violations.require(f"{path}.dimensions", members.get("Dimensions"))
    violations.range(f"{path}.dimensions", members.get("Dimensions"), 1)
    violations.require(f"{path}.distanceFunction", distance := members.get("DistanceFunction"))
    violations.enum(f"{path}.distanceFunction", distance, get_args(DistanceFunction))


def vector_definition_of(members: dict[str, Any], definitions: Definitions) -> IndexDefinition:
    """Read an index whose members passed `collect_vector_index`. Raises ValidationException."""
    if members["Dimensions"] > VECTOR_DIMENSIONS_MAX:
        raise ValidationException(
            f"{INVALID}Number of dimensions must be between 1 and {VECTOR_DIMENSIONS_MAX} "
            "inclusive."
        )
    elements = members.get("SearchSchema", ())
    hashed = [each["AttributeName"] for each in elements if each[ROLE] == "HASH"]
    if len(hashed) > 1:
        raise ValidationException(
            f"{INVALID}Value '{len(hashed)}' at 'SearchSchema' failed to satisfy constraint: "
            "Member must have HASH count less than or equal to 1"
        )
    names = [each["AttributeName"] for each in elements]
    if not definitions.keys() >= set(names):
        raise ValidationException(
            f"{INVALID}One element in SearchSchema is not defined in attribute definitions"
        )
    if len(set(names)) < len(names):  # UNCONFIRMED
        raise ValidationException(f"{INVALID}SearchSchema has an attribute twice")
    schema = tuple(KeyAttribute(name, definitions[name]) for name in names)
    vector = VectorDefinition(
        members["VectorAttribute"]["AttributeName"],
        members["Dimensions"],
        members["DistanceFunction"],
        schema,
        hashed[0] if hashed else None,
    )
    keys = KeySchema(tuple(each for each in schema if each.name in hashed))
    projection = projection_of(members["Projection"])
    definition = IndexDefinition(members["IndexName"], "GLOBAL", keys, projection, vector=vector)
    if projected_count(definition) > PROJECTED_ATTRIBUTES_PER_INDEX_MAX:  # UNCONFIRMED
        raise ValidationException(
            f"{INVALID}Number of projected attributes in index {definition.name} exceeds limit of "
            f"{PROJECTED_ATTRIBUTES_PER_INDEX_MAX}, with its vector and its inline filters"
        )
    return definition


def check_vector_indexes(
    indexes: Iterable[Index | IndexDefinition], billing_mode: str, defined: Container[str]
) -> None:
    """Check a table's vector indexes against each other, its billing and its definitions."""
    dimensions: dict[str, int] = {}
    for vector in (each.vector for each in indexes if each.vector is not None):
        name = vector.attribute
        if billing_mode != "PAY_PER_REQUEST":
            raise ValidationException(
                f"{INVALID}Vector indexes are only supported for PAY_PER_REQUEST tables"
            )
        if dimensions.setdefault(name, vector.dimensions) != vector.dimensions:
            raise ValidationException(
                f"{INVALID}Conflicting attribute definition for '{name}'. All VectorIndexes on "
                "the same vector attribute must use the same dimensions."
            )
        if name in defined:  # UNCONFIRMED
            raise ValidationException(
                f"{INVALID}Conflicting attribute definition for '{name}'. A vector attribute "
                "cannot be a key or an element of a SearchSchema."
            )
