"""SearchConditionExpression: what it takes, what it refuses, and how it goes between nodes."""

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_core.features.vectors import condition
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.tables.table import KeyAttribute, VectorDefinition

SCHEMA = KeyAttribute("shop", "S"), KeyAttribute("price", "N"), KeyAttribute("kind", "S")
INDEX = VectorDefinition("v", 1, "COSINE", SCHEMA, "shop")
SHOP = {"S": "north"}
VALUES = {":shop": SHOP, ":hat": {"S": "hat"}, ":9": {"N": "9"}, ":20": {"N": "20"}}
ENTRIES = {
    "a": {"price": {"N": "-30"}, "kind": {"S": "hat"}},
    "b": {"price": {"N": "9"}, "kind": {"S": "boot"}},
    "c": {"price": {"N": "20.000000000000001"}},
    "d": {"price": {"N": "100"}, "kind": {"S": "hat"}},
    "e": {},
}
OUTSIDE = "Invalid SearchConditionExpression: Invalid comparator used in SearchConditionExpression"


def parsed(text):
    return condition.parse(text, Substitutions({"#p": "price"}, VALUES))


def sent(wanted):
    return condition.from_json(orjson.loads(orjson.dumps(condition.to_json(wanted))))


@pytest.mark.parametrize(
    "text, found",
    [
        ("#p = :20", "c"),
        ("price <> :20", "abde"),
        ("price < :20", "ab"),
        ("price <= :20", "abc"),
        ("price > :20", "d"),
        ("price >= :9", "bcd"),
        ("NOT price >= :9", "ae"),
        ("price BETWEEN :9 AND :20", "bc"),
        ("price IN (:9, :20)", "bc"),
        ("kind IN (:hat, :shop)", "ad"),
        ("attribute_exists(kind)", "abd"),
        ("attribute_not_exists(kind)", "ce"),
        ("price > :9 AND price <= :20", "c"),
        ("price = :9 AND price = :20", ""),
        ("price = :9 OR kind = :hat AND price > :9", "bd"),
        ("NOT (price = :9 OR kind = :hat) AND attribute_exists(price)", "c"),
        pytest.param("NOT (" * 271 + "price = :9" + ")" * 271, "acde", id="many NOTs"),
        pytest.param(" OR ".join(["price = :9"] * 49), "b", id="50 conditions"),
    ],
)
def test_what_a_condition_matches_at_the_node_that_gets_it(text, found):
    wanted = parsed(f"({text}) AND shop = :shop")
    assert condition.checked_hash_value(wanted, INDEX) == SHOP
    meets = lambda entry: condition.matches(sent(wanted), entry | {"shop": SHOP})
    assert "".join(name for name, entry in ENTRIES.items() if meets(entry)) == found


@pytest.mark.parametrize(
    "text",
    [
        *("price.a = :9", "price[0] = :9", "attribute_exists(kind.a)", "size(kind) = :9"),
        *("begins_with(kind, :hat)", "contains(kind, :hat)", "price = kind", ":9 < price"),
        *(
            ":9 = :20",
            "price IN (:9, kind)",
            "kind < :hat",
            "kind BETWEEN :hat AND :shop",
        ),
        *("shop = :shop", "attribute_exists(shop)", "price = :9 OR price = :20"),
        pytest.param(" AND ".join(["price = :9"] * 50), id="51 conditions"),
    ],
)
def test_what_is_outside_the_grammar_is_refused(text):
    with pytest.raises(ValidationException, match=OUTSIDE):
        condition.checked_hash_value(parsed(f"shop = :shop AND {text}"), INDEX)


@pytest.mark.parametrize(
    "text, said",
    [
        *((it, OUTSIDE) for it in ("shop <> :shop", "shop IN (:shop)", "NOT shop <> :shop")),
        ("price = :9 OR price = :20", "must have all HASH attributes in configured SearchSchema"),
        ("shop = :shop AND NOT attribute_exists(v)", "not in SearchSchema. Invalid attribute: v"),
        ("shop = :shop AND NOT price IN (:9, :hat)", r"'price' .* \(S\) does not match .* \(N\)"),
    ],
)
def test_a_condition_must_fit_its_index(text, said):
    with pytest.raises(ValidationException, match=said):
        condition.checked_hash_value(parsed(text), INDEX)


def test_a_condition_is_sent_as_nested_lists():
    assert sent(condition.ANY_ENTRY) == condition.ANY_ENTRY
    assert condition.to_json(parsed("NOT price < :9")) == ["NOT", ["<", "price", {"N": "9"}]]
