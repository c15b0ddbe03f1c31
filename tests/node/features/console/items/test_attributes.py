"""The attributes that are offered for a page of items."""

from multidict import MultiDict

from stator_node.features.console.items.attributes import PATHS_MAX, attributes_of
from stator_node.features.console.items.searches import Search
from support.console.console_items import SCHEMA

ONE = {"N": "1"}


def test_an_attribute_has_its_commonest_type_and_a_key_is_always_known():
    items = [{"a": {"S": "x"}}, {"a": ONE, "m": {"M": {"l": {"L": [ONE]}}}}, {"a": ONE}]

    assert attributes_of(items, SCHEMA) == [
        *(("a", "N", "a"), ("m", "M", "m"), ("m.l", "L", ""), ("m.l[0]", "N", "")),
        ("pk", "S", "pk"),
    ]


def test_a_filter_and_the_attributes_to_show_read_each_offered_path_as_its_name():
    names = "a.b", "a[0]", '"a"', " a", "a\n", "a,b", "a b", "a\\b"
    offered = attributes_of([dict.fromkeys(names, ONE)], SCHEMA)

    assert {each.name for each in offered} == {*names, "pk"}
    for path, _, name in offered:
        search = Search.of(MultiDict(name=path, op="exists", type="S", columns=path), SCHEMA)
        assert {*search.request(SCHEMA)["ExpressionAttributeNames"].values()} == {name, "pk"}


def test_wide_items_make_a_short_list_that_has_what_they_share():
    wide = [{"z": ONE, "x" * 999: ONE} | {f"{n}-{at}": ONE for at in range(999)} for n in "abc"]

    paths = [each.path for each in attributes_of(wide, SCHEMA)]

    assert len(paths) == PATHS_MAX + 1 and "z" in paths and max(map(len, paths)) < 9
