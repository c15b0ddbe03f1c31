"""Every way in which one item can stand in a source that is being written, and in its copy."""

import io
import itertools

import orjson

from stator_core.model.keys import keys
from stator_core.requests.tables import create_table
from stator_node.features.backups.archive.reading.changed_items import Changed
from stator_node.features.backups.jobs.restore.comparison import Comparison
from support.one_node import ACCOUNT, item, table_body
from support.virtual_time import run

TABLE = create_table.parse(table_body()).table(itertools.count(7), "id", 0.0, "eu-west-2", ACCOUNT)


def key_of(name):
    return keys.item_key(TABLE, item(name))


async def scanned(values):
    for name in sorted(values, key=key_of):
        if values[name]:
            yield item(name, n=values[name])


async def compared(source, restored, before):
    """Each is a value by name; 0: no item. `before` is of those that were written since."""
    comparison = Comparison(TABLE, io.BytesIO())
    await comparison.scan(scanned(source), scanned(restored))
    olds = {name: orjson.dumps(item(name, n=n)) if n else b"" for name, n in before.items()}
    changes = sorted(Changed(key_of(name), old, b"", 1) for name, old in olds.items())
    return await comparison.judge(iter(changes))


def test_a_copy_differs_where_it_has_what_the_source_had_neither_then_nor_since():
    others = dict.fromkeys("abc", 9)
    for name, then, now, copy in itertools.product("abc", range(3), range(3), range(4)):
        before = {each: then if each == name else 9 for each in "abc"}
        if now == then:
            del before[name]
        counts = run(compared(others | {name: now}, others | {name: copy}, before))

        is_wrong = copy not in (then, now)
        assert counts.differing == (counts.source != counts.restored) == is_wrong
        assert counts.items == 2 + bool(copy)
        assert counts.written_since == (now not in (then, copy))
