"""SearchVectors: a request, checked by itself and then against its table.

Out: a `Search` (`search.py`) over the hashes of the index that can have results. AWS: API
reference, SearchVectors.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.errors import ValidationException
from stator_core.model.expressions.projection import compile_projection
from stator_core.model.expressions.substitutions import NAMES, VALUES, Layer, Substitutions
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item
from stator_core.model.values.vector import ELEMENT_BYTES
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.members.return_values import NONE
from stator_core.requests.vectors.condition import PARAMETER, equalities_of
from stator_core.requests.vectors.members import Body, checked
from stator_core.requests.vectors.search import Search

PROJECTION = "ProjectionExpression"


@dataclass(frozen=True, slots=True)
class SearchVectors:
    table_name: str
    index_name: str
    vector: bytes  # packed
    top_k: int
    equalities: Item
    projection: str | None
    names: dict[str, str]
    reports_capacity: bool

    def bind(self, table: Table) -> tuple[Index, Search]:
        """Raises ValidationException."""
        index = self._index(table)
        assert index.vector is not None
        dimensions, hash_name = len(self.vector) // ELEMENT_BYTES, index.vector.hash_name
        if dimensions != index.vector.dimensions:
            raise ValidationException(
                f"Input search vector dimension {dimensions} does not match vector index "
                f"dimension {index.vector.dimensions}"
            )
        lacks_hash = ValidationException(
            f"{PARAMETER} must be provided when SearchSchema has a HASH key"
        )
        if hash_name is not None and not self.equalities:
            raise lacks_hash
        _check_equalities(index, self.equalities)
        start, end = 0, HASH_SPACE
        if hash_name is not None:
            if hash_name not in self.equalities:  # UNCONFIRMED
                raise lacks_hash
            value = self.equalities[hash_name]
            keys.check_key_value(index.key_schema.hash[0], value, is_hash=True)
            start = hash_of(keys.layout(table, index).collection((value,)))
            end = start + 1
        asked = self.vector, self.top_k, self.equalities, self.projection, self.names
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
    """Raises SerializationException, then ValidationException, before any table is looked up."""
    body, vector = checked(sent)
    for placeholders, users in ((NAMES, (PARAMETER, PROJECTION)), (VALUES, (PARAMETER,))):
        if placeholders in body and body.keys().isdisjoint(users):
            raise ValidationException(
                f"{placeholders} can only be specified when using expressions"
            )
    substitutions = Substitutions.parse(body, Layer.NEW)
    equalities = equalities_of(body[PARAMETER], substitutions) if PARAMETER in body else {}
    if PROJECTION in body:
        compile_projection(body[PROJECTION], substitutions)
    substitutions.check_all_used(Layer.NEW)
    return SearchVectors(
        table_name_of(body["TableName"]),
        body["IndexName"],
        vector,
        body["TopK"],
        equalities,
        body.get(PROJECTION),
        substitutions.names,
        body.get("ReturnConsumedCapacity", NONE) != NONE,
    )


def _check_equalities(index: Index, equalities: Item) -> None:
    types = {each.name: each.type for each in index.defined_attributes}
    for name, value in equalities.items():
        if name not in types:
            raise ValidationException(
                f"{PARAMETER} must not contain any attributes that is not in SearchSchema. "
                f"Invalid attribute: {name}"
            )
        if types[name] not in value:  # UNCONFIRMED; the words are a Query's.
            raise ValidationException(
                "One or more parameter values were invalid: Condition parameter type does not "
                "match schema type"
            )
