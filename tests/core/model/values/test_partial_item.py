"""A partly parsed item has what was asked for, and is serialized as it was stored."""

from __future__ import annotations

import random

import orjson
import pytest

from stator_core.model.values.partial_item import PARTIAL_FROM_BYTES, SKIPPED_MAX, parse_for

PIECES = ["{", "}", '"', "\\", "[", "]", "M", "L", '{"M":{', '":{"L":[', "é", "\n", "x" * 99]


def text(chance):
    return "".join(chance.choices(PIECES, k=chance.choice((1, 1, 2, 9))))


def value(chance, depth):
    kind, count = chance.choice("SLM" if depth else "S"), chance.randrange(6)
    if kind == "S":
        return chance.choice(({"S": text(chance)}, {"SS": [text(chance)]}, {"NULL": True}))
    values = [value(chance, depth - 1) for _ in range(count)]
    return {kind: values if kind == "L" else {text(chance): each for each in values}}


def skipped(item):
    return {name for name, each in item.items() if orjson.Fragment in map(type, each.values())}


def test_exactly_the_unnamed_lists_and_maps_are_skipped_whatever_their_strings_hold():
    for seed in range(200):
        chance = random.Random(seed)
        item = {text(chance): value(chance, 3) for _ in range(5)}
        item["asked"] = value(chance, 1)
        item["large"] = {"L": [value(chance, 1)] * 40 + [{"S": "}" * PARTIAL_FROM_BYTES}]}
        item = dict(chance.sample([*item.items()], len(item)))

        found = parse_for(orjson.dumps(item), {"asked"})

        assert orjson.dumps(found) == orjson.dumps(item), seed
        nested = {name for name, each in item.items() if each.keys() & {"L", "M"}}
        assert skipped(found) == nested - {"asked"}, seed


@pytest.mark.parametrize("names, count", [((), SKIPPED_MAX), (("large",), 0)])
def test_the_search_ends_at_a_large_named_value_and_after_many_values(names, count):
    item = {"large": {"L": [{"N": "1"}] * 9_000}} | {str(it): {"M": {}} for it in range(99)}

    found = parse_for(orjson.dumps(item), names)

    assert (orjson.dumps(found), len(skipped(found))) == (orjson.dumps(item), count)
