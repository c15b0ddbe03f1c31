"""A client that knows a table's old keys is refused, not misread."""

from __future__ import annotations

from stator_core.features.cache.dax.stream import Method
from support.table_bodies import attributes, create_body

GET = Method.GetItem, b"Simple", b"\x01", None


def make_anew(gateway, kind):
    gateway.ask("DeleteTable", TableName="Simple")
    body = create_body(TableName="Simple", AttributeDefinitions=attributes(pk=kind))
    gateway.ask("CreateTable", **body)


def test_the_partition_key_comes_first(gateway):
    schema = gateway.connect().call(Method.DEFINE_KEY_SCHEMA, b"Music")
    assert list(schema.items()) == [("pk", "S"), ("sk", "N")]


def test_a_table_with_other_keys_is_refused_until_the_client_asks_again(gateway):
    gateway.connect().call(Method.DEFINE_KEY_SCHEMA, b"Simple")
    make_anew(gateway, "S")
    assert gateway.connect().refusal(*GET) is None

    make_anew(gateway, "N")

    assert "recreated with other keys" in gateway.connect().refusal(*GET).message
    assert gateway.connect(agent="another").refusal(*GET) is None
    assert gateway.connect().call(Method.DEFINE_KEY_SCHEMA, b"Simple") == {"pk": "N"}
    assert gateway.connect().refusal(*GET) is None
