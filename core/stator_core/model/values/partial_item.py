"""Parses a stored item without its lists and maps that a request does not look at.

Parsing 20,000 values and freeing them again takes 10 ms, and cannot be interrupted. Finding where a
list ends takes a fraction of that, because it builds no objects. So a counter next to a large
document is updated, or a key projected, without parsing the document.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

import orjson

from stator_core.model.values.item import Item

PARTIAL_FROM_BYTES: Final = 64 * 1024
SKIPPED_MAX: Final = 32  # Further lists and maps are parsed, because each costs 50 µs to find.
_FIRST_CHUNK_BYTES, _CHUNK_BYTES_MAX = 256, 32 * 1024
# No string contains this: its quotes would be escaped, and no letter follows a closing quote.
_OPENING: Final = re.compile(rb'\{"(?:L":\[|M":\{)')
_CONTENT_AT: Final = len(b'{"L":')
_SEARCHED_BYTES: Final = 2_048
_UNMARKED: Final = bytes(set(range(256)) - set(b'{}"'))


def parse_for(payload: bytes, names: Collection[str]) -> Item:
    """Parse an item of which only the attributes `names` will be examined.

    The content of any other list or map may be an `orjson.Fragment`, which can only be serialized.
    """
    if len(payload) >= PARTIAL_FROM_BYTES and (spans := _spans(payload, names)):
        starts, ends = zip(*spans, strict=True)
        kept = [payload[a:b] for a, b in zip((0, *ends), (*starts, None), strict=True)]
        item: Item = orjson.loads(b"{}".join(kept))
        skipped = [name for name, value in item.items() if not value]
        if len(skipped) == len(spans) and not any(name in names for name in skipped):
            for name, (start, end) in zip(skipped, spans, strict=True):
                content = payload[start + _CONTENT_AT : end - 1]
                item[name] = {"L" if content.startswith(b"[") else "M": orjson.Fragment(content)}
            return item
    whole: Item = orjson.loads(payload)
    return whole


def _spans(payload: bytes, names: Collection[str]) -> list[tuple[int, int]]:
    """Return where the top-level lists and maps are, up to the first large one that is named."""
    if (found := _next_opening(payload, 1)) is None:
        return []
    text, named = payload, tuple(orjson.dumps(name) + b":" for name in names)
    if b"\\" in text:  # Afterwards every quote begins or ends a string.
        text = text.replace(b"\\\\", b"__").replace(b'\\"', b"__")
    spans = []
    for _ in range(SKIPPED_MAX):
        start = found.start()
        is_named = payload.endswith(named, 0, start)
        end = _end_of_object(text, start, start + _CHUNK_BYTES_MAX if is_named else len(text))
        if end is not None and not is_named:
            spans.append((start, end))
        if end is None or (found := _next_opening(payload, end)) is None:
            break
    return spans


def _next_opening(payload: bytes, at: int) -> re.Match[bytes] | None:
    """Search only near braces, because `find` passes long texts many times faster."""
    while (at := payload.find(b"{", at)) >= 0:
        if found := _OPENING.search(payload, at, at + _SEARCHED_BYTES + _CONTENT_AT):
            return found
        at += _SEARCHED_BYTES
    return None


def _end_of_object(text: bytes, start: int, limit: int) -> int | None:
    """Return the position behind the brace that closes the one at `start`. Give up at `limit`.

    Chunks grow until one contains that brace, and are then halved until it is a chunk by itself.
    """
    at, depth, open_quote = start + 1, 1, b""
    size, is_near = _FIRST_CHUNK_BYTES, False
    while at < limit:
        marks = open_quote + text[at : at + size].translate(None, _UNMARKED)
        pieces = marks.replace(b'""', b"").split(b'"')
        braces = b"".join(pieces[::2])  # those outside strings
        while b"{}" in braces:
            braces = braces.replace(b"{}", b"")
        if (closing := braces.count(b"}")) < depth:
            at, depth = at + size, depth + len(braces) - 2 * closing
            open_quote = b"" if len(pieces) % 2 else b'"'
        elif size == 1:
            return at + 1
        else:
            is_near = True
        size = max(1, size // 2) if is_near else min(2 * size, _CHUNK_BYTES_MAX)
    return None
