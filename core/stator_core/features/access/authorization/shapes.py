"""The condition keys that all requests of one shape share, read from the first of them.

A request's *shape* is its body without the values. Attributes, Select and the like follow from it
and from the table's key; LeadingKeys do not. Like `leading_keys.py`, this raises one of `UNUSUAL`
for what it does not know, such as the older parameters. Property tests hold it against the readers.
"""

from __future__ import annotations

from collections.abc import Hashable

from stator_core.errors import DynamoDBError
from stator_core.features.access.authorization.items import READERS
from stator_core.features.access.authorization.required import Keys, TableLookup, copied
from stator_core.json_types import Body
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.policies.context import LEADING_KEYS


class Shapes:
    def __init__(self) -> None:
        self._known: ExpressionCache[list[Keys]] = ExpressionCache()

    def keys_of(
        self, operation: str, table_lookup: TableLookup, schema: Hashable, body: Body
    ) -> list[Keys]:
        """Return the condition keys of each permission that the request needs.

        `schema` names the keys of the table and index that it asks.
        """
        members = body.copy()
        members.pop("ExpressionAttributeValues", None)
        for name in ("Key", "Item", "ExclusiveStartKey"):
            if name in members:
                members[name] = tuple(members[name].keys())
        if "ExpressionAttributeNames" in members:
            members["ExpressionAttributeNames"] = tuple(members["ExpressionAttributeNames"].items())
        shape = operation, schema, *members.items()
        found = self._known.entries.get(shape)
        if found is None:
            try:
                found = [need.keys for need in READERS[operation](copied(body), table_lookup)]
            except DynamoDBError as error:
                raise ValueError from error
            for keys in found:
                keys.pop(LEADING_KEYS, None)
            self._known.put(shape, found, len(repr(shape)))
        return found
