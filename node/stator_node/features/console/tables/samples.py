"""A table to try things on: the plants of a small garden, by bed."""

from __future__ import annotations

from typing import Any, Final

from stator_core.json_types import Json

NAME: Final = "Garden"
DEFINITION: Final[Json] = {
    "TableName": NAME,
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [
        *({"AttributeName": each, "AttributeType": "S"} for each in ("bed", "plant", "family")),
        {"AttributeName": "heightCm", "AttributeType": "N"},
    ],
    "KeySchema": [
        {"AttributeName": "bed", "KeyType": "HASH"},
        {"AttributeName": "plant", "KeyType": "RANGE"},
    ],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "ByFamily",
            "KeySchema": [
                {"AttributeName": "family", "KeyType": "HASH"},
                {"AttributeName": "heightCm", "KeyType": "RANGE"},
            ],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
}
# Bed, plant, family, height, colours, months of sowing, light, days between waterings, harvests.
_PLANTS: Final = (
    ("Herbs", "Basil", "Mint", 45, {"white"}, {4, 5}, "sun", 2, (0.2, 0.35)),
    ("Herbs", "Chives", "Amaryllis", 30, {"purple"}, {3, 4}, "sun", 3, (0.15,)),
    ("Herbs", "Dill", "Carrot", 90, {"yellow"}, {4, 5, 6}, "sun", 3, (0.1, 0.1)),
    ("Herbs", "Parsley", "Carrot", 30, {"green"}, {3, 4, 7}, "half shade", 2, (0.3,)),
    ("Herbs", "Sage", "Mint", 60, {"blue", "purple"}, {4}, "sun", 7, (0.1,)),
    ("Herbs", "Thyme", "Mint", 20, {"pink", "white"}, {3, 4}, "sun", 10, (0.05, 0.08)),
    ("Kitchen", "Carrot", "Carrot", 35, {"white"}, {3, 4, 5, 6}, "sun", 4, (2.4, 3.1)),
    ("Kitchen", "Leek", "Amaryllis", 70, {"white"}, {2, 3}, "sun", 4, (4.2,)),
    ("Kitchen", "Lettuce", "Daisy", 25, {"yellow"}, {3, 5, 8}, "half shade", 1, (1.2, 0.9)),
    ("Kitchen", "Pea", "Legume", 120, {"white"}, {3, 4}, "sun", 3, (1.5, 0.75)),
    ("Kitchen", "Potato", "Nightshade", 60, {"purple", "white"}, {4}, "sun", 5, (18.5,)),
    ("Kitchen", "Runner bean", "Legume", 250, {"red"}, {5, 6}, "sun", 2, (2.2, 3.6)),
    ("Greenhouse", "Aubergine", "Nightshade", 80, {"purple"}, {2}, "sun", 2, (1.8,)),
    ("Greenhouse", "Chilli", "Nightshade", 55, {"white"}, {1, 2}, "sun", 3, (0.25, 0.4)),
    ("Greenhouse", "Cucumber", "Gourd", 200, {"yellow"}, {3, 4}, "sun", 1, (3.5, 5.25)),
    ("Greenhouse", "Tomato", "Nightshade", 180, {"yellow"}, {2, 3}, "sun", 1, (4.5, 7.8)),
    ("Border", "Cornflower", "Daisy", 75, {"blue"}, {3, 4, 9}, "sun", 7, ()),
    ("Border", "Foxglove", "Plantain", 150, {"pink", "white"}, {5, 6}, "half shade", 5, ()),
    ("Border", "Lupin", "Legume", 110, {"blue", "pink", "yellow"}, {3, 9}, "sun", 5, ()),
    ("Border", "Sweet pea", "Legume", 190, {"pink", "purple", "red"}, {3, 10}, "sun", 2, ()),
)


def items() -> list[Json]:
    """Return the sample items, which are few enough for one BatchWriteItem."""
    made = []
    for bed, plant, family, height, colours, months, light, days, kilos in _PLANTS:
        item = {"bed": bed, "plant": plant, "family": family, "heightCm": height}
        item |= {"edible": bool(kilos), "flowers": colours, "sowingMonths": months}
        item["care"] = {"light": light, "water": {"everyDays": days}}
        if kilos:
            item["harvests"] = [{"week": 28 + 4 * at, "kg": it} for at, it in enumerate(kilos)]
        made.append(_typed(item)["M"])
    return made


def _typed(value: Any) -> Json:
    match value:
        case bool():
            return {"BOOL": value}
        case str():
            return {"S": value}
        case set():
            return {"SS" if isinstance(min(value), str) else "NS": [*map(str, sorted(value))]}
        case list():
            return {"L": [*map(_typed, value)]}
        case dict():
            return {"M": {name: _typed(each) for name, each in value.items()}}
    return {"N": str(value)}
