"""Gives sets and binaries their types back after an edit in plain JSON, which cannot say them.

A value keeps the type that its place had. An element of a list is found by its content, since its
place may have moved. Where the edit could mean two things, nothing is settled: it is a doubt.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator
from typing import Final

import orjson

from stator_core.model.values.item import AttributeValue, type_of
from stator_node.item_files.json_text import Path, written
from stator_node.item_files.plain_items import as_unsaid
from stator_node.item_files.values import (
    SETS,
    TYPES,
    WrongValue,
    cut,
    plain,
)

_LOOKS_LIKE: Final = {"B": "S"} | dict.fromkeys(SETS, "L")


def shown(path: Path) -> str:
    steps = (f"[{each}]" if isinstance(each, int) else f".{cut(each)}" for each in path)
    return "".join(steps).removeprefix(".")


def unsaid(value: AttributeValue, path: Path = ()) -> Iterator[tuple[Path, str]]:
    """Return the places and types of all sets and binaries."""
    return ((place, kind) for place, kind in _places(value, path) if kind in _LOOKS_LIKE)


def with_kept_types(
    new: AttributeValue, old: AttributeValue
) -> tuple[AttributeValue, WrongValue | None]:
    """Give `new`, read from plain JSON, the types of `old`. Raises WrongValue.

    The second result is a doubt about a type, or None.
    """
    edit = _Edit()
    return edit.kept(new, old, ()), edit.doubt()


class _Edit:
    def __init__(self) -> None:
        self._gone: dict[str, tuple[Path, str]] = {}  # by what they look like
        self._added: dict[str, Path] = {}  # by type
        self._unclear: Path | None = None

    def doubt(self) -> WrongValue | None:
        for look, (path, kind) in self._gone.items():
            if (added := self._added.get(look)) is not None:
                gone = f"The {TYPES[kind]} {shown(path)} is gone"
                return WrongValue(f"{gone}, and {shown(added)} would be a {TYPES[look]}", added)
        if self._unclear is None:
            return None
        which = f"It is unclear which elements of {shown(self._unclear)} have sets or binaries"
        return WrongValue(which, self._unclear)

    def kept(self, new: AttributeValue, old: AttributeValue | None, path: Path) -> AttributeValue:
        ((kind, content),) = new.items()
        was = type_of(old) if old else ""
        if _LOOKS_LIKE.get(was) == kind:
            return _as(was, new, path)
        if old is None or was != kind:
            self._note_gone(old, path)
            for place, added in _places(new, path):
                self._added.setdefault(added, place)
        elif kind == "L":
            return {kind: self._elements(content, old[kind], path)}
        elif kind == "M":
            before = old[kind]
            for name in before:
                if name not in content:
                    self._note_gone(before[name], (*path, name))
            return {kind: {n: self.kept(v, before.get(n), (*path, n)) for n, v in content.items()}}
        return new

    def _elements(
        self, new: list[AttributeValue], old: list[AttributeValue], path: Path
    ) -> list[AttributeValue]:
        looks, old_looks = [_look(each) for each in new], [_look(each) for each in old]
        if looks == old_looks:
            return old
        places: dict[str, deque[int]] = defaultdict(deque)
        for at, look in enumerate(old_looks):
            places[look].append(at)
        if any(old[at] != old[alike[0]] for alike in places.values() for at in alike):
            self._unclear = path
        partners = {at: places[look].popleft() for at, look in enumerate(looks) if places[look]}
        changed = [at for at in range(len(new)) if at not in partners]
        left = sorted(at for alike in places.values() for at in alike)
        if changed == left:
            partners |= {at: at for at in changed}
            # They may have changed places too. That matters only if their types differ.
            if len({frozenset(unsaid(old[at])) for at in left}) > 1:
                self._unclear = path
        else:
            for at in left:
                self._note_gone(old[at], (*path, at))
        return [
            self.kept(each, old[partners[at]] if at in partners else None, (*path, at))
            for at, each in enumerate(new)
        ]

    def _note_gone(self, old: AttributeValue | None, path: Path) -> None:
        for place, kind in unsaid(old, path) if old else ():
            self._gone.setdefault(_LOOKS_LIKE[kind], (place, kind))


def _as(kind: str, new: AttributeValue, path: Path) -> AttributeValue:
    try:
        return as_unsaid(kind, new, path)
    except WrongValue as wrong:
        advice = f"To give {shown(path)} another type, undo this and switch to DynamoDB JSON"
        raise WrongValue(f"{wrong}. {advice}", wrong.path) from None


def _places(value: AttributeValue, path: Path) -> Iterator[tuple[Path, str]]:
    ((kind, content),) = value.items()
    yield path, kind
    if kind in ("L", "M"):
        for step, each in enumerate(content) if kind == "L" else content.items():
            yield from _places(each, (*path, step))


def _look(value: AttributeValue) -> str:
    return written(plain(value), orjson.OPT_SORT_KEYS)
