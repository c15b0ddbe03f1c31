"""Projections: ProjectionExpression and AttributesToGet, from text to a pruned item.

In: the text and the request's `Substitutions`, or plain names. Out: a `Projection`, whose
`project(item)` gives what of an item goes into the answer. Called by the read requests, and by
`update.py` for the UPDATED_OLD and UPDATED_NEW return values.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_core.errors import ValidationException
from stator_core.limits import ATTRIBUTE_NAME_BYTES_MAX
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.expressions.cursor import Cursor
from stator_core.model.expressions.paths import check_distinct_paths, check_names_defined, resolved
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.expressions.syntax import Elements, Path, placeholders
from stator_core.model.expressions.tokens import END
from stator_core.model.values.item import AttributeValue, Item
from stator_core.model.values.partial_item import parse_for
from stator_core.model.values.rules import INVALID, LONG_NAME

PARAMETER: Final = "ProjectionExpression"
_NO_KEYWORDS: Final[frozenset[str]] = frozenset()
_NO_VALUES: Final[frozenset[str]] = frozenset()

# What is asked of a map or list: everything (None), or these members by name or index.
_Wanted = dict[Any, Any] | None


class Projection:
    """A compiled projection. `nested_names` are the attributes it enters with `.` or `[]`."""

    __slots__ = ("_plain", "_wanted", "nested_names", "terms", "top_level_names")

    def __init__(self, paths: Iterable[Elements]) -> None:
        """Build it from resolved paths that neither overlap nor conflict."""
        wanted: dict[Any, Any] = {}
        self.terms = 0  # a measure of what projecting one item costs
        for path in paths:
            self.terms += len(path)
            members = wanted
            for element in path[:-1]:
                members = members.setdefault(element, {})
            members[path[-1]] = None
        self._wanted = wanted
        self.top_level_names: frozenset[str] = frozenset(wanted)
        self.nested_names = frozenset(name for name in wanted if wanted[name] is not None)
        self._plain = tuple(wanted) if not self.nested_names else None

    def project(self, item: Item) -> Item:
        """Return the named parts of the item; missing ones are left out.

        Nested parts keep their structure; the elements of a list that are asked for move together,
        in index order (AWS: Using projection expressions).
        """
        if self._plain is not None:
            return {name: item[name] for name in self._plain if name in item}
        projected = {}
        for name, wanted in self._wanted.items():
            value = item.get(name)
            if value is not None:
                part = _part(value, wanted)
                if part is not None:
                    projected[name] = part
        return projected

    def project_json(self, payload: bytes) -> bytes:
        """Project a stored item's JSON, and return JSON."""
        return orjson.dumps(self.project(parse_for(payload, self.top_level_names)))


def _part(value: AttributeValue, wanted: _Wanted) -> AttributeValue | None:
    """Return what is wanted of a value, None if there is nothing of it."""
    if wanted is None:
        return value
    if isinstance(next(iter(wanted)), int):
        elements = value.get("L", ())
        parts = [
            _part(elements[index], wanted[index])
            for index in sorted(wanted)
            if index < len(elements)
        ]
        found = [part for part in parts if part is not None]
        return {"L": found} if found else None
    members = {}
    for name, inner in wanted.items():
        member = value.get("M", {}).get(name)
        part = None if member is None else _part(member, inner)
        if part is not None:
            members[name] = part
    return {"M": members} if members else None


@dataclass(frozen=True, slots=True)
class _Template:
    """A compiled projection, which depends only on its text and names."""

    projection: Projection
    used_names: frozenset[str]


_parsed: ExpressionCache[tuple[Path, ...]] = ExpressionCache()
_templates: ExpressionCache[_Template] = ExpressionCache()


def compile_projection(text: str, substitutions: Substitutions) -> Projection:
    """Compile a ProjectionExpression. Raises ValidationException, bare, in DynamoDB's order.

    The order: syntax, reserved words, path depth, undefined names, overlap, conflict.
    Source: AWS Developer Guide, "Using projection expressions in DynamoDB".
    """
    key = (text, substitutions.names_key)
    template = _templates.entries.get(key)
    if template is None:
        template = _template(text, substitutions)
        _templates.put(key, template, len(text) + substitutions.names_characters())
    substitutions.note_use(template.used_names, _NO_VALUES)
    return template.projection


def _template(text: str, substitutions: Substitutions) -> _Template:
    source = (text, substitutions.translated)
    written = _parsed.get_or_make(source, lambda: parse_projection(*source), len(text))
    used, _ = placeholders(written)
    check_names_defined(PARAMETER, used, substitutions.names)
    paths = [resolved(path, substitutions.names).elements for path in written]
    check_distinct_paths(PARAMETER, paths)
    return _Template(Projection(paths), frozenset(used))


def parse_projection(text: str, translated: bool = False) -> tuple[Path, ...]:
    """Return the paths of `text`, names unresolved. Raises ValidationException."""
    cursor = Cursor(PARAMETER, text, _NO_KEYWORDS, translated)
    paths = [cursor.path()]
    while cursor.token.kind != END:
        cursor.expect(",")
        paths.append(cursor.path())
    cursor.raise_reserved()
    cursor.raise_deep_path()
    return tuple(paths)


def compile_attributes_to_get(attributes_to_get: Sequence[str | None]) -> Projection:
    """Compile AttributesToGet, whose names are whole attributes. A null names none.

    Raises ValidationException for a name that is too long or stands there twice.
    """
    names = [name for name in attributes_to_get if name is not None]
    seen: set[str] = set()
    for name in names:
        if len(name.encode()) > ATTRIBUTE_NAME_BYTES_MAX:
            raise ValidationException(LONG_NAME)
        if name in seen:
            raise ValidationException(f"{INVALID}Duplicate value in attribute name: {name}")
        seen.add(name)
    return Projection([(name,) for name in names])
