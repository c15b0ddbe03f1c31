"""Converts a Table's spec to the request body for a supervisor, and back.

In: the spec of a Table, or a body as the supervisor says it. Out: the other. A body is that of
CreateTable with the time to live beside it
(`stator_core.features.operator_api.specs.desired_table`). Called where an object becomes a table
and where a client's request becomes an object. Invariant: going there and back changes nothing; a
body with what a Table cannot say is refused, never cut short.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from stator_core.features.operator_api.specs.desired_table import TIME_TO_LIVE

# What a body and the spec both say; a spec says besides where the table lies and how it ends.
_SHARED = (
    "tableName",
    "attributeDefinitions",
    "keySchema",
    "localSecondaryIndexes",
    "globalSecondaryIndexes",
    "vectorIndexes",
    "billingMode",
    "provisionedThroughput",
    "autoScaling",
    "streamSpecification",
    "timeToLive",
    "pointInTimeRecovery",
    "tags",
    "deletionProtectionEnabled",
    "onDemandThroughput",
    "warmThroughput",
    "tableClass",
    "sseSpecification",
    "resourcePolicy",
)
_OF_AN_INDEX = {
    *("indexName", "keySchema", "projection", "provisionedThroughput", "autoScaling"),
    *("onDemandThroughput", "warmThroughput"),
}
_OF_A_VECTOR_INDEX = {
    *("indexName", "vectorAttribute", "dimensions", "distanceFunction"),
    *("searchSchema", "projection"),
}
# Where more than the first letter differs.
_OTHERWISE = {
    "timeToLive": TIME_TO_LIVE,
    "sseSpecification": "SSESpecification",
    "sseType": "SSEType",
    "kmsMasterKeyId": "KMSMasterKeyId",
}
_AS_WRITTEN = ("resourcePolicy", "ResourcePolicy")  # in IAM's language, not in DynamoDB's
_OTHERWISE_BACK = {word: name for name, word in _OTHERWISE.items()}
# A stream that is not wanted, and protection that is off, are what is there without a word.
_UNSAID: dict[str, Any] = {
    "streamSpecification": {"streamEnabled": False},
    "deletionProtectionEnabled": False,
    "tags": [],
}


class NotAnObject(ValueError):
    """A body that no Table says in full; the text names what."""


def desired_body(spec: dict[str, Any]) -> dict[str, Any]:
    """What is asked for a table that is wanted like this."""
    said = {
        name: spec[name] for name in _SHARED if name in spec and spec[name] != _UNSAID.get(name)
    }
    body: dict[str, Any] = _respelt(said, _capital)
    return body


def spec_of_body(body: dict[str, Any]) -> dict[str, Any]:
    """The spec, but for where the table lies and how it ends. Raises NotAnObject."""
    spec = _respelt(body, _small)
    more = sorted(_capital(name) for name in set(spec) - set(_SHARED))
    if more:
        raise NotAnObject(f"a Table object cannot say: {', '.join(more)}")
    for index in spec.get("globalSecondaryIndexes", ()):
        _refuse_more(index, _OF_AN_INDEX)
    for index in spec.get("vectorIndexes", ()):
        _refuse_more(index, _OF_A_VECTOR_INDEX)
    return {name: value for name, value in spec.items() if value != _UNSAID.get(name)}


def _refuse_more(members: dict[str, Any], known: set[str]) -> None:
    more = sorted(_capital(name) for name in set(members) - known)
    if more:
        raise NotAnObject(f"an index of a Table object cannot say: {', '.join(more)}")


def _respelt(value: Any, spell: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {
            spell(name): each if name in _AS_WRITTEN else _respelt(each, spell)
            for name, each in value.items()
        }
    if isinstance(value, list):
        return [_respelt(each, spell) for each in value]
    return value


def _capital(name: str) -> str:
    return _OTHERWISE.get(name) or name[0].upper() + name[1:]


def _small(name: str) -> str:
    return _OTHERWISE_BACK.get(name) or name[0].lower() + name[1:]
