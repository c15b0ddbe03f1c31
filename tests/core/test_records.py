"""Typed records as JSON, and the members that their readers do not know."""

from __future__ import annotations

from dataclasses import dataclass, field, make_dataclass, replace
from enum import Enum

import orjson
import pytest

from stator_core.json_types import Json
from stator_core.records import Record, from_json, to_json


class Colour(Enum):
    RED = "red"


@dataclass(frozen=True, slots=True)
class Leaf(Record):
    size: int


@dataclass(frozen=True)
class Tree(Record):
    name: str
    top: Leaf | None = None
    leaves: tuple[Leaf, ...] = ()
    by_name: dict[str, Leaf | None] = field(default_factory=dict)
    pairs: tuple[tuple[str, Colour], ...] = ()
    marks: frozenset[str] = frozenset()
    free: Json = field(default_factory=dict)
    derived: int = field(init=False, default=7)


def test_each_field_is_a_member_and_is_read_as_its_type():
    pairs, by_name = (("p", Colour.RED),), {"a": Leaf(3), "b": None}
    tree = Tree("oak", Leaf(1), (Leaf(2),), by_name, pairs, frozenset("yx"), {"k": [1]})
    assert to_json(tree) == {
        "name": "oak",
        "top": {"size": 1},
        "leaves": [{"size": 2}],
        "by_name": {"a": {"size": 3}, "b": None},
        "pairs": [["p", "red"]],
        "marks": ["x", "y"],
        "free": {"k": [1]},
    }
    assert from_json(Tree, orjson.loads(orjson.dumps(to_json(tree)))) == tree


def test_an_absent_member_gets_its_default():
    assert from_json(Tree, {"name": "oak"}) == Tree("oak")


def test_unknown_members_outlive_a_change_at_every_depth():
    stored = to_json(Tree("oak", Leaf(1), (Leaf(2),), {"a": Leaf(3)}))
    for members in (stored, stored["top"], stored["leaves"][0], stored["by_name"]["a"]):
        members["later"] = [len(members)]
    tree = from_json(Tree, stored)
    assert tree.top == Leaf(1)
    changed = replace(tree, name="elm", top=replace(tree.top, size=9))
    assert to_json(changed) == stored | {"name": "elm", "top": {"size": 9, "later": [1]}}


@pytest.mark.parametrize(
    "stored", [{}, {"name": "oak", "top": 1}, {"name": "oak", "pairs": [["p"]]}, None]
)
def test_what_is_no_such_record_is_refused(stored):
    with pytest.raises(ValueError, match=r"no record of the kind|is shorter"):
        from_json(Tree, stored)


@pytest.mark.parametrize(
    "hint", [bytes, make_dataclass("Bare", []), Leaf | int, frozenset[Leaf], dict[int, str]]
)
def test_a_field_that_would_not_come_back_is_refused(hint):
    kind = make_dataclass("Odd", [("value", hint)], bases=(Record,), frozen=True)
    with pytest.raises(TypeError, match="a record"):
        to_json(kind(None))
