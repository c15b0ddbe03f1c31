"""The types in which the custom resources' schemas are written, and their OpenAPI form.

In: what `table_resource.py`, `storage_pool_resource.py` and `partition_resource.py` say of their
fields. Out: dictionaries for `custom_resource.py`. Invariant: everything has a bound (length,
number, range), since the API server gives every CEL rule a budget and reckons with the largest
object that the schema lets in.

Kubernetes: "Extend the Kubernetes API with CustomResourceDefinitions", "Validation rules".
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from stator_operator.naming import NAMESPACE_PATTERN, POOL_NAME_CHARACTERS_MAX, POOL_NAME_PATTERN


@dataclass(frozen=True, slots=True)
class Rule:
    """A CEL expression that must hold. One that names `oldSelf` is looked at on changes only."""

    expression: str
    message: str
    at: str = ""  # the field that the message is about, as a path from here

    def openapi(self) -> dict[str, Any]:
        rule = {"rule": self.expression, "message": self.message}
        if self.at:
            rule["fieldPath"] = self.at
        return rule


def matches(pattern: str) -> str:
    """Return CEL that a text has this pattern of RE2's."""
    return f"self.matches(r'{pattern}')"


class Field(Protocol):
    """A field of a resource."""

    def openapi(self) -> dict[str, Any]: ...


@dataclass(frozen=True, slots=True)
class Text:
    """A string. If `values` are given, only they are allowed."""

    description: str
    length_max: int = 0
    length_min: int = 0
    pattern: str = ""
    values: tuple[str, ...] = ()
    default: str | None = None
    format: str = ""
    rules: tuple[Rule, ...] = ()

    def __post_init__(self) -> None:
        assert self.length_max or self.values or self.format == "date-time"

    def openapi(self) -> dict[str, Any]:
        return _with_options(
            {"type": "string", "description": self.description},
            enum=list(self.values),
            minLength=self.length_min,
            maxLength=self.length_max,
            pattern=self.pattern,
            format=self.format,
            default=self.default,
            rules=self.rules,
        )


@dataclass(frozen=True, slots=True)
class Integer:
    """A whole number."""

    description: str
    minimum: int | None = None
    maximum: int | None = None
    default: int | None = None
    rules: tuple[Rule, ...] = ()

    def openapi(self) -> dict[str, Any]:
        return _with_options(
            {"type": "integer", "format": "int64", "description": self.description},
            minimum=self.minimum,
            maximum=self.maximum,
            default=self.default,
            rules=self.rules,
        )


@dataclass(frozen=True, slots=True)
class Number:
    """A number that may have a fraction."""

    description: str
    minimum: int
    maximum: int

    def openapi(self) -> dict[str, Any]:
        bounds = {"minimum": self.minimum, "maximum": self.maximum}
        return {"type": "number", "description": self.description, **bounds}


@dataclass(frozen=True, slots=True)
class Boolean:
    """True or false."""

    description: str
    default: bool | None = None

    def openapi(self) -> dict[str, Any]:
        return _with_options(
            {"type": "boolean", "description": self.description}, default=self.default
        )


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list. `keys` are the members that identify an item, by which writers' lists are merged."""

    description: str
    items: Field
    items_max: int
    items_min: int = 0
    keys: tuple[str, ...] = ()
    is_set: bool = False
    rules: tuple[Rule, ...] = ()

    def openapi(self) -> dict[str, Any]:
        kind = "map" if self.keys else "set" if self.is_set else "atomic"
        return _with_options(
            {
                "type": "array",
                "description": self.description,
                "items": self.items.openapi(),
                "maxItems": self.items_max,
                "x-kubernetes-list-type": kind,
            },
            minItems=self.items_min,
            **{"x-kubernetes-list-map-keys": list(self.keys)},
            rules=self.rules,
        )


@dataclass(frozen=True, slots=True)
class TextByName:
    """A map from names to strings, such as labels."""

    description: str
    entries_max: int
    length_max: int
    rules: tuple[Rule, ...] = ()

    def openapi(self) -> dict[str, Any]:
        schema = {
            "type": "object",
            "description": self.description,
            "maxProperties": self.entries_max,
            "additionalProperties": {"type": "string", "maxLength": self.length_max},
        }
        return _with_options(schema, rules=self.rules)


@dataclass(frozen=True, slots=True)
class Document:
    """Any JSON, kept as it is given. No rule can look into it, so its reader bounds it.

    `checks` are OpenAPI's keywords for it.
    """

    description: str
    checks: Mapping[str, Any] = field(default_factory=dict)

    def openapi(self) -> dict[str, Any]:
        schema = {"description": self.description, "x-kubernetes-preserve-unknown-fields": True}
        return {**schema, **self.checks}


@dataclass(frozen=True, slots=True)
class Structure:
    """An object with named fields. `required` are those that must be there."""

    description: str
    fields: Mapping[str, Field]
    required: tuple[str, ...] = ()
    rules: tuple[Rule, ...] = ()
    default: dict[str, Any] | None = field(default=None)

    def __post_init__(self) -> None:
        assert set(self.required) <= set(self.fields)

    def openapi(self) -> dict[str, Any]:
        return _with_options(
            {
                "type": "object",
                "description": self.description,
                "properties": {name: each.openapi() for name, each in self.fields.items()},
            },
            required=list(self.required),
            default=self.default,
            rules=self.rules,
        )


def unchangeable(what: str) -> Rule:
    """Return the rule that a value cannot change.

    The owner of an optional field needs `stays_or_stays_away` too.
    """
    return Rule("self == oldSelf", f"{what} cannot be changed")


def stays_or_stays_away(member: str, what: str) -> Rule:
    """Return the rule that an optional field is there from the beginning or never.

    A transition rule of the field itself is not looked at while the field comes or goes.
    """
    expression = f"has(self.{member}) == has(oldSelf.{member})"
    return Rule(expression, f"{what} can only be set at creation", at=f".{member}")


# What the API server takes a quantity for; its own rules are `isQuantity` and what it compares.
QUANTITY_CHARACTERS_MAX = 20


def quantity(description: str, *rules: Rule, default: str | None = None) -> Text:
    """Return the schema of an amount, such as `500m` or `10Gi`."""
    is_one = Rule("isQuantity(self)", "must be a quantity such as 500m or 10Gi")
    return Text(description, QUANTITY_CHARACTERS_MAX, 1, default=default, rules=(is_one, *rules))


OBJECT_NAME = "[a-z0-9]([-a-z0-9.]*[a-z0-9])?"


def object_name(description: str, *rules: Rule) -> Text:
    """Return the schema of another object's name."""
    return Text(description, 253, 1, f"^{OBJECT_NAME}$", rules=rules)


def pool_name(description: str, *rules: Rule, default: str | None = None) -> Text:
    """Return the schema of a StoragePool's name."""
    return Text(
        description, POOL_NAME_CHARACTERS_MAX, 1, POOL_NAME_PATTERN, default=default, rules=rules
    )


POOL_REFERENCE_CHARACTERS_MAX = 64 + POOL_NAME_CHARACTERS_MAX


def pool_reference(description: str, *rules: Rule, default: str | None = None) -> Text:
    """Return the schema of a reference to a StoragePool of this namespace or of another."""
    name = f"[a-z]([-a-z0-9]{{0,{POOL_NAME_CHARACTERS_MAX - 2}}}[a-z0-9])?"
    return Text(
        f"{description} One of another namespace is NAMESPACE/NAME, and must list this namespace"
        " in its spec.teams.",
        POOL_REFERENCE_CHARACTERS_MAX,
        1,
        f"^({NAMESPACE_PATTERN}/)?{name}$",
        default=default,
        rules=rules,
    )


CONDITIONS = ListOf(
    "What is so at present, each with its reason and what to do about it.",
    Structure(
        "One statement and whether it is true.",
        {
            "type": Text("What the statement is about.", 316),
            "status": Text("Whether it is true.", values=("True", "False", "Unknown")),
            "observedGeneration": Integer("The generation of the spec that this was said of.", 0),
            "lastTransitionTime": Text("When the status last changed.", format="date-time"),
            "reason": Text("Why, in one word.", 1_024, 1),
            "message": Text("Why, for people, and what to change.", 32_768),
        },
        required=("type", "status", "lastTransitionTime", "reason", "message"),
    ),
    items_max=32,
    keys=("type",),
)
OBSERVED_GENERATION = Integer("The newest generation of the spec that the operator has seen.", 0)


def status_schema(description: str, fields: Mapping[str, Field]) -> Structure:
    """Return the schema of a status: these fields, between the two that every status has.

    Without the default, kstatus would take an object that the operator has not seen yet for done.
    """
    return Structure(
        description,
        {"observedGeneration": OBSERVED_GENERATION, **fields, "conditions": CONDITIONS},
        default={"observedGeneration": 0},
    )


def _with_options(
    schema: dict[str, Any], *, rules: tuple[Rule, ...] = (), **options: Any
) -> dict[str, Any]:
    """Add the options that are set to the schema. A zero or False that was given counts as set."""
    meaningless = {"minLength": 0, "maxLength": 0, "minItems": 0}
    for name, value in options.items():
        if value in (None, "", []) or (name in meaningless and value == 0):
            continue
        schema[name] = value
    if rules:
        schema["x-kubernetes-validations"] = [rule.openapi() for rule in rules]
    return schema
