"""SearchVectors: a request, checked by itself and then against its table.

Out: a `Search` (`search.py`) over the hashes of the index that can have results. AWS: API
reference, SearchVectors.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.errors import ValidationException
from stator_core.features.vectors import condition
from stator_core.features.vectors.condition import ANY_ENTRY, PARAMETER, Condition
from stator_core.features.vectors.members import checked
from stator_core.features.vectors.search import Search
from stator_core.json_types import Body
from stator_core.model.expressions.projection import compile_projection
from stator_core.model.expressions.substitutions import NAMES, VALUES, Layer, Substitutions
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.keys.rules import check_key_value
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.vector import ELEMENT_BYTES
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.members.return_values import NONE

PROJECTION = "ProjectionExpression"


@dataclass(frozen=True, slots=True)
class SearchVectors:
    table_name: str
    index_name: str
    vector: bytes  # packed
    top_k: int
    condition: Condition
    projection: str | None
    names: dict[str, str]
    reports_capacity: bool

    def bind(self, table: Table) -> tuple[Index, Search]:
        """Check the request against a table, and return the index and the search.

        Raises ValidationException.
        """
        index = self._index(table)
        assert index.vector is not None
        dimensions = len(self.vector) // ELEMENT_BYTES
        if dimensions != index.vector.dimensions:
            raise ValidationException(
                f"Input search vector dimension {dimensions} does not match vector index "
                f"dimension {index.vector.dimensions}"
            )
        start, end = 0, HASH_SPACE
        if (value := condition.checked_hash_value(self.condition, index.vector)) is not None:
            check_key_value(index.key_schema.hash[0], value, is_hash=True)
            start = hash_of(keys.layout(table, index).collection((value,)))
            end = start + 1
        asked = self.vector, self.top_k, self.condition, self.projection, self.names
        return index, Search(*asked, start, end)

    def _index(self, table: Table) -> Index:
        name, index = self.index_name, table.index(self.index_name)
        is_there = index and index.status != "DELETING" and index.backfilling is not False
        if index is None or index.vector is None or not is_there:
            raise ValidationException(f"The table does not have the specified index: {name}")
        if index.status == "CREATING":
            raise ValidationException(f"Cannot search backfilling vector index: {name}")
        return index


def parse(sent: Body) -> SearchVectors:
    """Parse a request, before any table is looked up.

    Raises SerializationException, then ValidationException.
    """
    body, vector = checked(sent)
    for placeholders, users in ((NAMES, (PARAMETER, PROJECTION)), (VALUES, (PARAMETER,))):
        if placeholders in body and body.keys().isdisjoint(users):
            raise ValidationException(
                f"{placeholders} can only be specified when using expressions"
            )
    substitutions = Substitutions.parse(body, Layer.NEW)
    wanted = condition.parse(body[PARAMETER], substitutions) if PARAMETER in body else ANY_ENTRY
    if PROJECTION in body:
        compile_projection(body[PROJECTION], substitutions)
    substitutions.check_all_used(Layer.NEW)
    return SearchVectors(
        table_name_of(body["TableName"]),
        body["IndexName"],
        vector,
        body["TopK"],
        wanted,
        body.get(PROJECTION),
        substitutions.names,
        body.get("ReturnConsumedCapacity", NONE) != NONE,
    )
