"""The operations of global tables, as a server without Regions answers them."""

from __future__ import annotations

from typing import Any

import orjson

from stator_core.errors import ValidationException
from stator_core.requests.tables import legacy_global_tables
from stator_node.doors import Caller

OWN = ("StatorDescribeReplication", "StatorListConflicts", "StatorUpdateReplication")
OPERATIONS = (*legacy_global_tables.MEMBERS, *OWN)


def answer(operation: str, body: dict[str, Any], _: Caller) -> bytes:
    if operation in OWN:
        raise refusal(operation)
    return orjson.dumps(legacy_global_tables.answer_without_regions(operation, body))


def refusal(what: str) -> ValidationException:
    return ValidationException(
        f"{what} needs Regions, and this server has none. Start stator local with --regions, or a "
        "cluster with --own-region."
    )
