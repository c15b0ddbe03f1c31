"""The items of an import's CSV. Keys have their defined types; the rest are strings as written."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from stator_core.model.refusals import NumberRefused
from stator_core.model.values.number import canonical
from stator_node.item_files.csv_header import BLANK
from stator_node.item_files.csv_table import CsvTable
from stator_node.item_files.rows import Row, WrongRow, shown


class CsvRows:
    def __init__(
        self,
        keys: Sequence[str],
        types: Mapping[str, str],
        delimiter: str | None,
        header: Sequence[str] | None,
    ) -> None:
        self._types = types
        self._table = CsvTable(keys, types, delimiter, header)

    @property
    def line(self) -> int:
        return self._table.line

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        for row in self._table.feed(text, is_last):
            try:
                yield Row(row.line, None if row.fault else self._item(row.fields), row.fault)
            except WrongRow as wrong:
                yield Row(row.line, None, str(wrong))

    def _item(self, fields: list[str]) -> dict[str, Any]:
        item = {}
        for name, field in zip(self._table.names, fields, strict=True):
            if field:
                kind = self._types.get(name, "S")
                item[name] = {kind: _number(name, field) if kind == "N" else field}
        if "" in item:
            raise WrongRow(f"{shown(item['']['S'])} is in a column that has no name in the header")
        return item


def _number(name: str, field: str) -> str:
    try:
        return canonical(field.strip(BLANK))
    except NumberRefused:
        raise WrongRow(
            f"The key {name!r} is a number, and {shown(field)} is none. Write up to 38 digits "
            "with a decimal point, and no decimal comma, thousands separator or unit"
        ) from None
