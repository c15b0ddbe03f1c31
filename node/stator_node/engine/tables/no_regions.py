"""The operations of global tables, as a server without Regions answers them."""

from __future__ import annotations

from typing import Any

import orjson

from stator_core.errors import ValidationException
from stator_core.features.global_tables import legacy_requests
from stator_node.interfaces import Caller

OWN = ("StatorDescribeReplication", "StatorListConflicts", "StatorUpdateReplication")
OPERATIONS = (*legacy_requests.MEMBERS, *OWN)


def answer(operation: str, body: dict[str, Any], _: Caller) -> bytes:
    if operation in OWN:
        raise refusal(operation)
    return orjson.dumps(legacy_requests.answer_without_regions(operation, body))


def refusal(what: str) -> ValidationException:
    """`stator apply` recognizes a server without Regions by this type of error."""
    return ValidationException(
        f"{what} needs Regions, and this server has none. Start stator local with --regions, or a "
        "cluster with --own-region."
    )
