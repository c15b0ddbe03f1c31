"""Converts a Table's spec to the request body for a supervisor, and back.

In: the spec of a Table, or a body as the supervisor says it. Out: the other. A body is that of
CreateTable with the time to live beside it (`desired_table.py`). The operator calls it where an
object becomes a table and where a client's request becomes an object; `stator apply` does both with
files. Invariant: going there and back changes nothing; a body with what a Table cannot say is
refused, never cut short.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Iterator
from typing import Any, Final

from stator_core.features.operator_api.specs.desired_table import TIME_TO_LIVE

OBJECT_NAME_CHARACTERS_MAX: Final = 63  # of a DNS label, which labels can carry too
_DIGEST_CHARACTERS = 16
_DNS_LABEL = re.compile("[a-z0-9]([-a-z0-9]*[a-z0-9])?")

# A body and a spec both have these members. A spec also says where the table is placed, and what
# its deletion does.
SHARED = (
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
# These members differ from a body's in more than their first letter.
_OTHERWISE = {
    "timeToLive": TIME_TO_LIVE,
    "sseSpecification": "SSESpecification",
    "sseType": "SSEType",
    "kmsMasterKeyId": "KMSMasterKeyId",
}
_AS_WRITTEN = ("resourcePolicy", "ResourcePolicy")  # in IAM's language, not in DynamoDB's
_OTHERWISE_BACK = {word: name for name, word in _OTHERWISE.items()}
# These values mean the same as leaving their member out.
_UNSAID: dict[str, Any] = {
    "streamSpecification": {"streamEnabled": False},
    "deletionProtectionEnabled": False,
    "tags": [],
}


class NotAnObject(ValueError):
    """A body has something that a Table object cannot express. The text names it."""


def desired_body(spec: dict[str, Any]) -> dict[str, Any]:
    """Convert a Table's spec to the body that a supervisor takes."""
    said = {name: spec[name] for name in SHARED if name in spec and spec[name] != _UNSAID.get(name)}
    body: dict[str, Any] = _respelt(said, _capital)
    return body


def spec_of_body(body: dict[str, Any]) -> dict[str, Any]:
    """Convert a body to a Table's spec, without placement and deletion. Raises NotAnObject."""
    spec = _respelt(body, _small)
    more = sorted(_capital(name) for name in set(spec) - set(SHARED))
    if more:
        raise NotAnObject(f"a Table object cannot say: {', '.join(more)}")
    for index in spec.get("globalSecondaryIndexes", ()):
        _refuse_more(index, _OF_AN_INDEX)
    for index in spec.get("vectorIndexes", ()):
        _refuse_more(index, _OF_A_VECTOR_INDEX)
    return {name: value for name, value in spec.items() if value != _UNSAID.get(name)}


def table_object_names(table_name: str) -> tuple[str, str]:
    """Return the two names that the object of a client's table may have, in order of preference.

    The first is the table's own name if Kubernetes allows that, and else the second. The second has
    the allowed characters and a digest of the whole name. It is used if another object has the
    first.
    """
    digest = hashlib.sha256(table_name.encode()).hexdigest()[:_DIGEST_CHARACTERS]
    readable = re.sub("[^a-z0-9]+", "-", table_name.lower()).strip("-")
    room = OBJECT_NAME_CHARACTERS_MAX - len(digest) - 1
    digested = f"{readable[:room].strip('-')}-{digest}".strip("-")
    plain = _DNS_LABEL.fullmatch(table_name) and len(table_name) <= OBJECT_NAME_CHARACTERS_MAX
    return (table_name if plain else digested), digested


def used_definitions(spec: dict[str, Any]) -> list[dict[str, Any]]:
    """Return a spec's attribute definitions, without those that a removed index has left behind."""
    used = set(_key_attributes(spec))
    return [each for each in spec["attributeDefinitions"] if each["attributeName"] in used]


def _key_attributes(spec: dict[str, Any]) -> Iterator[str]:
    keys = [spec["keySchema"]]
    for indexes in ("localSecondaryIndexes", "globalSecondaryIndexes"):
        keys += [each["keySchema"] for each in spec.get(indexes) or ()]
    keys += [each.get("searchSchema", ()) for each in spec.get("vectorIndexes") or ()]
    for key in keys:
        for attribute in key:
            yield attribute["attributeName"]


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
