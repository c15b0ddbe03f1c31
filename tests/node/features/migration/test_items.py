"""Batches that an endpoint does only in part, or refuses, lose no item."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from stator_core.features.migration.changes import key_of
from stator_node.features.migration.endpoint import Refused
from stator_node.features.migration.items import Reader, Writer
from support.table_bodies import create_body


class OneAtATime:
    """An endpoint that does the first request of each batch, and hands the rest back."""

    stop = SimpleNamespace(sleep=lambda _: None)

    def __init__(self, names, writes_max=25):
        self.names, self._writes_max = set(names), writes_max

    def note_trouble(self, _text):
        pass

    def call(self, operation, body, check=None):
        asked = body["RequestItems"]["Music"]
        if operation == "BatchGetItem":
            assert asked["ConsistentRead"]
            key, *rest = asked["Keys"]
            found = [key] if key["pk"]["S"] in self.names else []
            return {"Responses": {"Music": found}, "UnprocessedKeys": {"Music": {"Keys": rest}}}
        check()
        if len(asked) > self._writes_max:
            raise Refused("too large", "413")
        if put := asked[0].get("PutRequest"):
            self.names.add(put["Item"]["pk"]["S"])
        else:
            self.names.discard(asked[0]["DeleteRequest"]["Key"]["pk"]["S"])
        return {"UnprocessedItems": {"Music": asked[1:]}}


@pytest.mark.parametrize("writes_max", [25, 1])
def test_a_copy_puts_all_that_the_source_has_and_deletes_only_the_rest(writes_max):
    names = [str(number) for number in range(130)]
    source, target = OneAtATime(names[::2]), OneAtATime(names[::3], writes_max)
    keys = [key_of({"pk": {"S": each}}, ["pk"]) for each in names]

    with ThreadPoolExecutor(1) as pool:
        Writer(target, create_body(), pool, lambda: None).copy(Reader(source, create_body()), keys)

    assert target.names == source.names
