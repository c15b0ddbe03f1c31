"""Values and keys as one line to read, with every digit. Sets stand in `<<…>>`, as in PartiQL."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import orjson

from stator_core.json_types import Json

CHARACTERS_MAX: Final = 1_000
KEY_CHARACTERS_MAX: Final = 80


def value_text(value: Json, most: int = CHARACTERS_MAX) -> str:
    text = "".join(pieces(value, _string))
    return text if len(text) <= most else f"{text[:most]}… ({len(text) - most:,} more characters)"


def key_text(key: Json) -> str:
    return ", ".join(f"{name} = {value_text(it, KEY_CHARACTERS_MAX)}" for name, it in key.items())


def pieces(value: Json, string: Callable[[str, str], str]) -> Iterator[str]:
    """Yield a value's text in pieces, so a caller can stop early. `string` writes an S or a B."""
    ((kind, content),) = value.items()
    if kind == "M":
        yield "{"
        for at, (name, each) in enumerate(content.items()):
            yield f"{', ' if at else ''}{string('S', name)}: "
            yield from pieces(each, string)
        yield "}"
    elif kind in ("L", "SS", "NS", "BS"):
        yield "[" if kind == "L" else "<<"
        for at, each in enumerate(content):
            yield ", " if at else ""
            yield from pieces(each if kind == "L" else {kind[0]: each}, string)
        yield "]" if kind == "L" else ">>"
    elif kind in ("S", "B"):
        yield string(kind, content)
    else:
        yield content if kind == "N" else "null" if kind == "NULL" else str(content).lower()


def _string(kind: str, content: str) -> str:
    return f"base64({content})" if kind == "B" else orjson.dumps(content).decode()
