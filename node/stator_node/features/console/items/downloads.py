"""Writes pages of items as a file, piece by piece."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Sequence
from typing import Final

from stator_core.model.values.item import AttributeValue, Item
from stator_node.features.console.client.api import Problem
from stator_node.item_files.formulas import guarded
from stator_node.item_files.json_text import written
from stator_node.item_files.values import plain, quoted

Pages = Callable[[], AsyncIterator[list[Item]]]  # Each call reads from the beginning.

COLUMNS_MAX: Final = 16_384  # of a spreadsheet


def broken_off(problem: Problem) -> str:
    """The last line of a file that is not whole. Its open quote makes it neither JSON nor CSV."""
    cause = guarded(str(problem).replace('"', "'").replace(",", ""))
    return f'\n"THIS FILE IS NOT WHOLE. {cause}\n'


async def json_pieces(pages: Pages, is_plain: bool) -> AsyncIterator[str]:
    """An array with an item in each line. Nothing comes before the first page has."""
    opening, joint = "[", "\n"
    async for items in pages():
        lines = [written(plain({"M": item}) if is_plain else item) for item in items]
        yield opening + (joint + ",\n".join(lines) if lines else "")
        opening, joint = "", ",\n" if lines else joint
    yield "\n]\n"


async def csv_pieces(pages: Pages, keys: Sequence[str]) -> AsyncIterator[str]:
    """The header needs all names, so more than one page is read twice. Raises Problem."""
    names: set[str] = set()
    count, last = 0, []
    async for last in pages():
        count += 1
        names.update(*last)
        if len(names) > COLUMNS_MAX:
            raise Problem(
                f"These items have over {COLUMNS_MAX:,} attributes' names, too many for CSV. "
                "Choose the attributes to show, or download JSON."
            )
    columns = [*keys, *sorted(names.difference(keys))]
    yield "\ufeff" + ",".join(map(_text, columns)) + "\r\n"  # Excel needs the mark for UTF-8.
    async for items in pages() if count > 1 else _only(last):
        if new := set().union(*items).difference(columns):
            raise Problem(f"The attribute {quoted(min(new))} was added during the download.")
        for start in range(0, len(items), step := max(1, 50_000 // len(columns))):
            yield "".join(_line(item, columns) for item in items[start : start + step])


async def _only(items: list[Item]) -> AsyncIterator[list[Item]]:
    yield items


def _line(item: Item, columns: list[str]) -> str:
    return ",".join([_field(item[name]) if name in item else "" for name in columns]) + "\r\n"


def _field(value: AttributeValue) -> str:
    ((kind, content),) = value.items()
    if kind in ("S", "B"):
        return _text(content)
    text = written(plain(value))
    return text if kind in ("N", "BOOL", "NULL") else _text(text)


def _text(text: str) -> str:
    return '"' + guarded(text).replace('"', '""') + '"'
