"""What StatorEstimateCost takes."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.cost.request import EstimateCost, parse


def test_nothing_asks_for_a_day_of_all_tables_at_the_servers_prices():
    assert parse({"TableName": None}) == EstimateCost(None, "", 86_400, None)


@pytest.mark.parametrize(
    "body,text",
    [
        ({"WindowSeconds": 59}, "greater than or equal to 60"),
        ({"WindowSeconds": 15 * 86_400}, "less than or equal to 1209600"),
        ({"Prices": "\nregion"}, "Prices, line 2: "),
    ],
)
def test_a_wrong_window_or_price_is_refused(body, text):
    with pytest.raises(ValidationException, match=text):
        parse(body)
