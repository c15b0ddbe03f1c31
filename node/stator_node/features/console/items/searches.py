"""Makes a Query or Scan of the builder's fields. Names and values always become placeholders."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from multidict import MultiMapping

from stator_core.json_types import Json
from stator_core.model.values.item import AttributeValue
from stator_node.features.console.web.visit import BadInput
from stator_node.item_files import json_text, values
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.schemas import Key, Schema
from stator_node.item_files.values import SETS, TYPES, WrongValue, quoted


class Operator(NamedTuple):
    """A comparison in the builder. It `takes` a value, range, values, size, type or nothing."""

    label: str
    form: str
    takes: str = "value"


_COMPARISONS: Final = {"eq": "=", "ne": "<>", "lt": "<", "le": "<=", "gt": ">", "ge": ">="}
OPERATORS: Final = {
    **{name: Operator(sign, f"{{}} {sign} {{}}") for name, sign in _COMPARISONS.items()},
    "between": Operator("between", "{} BETWEEN {} AND {}", "range"),
    "begins": Operator("begins with", "begins_with({}, {})"),
    "not_begins": Operator("does not begin with", "NOT begins_with({}, {})"),
    "in": Operator("is one of", "{} IN ({})", "values"),
    "not_in": Operator("is none of", "NOT {} IN ({})", "values"),
    "contains": Operator("contains", "contains({}, {})"),
    "not_contains": Operator("does not contain", "NOT contains({}, {})"),
    "exists": Operator("exists", "attribute_exists({})", "nothing"),
    "not_exists": Operator("does not exist", "attribute_not_exists({})", "nothing"),
    "type": Operator("has the type", "attribute_type({}, {})", "type"),
    "not_type": Operator("has not the type", "NOT attribute_type({}, {})", "type"),
    **{
        f"size_{name}": Operator(f"size {sign}", f"size({{}}) {sign} {{}}", "size")
        for name, sign in _COMPARISONS.items()
    },
}
KEY_OPERATORS: Final = ("eq", "lt", "le", "gt", "ge", "between", "begins")

_QUOTED: Final = r'"(?:[^"\\]|\\.)*"'
_STEP: Final = re.compile(rf'({_QUOTED}|[^."\[\]]+)((?:\[[0-9]+\])*)(\.(?!\Z)|\Z)')
_LISTED: Final = re.compile(rf'(\s*+{_QUOTED}|[^,"]++)\s*+(?:,|\Z)')


class Test(NamedTuple):
    """One row of the builder, as it was typed. `to` ends a range."""

    name: str = ""
    operator: str = "eq"
    type: str = "S"
    value: str = ""
    to: str = ""


@dataclass(frozen=True, slots=True)
class Search:
    """The builder's fields. `keys` has a test for each key of the index, or of the table."""

    is_query: bool
    index: str
    keys: tuple[Test, ...]
    filters: tuple[Test, ...]
    is_any_enough: bool
    is_descending: bool
    is_consistent: bool
    columns: str

    @staticmethod
    def of(fields: MultiMapping[str], schema: Schema) -> Search:
        """Read a search from a form's fields. Raises BadInput."""
        if (index := fields.get("index", "")) not in schema.sources:
            raise BadInput(f"{schema.table} has no index {quoted(index)}.")
        keys = tuple(
            Test(name, fields.get(f"op{at}", "eq"), kind, *_range(fields, at))
            for at, (name, kind, _) in enumerate(schema.sources[index])
        )
        columns = (fields.getall(name, []) for name in ("name", "op", "type", "value", "to"))
        rows = (Test(*row) for row in itertools.zip_longest(*columns, fillvalue=""))
        return Search(
            is_query=fields.get("mode") == "query",
            index=index,
            keys=keys,
            filters=tuple(row for row in rows if row.name or row.value),
            is_any_enough=fields.get("match") == "any",
            is_descending="descending" in fields,
            is_consistent="consistent" in fields,
            columns=fields.get("columns", "").strip(),
        )

    @property
    def operation(self) -> str:
        return "Query" if self.is_query else "Scan"

    def shown_names(self, schema: Schema) -> list[str]:
        """Return the attributes that this search shows, or none if it shows all.

        Raises BadInput.
        """
        keys = [key.name for key in schema.keys_in(self.index)]
        if self.columns:
            with _blaming("Attributes to show", "columns"):
                return list(dict.fromkeys(keys + listed(self.columns)))
        return [*keys, *schema.projected[self.index]] if self.index in schema.projected else []

    def request(self, schema: Schema) -> Json:
        """Return the Query or Scan for this search. Raises BadInput."""
        made = _Expressions()
        request: Json = {"TableName": schema.table, "IndexName": self.index}
        if self.is_query:
            tests = self._key_tests(schema.sources[self.index], made)
            request["KeyConditionExpression"] = " AND ".join(tests)
        joint = " OR " if self.is_any_enough else " AND "
        request["FilterExpression"] = joint.join(self._filter_tests(made))
        if self.columns:
            request["ProjectionExpression"] = ", ".join(map(made.name, self.shown_names(schema)))
        request["ExpressionAttributeNames"] = {short: name for name, short in made.names.items()}
        request["ExpressionAttributeValues"] = made.values
        request["ConsistentRead"] = self.is_consistent
        request = {member: value for member, value in request.items() if value}
        if self.is_query and self.is_descending:
            request["ScanIndexForward"] = False
        return request

    def _key_tests(self, keys: tuple[Key, ...], made: _Expressions) -> Iterator[str]:
        for at, (key, test) in enumerate(zip(keys, self.keys, strict=True)):
            with _blaming(key.name, f"key{at}"):
                is_range = test.operator == "between"
                if test.value or (is_range and test.to):
                    yield made.test(made.name(key.name), test)
                elif not key.is_sort_key:
                    raise WrongValue("A Query needs a value for the partition key")

    def _filter_tests(self, made: _Expressions) -> Iterator[str]:
        for number, test in enumerate(self.filters, 1):
            with _blaming(f"Filter {number}"):
                yield made.test(made.path(test.name.strip()), test)


class _Expressions:
    def __init__(self) -> None:
        self.names: dict[str, str] = {}
        self.values: dict[str, AttributeValue] = {}

    def name(self, name: str) -> str:
        return self.names.setdefault(name, f"#n{len(self.names)}")

    def path(self, text: str) -> str:
        if not text:
            raise WrongValue("The attribute is missing")
        steps = _parts(_STEP, text, 'Write a path as a.b[0], and a name with dots as "a.b"')
        return ".".join(self.name(_unquoted(step[1])) + step[2] for step in steps)

    def test(self, path: str, test: Test) -> str:
        if test.operator not in OPERATORS or test.type not in TYPES:
            raise WrongValue("Choose a condition and a type")
        _, form, takes = OPERATORS[test.operator]
        operands = {
            "value": [(test.type, test.value)],
            "range": [(test.type, test.value), (test.type, test.to)],
            "size": [("N", test.value)],
            "type": [("S", test.type)],
        }.get(takes, [])
        if takes == "values":
            each = (self._value(test.type, text) for text in listed(test.value))
            return form.format(path, ", ".join(each))
        return form.format(path, *itertools.starmap(self._value, operands))

    def _value(self, kind: str, text: str) -> str:
        self.values[short := f":v{len(self.values)}"] = value_of(kind, text)
        return short


def value_of(kind: str, text: str) -> AttributeValue:
    """Parse a typed-in value. A string is taken literally. Raises WrongValue or WrongText."""
    if kind in ("S", "N", "B"):
        return {kind: values.scalar(kind, text if kind == "S" else text.strip())}
    if kind in SETS:
        return values.set_of(kind, listed(text.strip().removeprefix("[").removesuffix("]")))
    if kind == "NULL":
        return {kind: True}
    if kind == "BOOL":
        if (word := text.strip().lower()) not in ("true", "false"):
            raise WrongValue("A boolean is true or false")
        return {kind: word == "true"}
    if kind not in (value := values.from_plain(json_text.read(text))):
        raise WrongValue(f"Write a {TYPES[kind]} as plain JSON")
    return value


def step_of(name: str) -> str:
    """Return a name as a path or a list of names must have it: quoted, unless it is plain."""
    is_bare = name.isprintable() and name == name.strip() and not set(name) & set('."[],')
    return name if is_bare else json_text.written(name)


def listed(text: str) -> list[str]:
    """Split a list such as `a, b, "c, d"`. Raises WrongValue or WrongText."""
    advice = 'Write them as a, b, "c, d"'
    return [_unquoted(each[1].strip()) for each in _parts(_LISTED, text.strip(), advice)]


def _parts(pattern: re.Pattern[str], text: str, advice: str) -> list[re.Match[str]]:
    parts: list[re.Match[str]] = []
    while not parts or parts[-1].end() < len(text):
        if (part := pattern.match(text, parts[-1].end() if parts else 0)) is None:
            raise WrongValue(advice)
        parts.append(part)
    return parts


def _unquoted(text: str) -> str:
    return values.scalar("S", json_text.read(text)) if text.startswith('"') else text


def _range(fields: MultiMapping[Any], at: int) -> tuple[str, str]:
    return fields.get(f"key{at}", ""), fields.get(f"to{at}", "")


@contextmanager
def _blaming(label: str, field: str = "") -> Iterator[None]:
    try:
        yield
    except (WrongValue, WrongText) as wrong:
        raise BadInput(f"{label}: {str(wrong).removesuffix('.')}.", field) from None
