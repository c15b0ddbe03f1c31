"""A write's answer names the keys that it changes in global indexes, and none of their values."""

from stator_core.model.feeds.index_keys import any_keys, attach, changed_keys, detach
from stator_core.model.feeds.indexes import index_changes
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.keys.keys import entry_key
from support.table_bodies import active, attributes, index, ranged_body

TABLE = active(
    ranged_body(
        AttributeDefinitions=attributes(pk="S", sk="S", a="S", b="S"),
        GlobalSecondaryIndexes=[index("global", "a")],
        LocalSecondaryIndexes=[index("local", "pk", "b")],
    )
)


def item(**strings):
    return {name: {"S": text} for name, text in {"pk": "p", "sk": "s", **strings}.items()}


def test_the_old_and_the_new_key_are_named_and_no_local_one():
    before, after = item(a="old", b="1"), item(a="new", b="2")
    old, new = (entry_key(TABLE, TABLE.index("global"), version) for version in (before, after))

    named = changed_keys(index_changes(TABLE, before, after))

    assert named == [old[:PREFIX_BYTES], new[:PREFIX_BYTES]]
    assert changed_keys(index_changes(TABLE, item(b="1"), item(b="2"))) == []
    assert any_keys(TABLE) == [new[:IDENTIFIER_BYTES]]


def test_names_come_off_an_answer_again_and_each_only_once():
    answer = b'{"Attributes":\n"@"}'
    assert detach(attach([b"\n,", b"@", b"\n,"], answer)) == ([b"\n,", b"@"], answer)
    assert attach([], answer) is answer and detach(answer) == ([], answer)
