"""The derived limits hold for the values that grow most as JSON."""

import orjson
import pytest

from stator_core.limits import ITEM_SIZE_BYTES_MAX
from stator_core.model import sizes
from stator_core.model.values.item import validate_item
from support.engine.large_items import tiny_sets

NUMBERS = [sign + it for sign in ("", "-") for it in ("1E-130", "1.1E-130", "9.9E125", "1E125")]
VALUES = [
    *({"N": each} for each in NUMBERS),
    *({"NS": [each]} for each in NUMBERS),
    *({"S": ""}, {"S": "\0" * 50}, {"B": ""}, {"SS": [""]}, {"BS": ["AA=="]}, {"BOOL": False}),
    *({"L": []}, {"M": {"\0": {"N": "1.1E-130"}}}, tiny_sets(200)),
]


@pytest.mark.parametrize("value", VALUES)
def test_an_item_full_of_any_value_is_within_the_limits(value):
    item = {"v": {"L": [value] * 100}}
    times, text = ITEM_SIZE_BYTES_MAX / validate_item(item), orjson.dumps(item)
    tokens = text.count(b'"') // 2 + sum(map(text.count, (b"{", b"[", b",")))

    assert times * len(text) <= sizes.JSON_BYTES_PER_BYTE_MAX * ITEM_SIZE_BYTES_MAX
    assert times * tokens <= sizes.ITEM_TOKENS_MAX


def test_the_worst_item_comes_close_to_the_limit():
    assert len(orjson.dumps(tiny_sets())) > 0.98 * sizes.STORED_ITEM_BYTES_MAX
