"""Values and keys as one line to read, with every digit. Sets stand in `<<…>>`, as in PartiQL."""

from __future__ import annotations

from typing import Final

import orjson

from stator_node.features.console.client.protocols import Json

CHARACTERS_MAX: Final = 1_000
KEY_CHARACTERS_MAX: Final = 80


def value_text(value: Json, most: int = CHARACTERS_MAX) -> str:
    text = _whole(value)
    return text if len(text) <= most else f"{text[:most]}… ({len(text) - most:,} more characters)"


def key_text(key: Json) -> str:
    return ", ".join(f"{name} = {value_text(it, KEY_CHARACTERS_MAX)}" for name, it in key.items())


def _whole(value: Json) -> str:
    ((kind, content),) = value.items()
    match kind:
        case "N":
            return str(content)
        case "B":
            return f"base64({content})"
        case "NULL":
            return "null"
        case "SS" | "NS" | "BS":
            return f"<<{', '.join(_whole({kind[0]: each}) for each in content)}>>"
        case "L":
            return f"[{', '.join(map(_whole, content))}]"
        case "M":
            pairs = (f"{_whole({'S': name})}: {_whole(each)}" for name, each in content.items())
            return f"{{{', '.join(pairs)}}}"
    return orjson.dumps(content).decode()
