"""StatorEstimateCost: which tables, over which window, and at which prices."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.features.capacity.cost import prices
from stator_core.features.capacity.cost.load import MINUTE
from stator_core.features.capacity.cost.prices import BadPrices, Prices
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SHAPE = Structure(
    "StatorEstimateCostInput",
    {
        "TableName": STRING,
        "ExclusiveStartTableName": STRING,
        "WindowSeconds": INTEGER,
        "Prices": STRING,
    },
)
WINDOW_SECONDS: Final = 86_400
WINDOW_SECONDS_MAX: Final = 14 * 86_400


class EstimateCost(NamedTuple):
    table_name: str | None
    after: str
    window_seconds: int
    prices: Prices | None  # None: the server's


def parse(body: dict[str, Any]) -> EstimateCost:
    check(body, SHAPE)
    name = None if body.get("TableName") is None else read_table_name(body)
    violations = Violations()
    violations.range("windowSeconds", body.get("WindowSeconds"), MINUTE, WINDOW_SECONDS_MAX)
    violations.raise_any()
    text = body.get("Prices")
    try:
        given = None if text is None else prices.parse(prices.text_of(text.encode()))
    except BadPrices as error:
        raise ValidationException(f"Prices, {error}") from None
    after, window = body.get("ExclusiveStartTableName"), body.get("WindowSeconds")
    return EstimateCost(name, after or "", window or WINDOW_SECONDS, given)
