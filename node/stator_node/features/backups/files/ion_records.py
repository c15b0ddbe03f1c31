"""The records of a bulk put in Ion text. Unlike an import it takes only the types of an export."""

from __future__ import annotations

import re
from typing import Any, Final

from stator_core.features.backups.bulk_put.records import CONDITION, ITEM_TWICE, NAMES
from stator_core.model.values.item import AttributeValue
from stator_node.item_files.ion_rows import IonRows
from stator_node.item_files.ion_values import SETS, Parser
from stator_node.item_files.rows import CUT_OFF, Unreadable, shown

# A decimal, a bool, null or a blob. An int has neither point nor `d`, and a float has `e`.
_TAKEN = re.compile(r"-?[\d_]+(?:\.[\d_]*|(?:\.[\d_]*)?[dD][+-]?\d+)|true|false|null(?:\.null)?")
_BLOB = re.compile(r"\{\{[^\"']*\}\}")
_LEVELS_MAX: Final = 100  # So deep an item is still shown with its error.


class IonRecords(IonRows):
    """A `rows.Format` whose rows hold whole records, as DynamoDB JSON has them."""

    def _between(self, token: str, ahead: str) -> None:
        if token in ("[", ","):
            raise Unreadable(f"Unexpected token {shown(ahead)} where a record should begin")
        super()._between(token, ahead)

    def _unclosed(self, opened: str) -> Unreadable:
        return Unreadable(CUT_OFF)

    def _read(self, text: str) -> dict[str, Any]:
        members = _StrictParser(text).row()
        if sum(name == "Item" for name, _ in members) > 1:
            raise Unreadable(ITEM_TWICE)
        record = {name: value.get("S" if name == CONDITION else "M") for name, value in members}
        if names := record.get(NAMES):
            record[NAMES] = {name: value.get("S", value) for name, value in names.items()}
        return record


class _StrictParser(Parser):
    levels_max = _LEVELS_MAX
    wrong_type = Unreadable

    def _set_kind(self, annotation: str, kind: str | None) -> str | None:
        if kind is not None or annotation not in SETS:
            raise Unreadable(f"Unsupported Ion annotation {shown(annotation)}")
        return SETS[annotation]

    def _scalar(self, token: str) -> AttributeValue:
        if not (_TAKEN.fullmatch(token) or _BLOB.fullmatch(token)):
            raise Unreadable(
                f"Unexpected token {shown(token)}: a value is a string, a decimal such as 1. or "
                "1d0, a bool, a blob, null, a list or a struct"
            )
        return super()._scalar(token)
