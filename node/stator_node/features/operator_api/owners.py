"""Answers StatorDescribeOwners: which of a table's settings belong to Kubernetes objects."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import orjson

from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_node.interfaces import Caller

if TYPE_CHECKING:
    from stator_core.features.operator_api.specs.desired_table import DesiredTable

SHAPE = Structure("StatorDescribeOwnersInput", {"TableName": STRING})


class Owners:
    """Says which settings belong to objects. Without an operator, none do."""

    def __init__(self) -> None:
        self.desired: Callable[[str], DesiredTable | None] = lambda _: None
        self.has_global_table: Callable[[str], bool] = lambda _: False

    def describe(self, body: dict[str, Any], _: Caller) -> bytes:
        check(body, SHAPE)
        name = read_table_name(body)
        answer: dict[str, Any] = {"GlobalTable": self.has_global_table(name)}
        if (desired := self.desired(name)) is not None:
            scaled = [{"IndexName": it.index, "Direction": it.direction} for it in desired.scaling]
            sets_recovery = desired.recovery_days is not None
            answer["Table"] = {"SetsRecovery": sets_recovery, "AutoScaling": scaled}
        return orjson.dumps(answer)
