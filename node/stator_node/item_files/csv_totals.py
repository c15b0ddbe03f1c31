"""Recognises the rows of totals that people put below a table in a spreadsheet."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from decimal import Decimal
from typing import Final

from stator_node.item_files.csv_table import DataRow
from stator_node.item_files.number_marks import MARKS, is_number, number_of
from stator_node.item_files.values import WrongValue

_LABEL: Final = re.compile(
    r"(?:grand |sub-?|sous-|zwischen|gesamt|end)?"
    r"(?:totals?|sum|summe|ergebnis|gesamt|insgesamt|totaal|totale|somme|summa|suma|soma|razem"
    r"|celkem|toplam|average|итого|всего|合计|总计|合計|総計|합계|σ|∑)"
    r"(?: général| general| geral)?[:.]?"
)
_DIGIT: Final = re.compile(r"\d")


class Totals:
    """Sees every row of a file, and then tells which may be totals.

    Such a row has a label like `Total` and numbers, or it is the last and has the sums of its
    columns. In a file that the console may have written, only the sums count, since any text can
    be a key there.
    """

    def __init__(self, key_columns: Collection[int], needs_sums: bool) -> None:
        self._key_columns, self._needs_sums = key_columns, needs_sums
        self._labelled: dict[int, str] = {}
        self._count = 0
        self._previous = self._last = DataRow(0, [])

    def see(self, row: DataRow) -> None:
        self._count += 1
        self._previous, self._last = self._last, row
        if not self._needs_sums and (label := self._label_of(row)):
            self._labelled[row.line] = label

    def found(self, rows: Callable[[], Iterable[DataRow]]) -> dict[int, str]:
        """Return the first text of each row of totals, by line. `rows()` reads the file again."""
        last = self._last
        if self._count > 2 and last.line not in self._labelled and self._has_sums(rows):
            return self._labelled | {last.line: next(filter(None, last.fields))}
        return self._labelled

    def _label_of(self, row: DataRow) -> str:
        first = next(at for at, field in enumerate(row.fields) if field)
        for at in (first, *self._key_columns):
            if _LABEL.fullmatch(row.fields[at].strip().casefold()):
                others = (field for other, field in enumerate(row.fields) if other != at)
                return row.fields[at] if any(map(_DIGIT.search, others)) else ""
        return ""

    def _has_sums(self, rows: Callable[[], Iterable[DataRow]]) -> bool:
        last, previous = self._last.fields, self._previous.fields
        others = [at for at in range(len(last)) if at not in self._key_columns]
        columns = [at for at in others if is_number(last[at])]
        is_labelled = bool(self._label_of(self._last)) or not all(
            last[at] for at in self._key_columns
        )
        # Small numbers such as 1, 2 and 3 are sums by chance, so they need a second sign.
        stands_out = (
            any(previous[at] and not last[at] for at in others)
            or len(columns) > 1
            or any(len(last[at]) > 2 for at in columns)
        )
        if not (is_labelled or (stands_out and not self._needs_sums)):
            return False
        return bool(columns) and any(self._adds_up(rows, columns, mark) for mark in MARKS)

    def _adds_up(
        self, rows: Callable[[], Iterable[DataRow]], columns: list[int], mark: str
    ) -> bool:
        def numbers(row: DataRow) -> list[Decimal]:
            return [Decimal(number_of(row.fields[at] or "0", mark)) for at in columns]

        try:
            wanted = numbers(self._last)
            before = numbers(self._previous)
            # Most files end here, without being read again: a sum is not below its last part.
            if not any(wanted) or all(0 <= a <= b for a, b in zip(wanted, before, strict=True)):
                return False
            for row in rows():
                if row.line != self._last.line and row.line not in self._labelled:
                    wanted = [a - b for a, b in zip(wanted, numbers(row), strict=True)]
        except WrongValue:
            return False
        return not any(wanted)
