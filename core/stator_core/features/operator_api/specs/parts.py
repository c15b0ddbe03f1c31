"""Divides a table's body into *parts*: the settings that can be changed one by one.

A part is named KIND:NAME. KIND is a member of the body, or INDEX for the shape of a global or
vector index. NAME is that of an index or a tag, and empty for the table itself.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

import orjson
from xxhash import xxh3_64_hexdigest

from stator_core.features.capacity.scaling import specs
from stator_core.features.operator_api.specs import settings
from stator_core.json_types import Members

INDEX: Final = "Index"
TAG: Final = "Tags"
UNITS: Final = "ProvisionedThroughput"
MODE: Final = "BillingMode:"
STREAM: Final = "StreamSpecification:"
TIME_TO_LIVE: Final = "TimeToLiveSpecification:"
RECOVERY: Final = "PointInTimeRecovery:"
PROTECTION: Final = "DeletionProtectionEnabled:"
POLICY: Final = f"{settings.POLICY}:"
KEY: Final = f"{settings.KEY}:"

_DEFINITIONS: Final = "AttributeDefinitions"
_INDEX_LISTS: Final = ("GlobalSecondaryIndexes", "VectorIndexes")
_CAPACITY: Final = (UNITS, settings.CAPS, settings.WARM, specs.MEMBER)

Parts = dict[str, Any]


def parts_of(body: Members) -> Parts:
    """Return the parts of a valid body. An index's shape includes the types of its attributes."""
    divided = (TAG, _DEFINITIONS, *_INDEX_LISTS)
    parts = {f"{kind}:": value for kind, value in body.items() if kind not in divided}
    parts |= {f"{TAG}:{tag['Key']}": tag for tag in body.get(TAG, ())}
    for index_list in _INDEX_LISTS:
        for index in body.get(index_list, ()):
            name = index["IndexName"]
            shape = {kind: value for kind, value in index.items() if kind not in _CAPACITY}
            parts[f"{INDEX}:{name}"] = index_list, shape, _definitions(body, index)
            parts |= {f"{kind}:{name}": index[kind] for kind in _CAPACITY if kind in index}
    return parts


def digests(body: Members, names: Collection[str]) -> dict[str, str]:
    """Return a digest of each of these parts. A part that the body lacks has one too."""
    parts = parts_of(body)
    return {name: _digest(parts.get(name)) for name in names}


def changed_parts(before: Members, after: Members, known: Mapping[str, str] = {}) -> set[str]:
    """Name the parts that differ. `known` has digests that count in place of those of `before`."""
    names = {*parts_of(before), *parts_of(after), *known}
    earlier, later = digests(before, names) | dict(known), digests(after, names)
    return {name for name in names if earlier[name] != later[name]}


def with_parts(body: Members, other: Members, names: Collection[str]) -> Members:
    """Return the body with these parts as the other has them.

    An index brings its units and caps along, and the billing mode brings those of all.
    """
    own, others = parts_of(body), parts_of(other)
    parts = dict(own)
    for part in own | others:
        kind, _, name = part.partition(":")
        is_brought = kind in (UNITS, settings.CAPS) and (
            MODE in names or f"{INDEX}:{name}" in names
        )
        if part in names or is_brought:
            parts[part] = others.get(part)
    fixed = [body, *body.get("LocalSecondaryIndexes", ())]
    definitions = [definition for keyed in fixed for definition in _definitions(body, keyed)]
    return _body_of(
        {part: value for part, value in parts.items() if value is not None}, definitions
    )


def _body_of(parts: Parts, definitions: list[Members]) -> Members:
    body: Members = {}
    for part, value in parts.items():
        kind, _, name = part.partition(":")
        if kind == TAG:
            body.setdefault(TAG, []).append(value)
        elif kind == INDEX:
            index_list, shape, of_index = value
            capacity = {
                member: parts[f"{member}:{name}"]
                for member in _CAPACITY
                if f"{member}:{name}" in parts
            }
            body.setdefault(index_list, []).append(shape | capacity)
            definitions = definitions + of_index
        elif not name:
            body[kind] = value
    by_name = {definition["AttributeName"]: definition for definition in definitions}
    return body | {_DEFINITIONS: list(by_name.values())}


def _definitions(body: Members, keyed: Members) -> list[Members]:
    """Return the definitions of the key attributes of a table or an index."""
    by_name = {definition["AttributeName"]: definition for definition in body[_DEFINITIONS]}
    keys = *keyed.get("KeySchema", ()), *keyed.get("SearchSchema", ())
    return [by_name[key["AttributeName"]] for key in keys]


def _digest(value: object) -> str:
    return xxh3_64_hexdigest(orjson.dumps(value, option=orjson.OPT_SORT_KEYS))
