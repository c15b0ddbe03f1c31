"""A search that fits its index, what a partition finds for it, and the answer of all of them.

Both go between gateway and storage node as JSON.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_core.errors import ValidationException
from stator_core.features.vectors.condition import Condition, from_json, to_json
from stator_core.limits import VECTOR_REQUEST_BYTES_MIN
from stator_core.model.expressions.projection import compile_projection
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.tables.table import VectorDefinition
from stator_core.model.values.item import Item, item_size
from stator_core.model.values.vector import ELEMENT_BYTES, value_of

ANSWER_BYTES_MAX: Final = 16 * 1024 * 1024
TOO_LARGE: Final = (
    "The results of this search exceed 16 MB. Ask for fewer with TopK, or for fewer attributes "
    "with a ProjectionExpression"
)


@dataclass(frozen=True, slots=True)
class Search:
    """A search among the entries with hashes in [start, end) that meet the `condition`."""

    vector: bytes  # packed
    top_k: int
    condition: Condition
    projection: str | None  # checked, with these `names`
    names: dict[str, str]
    start: int
    end: int

    def encode(self) -> bytes:
        asked = self.top_k, to_json(self.condition), self.projection, self.names
        return orjson.dumps((b64encode(self.vector).decode(), *asked, self.start, self.end - 1))

    @staticmethod
    def decode(data: bytes) -> Search:
        vector, top_k, wanted, projection, names, start, last = orjson.loads(data)
        return Search(
            b64decode(vector), top_k, from_json(wanted), projection, names, start, last + 1
        )

    def found(
        self, vector: VectorDefinition, scored: list[tuple[float, Item]], examined: int
    ) -> bytes:
        """Encode one partition's results from its nearest entries. Raises ValidationException."""
        text, name = self.projection, vector.attribute
        wanted = None if text is None else compile_projection(text, Substitutions(self.names, {}))
        results = []
        for score, entry in scored:
            item = dict(entry)
            digits = item.pop(name)["S"]
            if wanted is not None:
                if name in wanted.top_level_names:
                    item[name] = value_of(digits)
                item = wanted.project(item)
            results.append({"Item": item, "Score": score})
        return _within_limit(orjson.dumps((_nearest(vector, results, self.top_k), examined)))

    def answer(
        self, vector: VectorDefinition, found: Sequence[bytes], *, reports_capacity: bool
    ) -> tuple[bytes, float]:
        """Return the answer of what all partitions have `found`, and its VectorSearchRequestBytes.

        Raises ValidationException.
        """
        parts = [orjson.loads(each) for each in found]
        results = _nearest(vector, [each for part, _ in parts for each in part], self.top_k)
        answer: dict[str, Any] = {"SearchResults": results}
        size = ELEMENT_BYTES * vector.dimensions * sum(examined for _, examined in parts)
        size += sum(item_size(each["Item"]) for each in results)
        charged = float(max(VECTOR_REQUEST_BYTES_MIN, size))
        if reports_capacity:
            answer["ConsumedCapacity"] = {"VectorSearchRequestBytes": charged}
        return _within_limit(orjson.dumps(answer)), charged


def _nearest(
    vector: VectorDefinition, results: list[dict[str, Any]], count: int
) -> list[dict[str, Any]]:
    is_reversed = vector.distance == "DOT_PRODUCT"
    return sorted(results, key=lambda each: each["Score"], reverse=is_reversed)[:count]


def _within_limit(answer: bytes) -> bytes:
    if len(answer) > ANSWER_BYTES_MAX:
        raise ValidationException(TOO_LARGE)
    return answer
