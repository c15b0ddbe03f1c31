"""Reads a file of items: JSON in any of its usual wrappings, or CSV, as an import reads it."""

from __future__ import annotations

import re
from collections.abc import AsyncIterable, Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, NamedTuple

from stator_core.model.values.item import Item
from stator_node.features.console.items.item_texts import item_of
from stator_node.features.console.web.visit import BadInput
from stator_node.item_files import json_text
from stator_node.item_files.csv_rows import CsvRows
from stator_node.item_files.formulas import guarded, unguarded
from stator_node.item_files.json_text import Path, WrongText, read_at, skip_blanks
from stator_node.item_files.rows import Unreadable, WrongRow, check_encoding
from stator_node.item_files.schemas import Schema, texts_of
from stator_node.item_files.unpacking import PIECE_BYTES, decoded
from stator_node.item_files.values import WrongValue, quoted, scalar

FAULTS_MAX: Final = 10
# Also below comments or a code fence, so that the fault is told as JSON's.
_JSON: Final = re.compile(r"(?>\s*(?:[/#`].*\s+){0,20})(?:\{|\[\s*(?:[{\[\]]|\Z))")
_BETWEEN: Final = re.compile(r"[ \t\r\n\ufeff\x1a]*")  # values; files may have been joined
_LINE_END: Final = re.compile(r"\r\n?|\n")
# What the readers of imports advise, and a form has no field for.
_IMPORTS_ADVICE: Final = re.compile(
    r"(?: and Delimiter)?(?:, or|[.;] [Ii]f it is [a-z ]+,) give a HeaderList"
    r"|: set InputCompressionType to \w+"
)


class Entry(NamedTuple):
    """`line()` finds where it begins, which may take a while."""

    item: Item
    line: Callable[[], int]


class Checked(NamedTuple):
    items: int
    faults: list[WrongText]


async def text_of(chunks: AsyncIterable[bytes]) -> str:
    """Raises BadInput."""
    try:
        return "".join([piece async for piece in decoded(chunks)])
    except Unreadable as error:
        raise BadInput(_reworded(error), "file") from None


@dataclass(frozen=True, slots=True)
class Upload:
    """`numbers` are the columns of CSV that hold numbers. It is read twice: to check, to write."""

    text: str
    schema: Schema
    numbers: tuple[str, ...] = ()

    def check(self) -> Checked:
        """Stops at `FAULTS_MAX` faults. Raises BadInput."""
        seen: set[tuple[str, ...]] = set()
        faults, absent = [], set(self.numbers)
        for entry in self._entries():
            if isinstance(entry, WrongText):
                faults.append(entry)
            elif (key := tuple(texts_of(self.schema.keys, entry.item))) in seen:
                twice = f"An earlier item has the key {self.schema.label_of(entry.item)} too."
                faults.append(WrongText(entry.line(), twice))
            else:
                seen.add(key)
                absent.difference_update(entry.item)
            if len(faults) == FAULTS_MAX:
                break
        if seen and absent and not faults:
            raise BadInput(f"No row has a value in a column {quoted(min(absent))}.", "numbers")
        return Checked(len(seen), faults)

    def items(self) -> Iterator[Item]:
        return (entry.item for entry in self._entries() if isinstance(entry, Entry))

    def _entries(self) -> Iterator[Entry | WrongText]:
        try:
            yield from self._of_json() if _JSON.match(self.text) else self._of_csv()
        except WrongText as wrong:
            yield wrong

    def _of_json(self) -> Iterator[Entry | WrongText]:
        text = self.text if "\n" in self.text else self.text.replace("\r", "\n")
        if not text.isascii() and (byte := re.search(r"[\udc80-\udcff]", text)):
            try:
                check_encoding(byte[0])
            except WrongRow as wrong:
                raise WrongText(text.count("\n", 0, byte.start()) + 1, f"{wrong}.") from None
        for start, value in _values(text):
            for path, each in self._unwrapped(value, ()):
                try:
                    item = item_of(each, self.schema)
                    yield Entry(item, partial(json_text.line_of, text, path, start))
                except WrongValue as wrong:
                    yield WrongText(json_text.line_of(text, path + wrong.path, start), f"{wrong}.")

    def _unwrapped(self, value: Any, path: Path) -> Iterator[tuple[Path, Any]]:
        """An export has `Item`, a Scan's answer `Items`, and a batch its table and `PutRequest`."""
        name = self.schema.keys[0].name
        if type(value) is not dict or (name in value and not _wraps_its_name(value, name)):
            yield path, value
        elif len(value) == 1 and (only := next(iter(value))) in ("Item", "PutRequest"):
            yield from self._unwrapped(value[only], (*path, only))
        elif not path and (member := _member_with_items(value)) is not None:
            for at, each in enumerate(value[member]):
                yield from self._unwrapped(each, (member, at))
        else:
            yield path, value

    def _of_csv(self) -> Iterator[Entry | WrongText]:
        text, head = self.text + "\n", self.text[:PIECE_BYTES]
        keys = [guarded(k.name) if guarded(k.name) in head else k.name for k in self.schema.keys]
        reader, start = CsvRows(keys, dict.fromkeys(keys, "S"), None, None), 0
        try:
            while start < len(text):
                line_end = _LINE_END.search(text, start + PIECE_BYTES)
                end = line_end.end() if line_end else len(text)
                for row in reader.feed(text[start:end], end == len(text)):
                    try:
                        if row.item is None:
                            raise WrongValue(row.fault)
                        yield Entry(self._typed(row.item), partial(int, row.line))
                    except WrongValue as wrong:
                        yield WrongText(row.line, _reworded(wrong))
                start = end
        except Unreadable as error:
            raise WrongText(reader.line, _reworded(error)) from None

    def _typed(self, row: Item) -> Item:
        types = dict.fromkeys(self.numbers, "N")
        types |= {key.name: key.type for key in self.schema.keys_in(*self.schema.sources)}
        item = {}
        for column, value in row.items():
            name, text = unguarded(column), unguarded(value["S"])
            kind = types.get(name, "S")
            try:
                item[name] = {kind: text if kind == "S" else scalar(kind, text.strip())}
            except WrongValue as wrong:
                raise WrongValue(f"In the column {quoted(name)}: {wrong}") from None
        self.schema.check(item)
        return item


def _values(text: str) -> Iterator[tuple[int, Any]]:
    """One after the other, also out of arrays, each with its start. Raises WrongText."""
    at = 0
    while (gap := _BETWEEN.match(text, at)) and (at := gap.end()) < len(text):
        if text[at] != "[":
            value, end = read_at(text, at)
            yield at, value
            at = end
            continue
        at = skip_blanks(text, at + 1)
        goes_on = not text.startswith("]", at)
        while goes_on:
            value, end = read_at(text, at)
            yield at, value
            if not text.startswith((",", "]"), end):
                raise json_text.wrong_at(text, end, "Expecting ',' or ']'")
            goes_on = text[end] == ","
            at = skip_blanks(text, end + 1) if goes_on else end
        at += 1


def _wraps_its_name(value: dict[str, Any], name: str) -> bool:
    """For a key that is itself named `Item`."""
    return isinstance(value[name], dict) and name in value[name] and name == "Item"


def _member_with_items(value: dict[str, Any]) -> str | None:
    name = next(iter(value)) if len(value) == 1 else "Items"
    found = value.get(name)
    return name if isinstance(found, list) and all(isinstance(it, dict) for it in found) else None


def _reworded(error: Exception) -> str:
    return _IMPORTS_ADVICE.sub("", str(error)) + "."
