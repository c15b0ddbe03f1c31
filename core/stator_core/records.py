"""Typed records as JSON: each field of a dataclass is a member of its name.

A reader keeps the members that it does not know, at every depth, through `dataclasses.replace`, and
writes them again. So a release can add a field that has a default, and needs no new version for it.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum
from types import NoneType, UnionType
from typing import Any, NamedTuple, TypeAliasType, Union, get_args, get_origin, get_type_hints

from stator_core.json_types import Json


@dataclass(frozen=True, slots=True)
class Record:
    """The base of a frozen dataclass that is stored or sent. No compiled module may derive from it.

    A field is plain JSON, a record, an Enum, or an optional, tuple, list, frozenset or dict of
    those. Fields with `init=False` are not written. Comparisons leave unknown members out.
    """

    _unknown: Json | None = field(default=None, kw_only=True, compare=False, repr=False)


_Step = Callable[[Any], Any]


def to_json(record: Record) -> Json:
    """Return a record's members. Fields that are plain JSON are shared with it, not copied."""
    layout = _layouts.get(type(record)) or _new_layout(type(record))
    members = {name: getattr(record, name) for name in layout.names}
    for name, codec in layout.codecs:
        if (value := members[name]) is not None:
            members[name] = codec.write(value)
    if record._unknown:
        members.update(record._unknown)
    return members


def from_json[R: Record](kind: type[R], stored: Json) -> R:
    """Read what `to_json` wrote. An absent member gets its default. Raises ValueError."""
    layout = _layouts.get(kind) or _new_layout(kind)
    try:
        members = dict(stored)
        if not members.keys() <= layout.names.keys():
            unknown = {name: members.pop(name) for name in stored if name not in layout.names}
            members["_unknown"] = unknown
        for name, codec in layout.codecs:
            if (value := members.get(name)) is not None:
                members[name] = codec.read(value)
        return kind(**members)
    except (TypeError, AttributeError) as error:
        raise ValueError(f"no record of the kind {kind.__name__}: {error}") from error


class _Codec(NamedTuple):
    write: _Step
    read: _Step


class _Layout(NamedTuple):
    names: dict[str, None]  # an ordered set
    codecs: tuple[tuple[str, _Codec], ...]  # of the fields that are not plain JSON


_layouts: dict[type[Record], _Layout] = {}


def _new_layout(kind: type[Record]) -> _Layout:
    hints = get_type_hints(kind)
    names = [member.name for member in fields(kind) if member.init and member.name != "_unknown"]
    codecs = [(name, codec) for name in names if (codec := _codec(hints[name]))]
    layout = _layouts[kind] = _Layout(dict.fromkeys(names), tuple(codecs))
    return layout


def _codec(hint: Any) -> _Codec | None:
    """Return how values of a type are written and read, or None if they are plain JSON."""
    if isinstance(hint, TypeAliasType):
        return _codec(hint.__value__)
    origin, arguments = get_origin(hint), get_args(hint)
    if origin in (Union, UnionType):
        return _optional(arguments)
    if origin is tuple and arguments[-1] is not ...:
        return _fixed_tuple([_codec(argument) or _PLAIN for argument in arguments])
    if origin in (tuple, list, frozenset):
        return _sequence(origin, _codec(arguments[0]))
    if origin is dict:
        return _mapping(arguments[0], _codec(arguments[1]))
    if isinstance(hint, type) and issubclass(hint, Record):
        return _Codec(to_json, functools.partial(from_json, hint))
    if isinstance(hint, type) and issubclass(hint, Enum):
        return _Codec(lambda member: member.value, hint)
    if hint is bytes or is_dataclass(hint):
        raise TypeError(f"a record cannot hold {hint}")
    return None


_PLAIN = _Codec(lambda value: value, lambda value: value)


def _optional(choices: tuple[Any, ...]) -> _Codec | None:
    codecs = [_codec(choice) for choice in choices if choice is not NoneType]
    if not any(codecs):
        return None
    codec = codecs[0]
    if codec is None or len(codecs) > 1:
        raise TypeError(f"a record cannot tell {choices} apart")
    write, read = codec
    return _Codec(
        lambda value: None if value is None else write(value),
        lambda value: None if value is None else read(value),
    )


def _fixed_tuple(codecs: list[_Codec]) -> _Codec:
    def write(values: Any) -> list[Any]:
        return [codec.write(value) for codec, value in zip(codecs, values, strict=True)]

    def read(values: Any) -> tuple[Any, ...]:
        return tuple(codec.read(value) for codec, value in zip(codecs, values, strict=True))

    return _Codec(write, read)


def _sequence(container: Any, codec: _Codec | None) -> _Codec:
    if codec is None:
        return _Codec(sorted if container is frozenset else list, container)
    if container is frozenset:
        raise TypeError("a record's frozenset holds only plain values, which have an order")
    write, read = codec
    return _Codec(
        lambda values: list(map(write, values)), lambda values: container(map(read, values))
    )


def _mapping(key: Any, codec: _Codec | None) -> _Codec | None:
    if key is int:
        raise TypeError("a record's dict has texts as its keys")
    if codec is None:
        return None
    write, read = codec
    return _Codec(
        lambda values: {name: write(value) for name, value in values.items()},
        lambda values: {name: read(value) for name, value in values.items()},
    )
