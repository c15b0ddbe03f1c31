"""SearchVectors from the fields of a form. Its vector is pasted, or that of an item."""

from __future__ import annotations

from typing import Final

from stator_core.json_types import Json
from stator_core.limits import SEARCH_RESULTS_MAX
from stator_core.model.values.item import AttributeValue, Item
from stator_node.features.console.web.visit import BadInput, Visit
from stator_node.item_files import json_text
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import VectorIndex
from stator_node.item_files.values import WrongValue, from_plain, quoted, scalar

USUAL_COUNT: Final = 10
TEXT_CHARACTERS_MAX: Final = 1 << 20


def pasted(text: str, index: VectorIndex) -> AttributeValue:
    """Parse a pasted vector, and check that it fits the index. Raises BadInput."""
    if not text.strip():
        raise BadInput("The vector is missing.", "vector")
    if len(text) > TEXT_CHARACTERS_MAX:
        raise BadInput(f"This is far more than {index.dimensions:,} numbers.", "vector")
    try:
        vector = from_plain(json_text.read(text))
    except WrongText as wrong:
        raise BadInput(str(wrong), "vector", wrong.line) from None
    except WrongValue as wrong:
        raise BadInput(f"{wrong}.", "vector", json_text.line_of(text, wrong.path)) from None
    if misfit := index.misfit(vector):
        raise BadInput(f"The vector {misfit}.", "vector")
    return vector


def of_item(item: Item, index: VectorIndex) -> AttributeValue:
    """Return an item's vector for this index. Raises BadInput."""
    if (vector := item.get(index.attribute)) is None:
        raise BadInput(f"This item has no vector: it lacks {quoted(index.attribute)}.")
    if misfit := index.misfit(vector):
        raise BadInput(f"This item's {quoted(index.attribute)} {misfit}.")
    return vector


def request_of(visit: Visit, index: VectorIndex, vector: AttributeValue, item: Item) -> Json:
    """Build the SearchVectors request. Raises BadInput.

    `item` supplies the value of the HASH element if the form has none.
    """
    count = visit.integer("top", "The number of results")
    if count is not None and not 1 <= count <= SEARCH_RESULTS_MAX:
        raise BadInput(f"A search has 1 to {SEARCH_RESULTS_MAX} results.", "top")
    request: Json = {"TableName": visit.table, "IndexName": index.name}
    request["TopK"] = count or USUAL_COUNT
    if equal := list(enumerate(_equalities(visit, index, item).items())):
        request["SearchConditionExpression"] = " AND ".join(f"#n{at} = :v{at}" for at, _ in equal)
        request["ExpressionAttributeNames"] = {f"#n{at}": name for at, (name, _) in equal}
        request["ExpressionAttributeValues"] = {f":v{at}": value for at, (_, value) in equal}
    return request | {"ReturnConsumedCapacity": "TOTAL", "SearchVector": vector["L"]}


def _equalities(visit: Visit, index: VectorIndex, item: Item) -> Item:
    found: Item = {}
    for at, (name, kind, is_hash) in enumerate(index.elements):
        if text := visit.text(field := f"where{at}"):
            try:
                found[name] = {kind: scalar(kind, text if kind == "S" else text.strip())}
            except WrongValue as wrong:
                raise BadInput(f"{wrong}.", field) from None
        elif is_hash and kind in item.get(name, ()):
            found[name] = item[name]
        elif is_hash:
            raise BadInput(f"A search of this index needs a value of {quoted(name)}.", field)
    return found
