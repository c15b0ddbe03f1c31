"""Reading a source past damaged items and blocks."""

from stator_core.engine.ingestion import item_batches
from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.features.quorum_recovery.source import pages
from stator_node.interfaces import StorageDamaged
from stator_node.memory import MemoryItemStore
from support.virtual_hosts import in_virtual_time

KEYS = [place_key(1, number << 50) + b"key" for number in range(1, 600)]
START, END = place_key(1, 0), place_key(1, HASH_SPACE)


def stored(key, payload=b"{}"):
    return item_format.encode(key, payload, 2, 0)


class Store(MemoryItemStore):
    """A scan fails when it meets one of the keys of `block`."""

    def __init__(self, block=(), keys=KEYS):
        super().__init__()
        self.block = block
        self.write([("items", key, stored(key)) for key in keys], sync=False)

    def cursor(self, family, start, end):
        cursor, block = super().cursor(family, start, end), self.block

        class Failing:
            def take(self, count):
                found = cursor.take(count)
                if any(key in block for key, _ in found):
                    raise StorageDamaged("a block's checksum")
                return found

        return Failing()


def items_of(page):
    return {key: json for batch in page.batches for key, json, _ in item_batches.decode(1, batch)}


@in_virtual_time
async def test_newer_values_replace_add_and_delete():
    added = KEYS[-1] + b"+"
    newer = {KEYS[0]: None, KEYS[300]: stored(KEYS[300], b"[]"), added: stored(added)}

    page = await pages.read(Store(), START, END, newer)

    assert items_of(page) == dict.fromkeys([*KEYS[1:], added], b"{}") | {KEYS[300]: b"[]"}
    assert page.end == END and page.unread == []


@in_virtual_time
async def test_a_damaged_item_is_named_and_the_others_are_read():
    store = Store()
    store.write([("items", KEYS[5], stored(KEYS[5]) + b" ")], sync=False)

    page = await pages.read(store, START, END, {})

    assert list(items_of(page)) == KEYS[:5] + KEYS[6:]
    assert page.unread == [(KEYS[5], KEYS[5] + b"\0")]


@in_virtual_time
async def test_a_damaged_block_costs_only_its_own_items():
    page = await pages.read(Store(block=KEYS[100:140]), START, END, {})

    assert list(items_of(page)) == KEYS[:100] + KEYS[140:]
    ((start, end),) = page.unread
    assert KEYS[99] < start <= KEYS[100] and KEYS[139] < end <= KEYS[140]


@in_virtual_time
async def test_the_rest_of_a_damaged_item_collection_is_read():
    keys = [KEYS[0] + b"%05d" % number for number in range(2000)] + KEYS[1:]

    page = await pages.read(Store(block=keys[10:20], keys=keys), START, END, {})

    assert list(items_of(page)) == keys[:10] + keys[20:]


@in_virtual_time
async def test_a_page_ends_at_its_size(monkeypatch):
    monkeypatch.setattr(pages, "PAGE_BYTES", 100)

    page = await pages.read(Store(), START, END, {})

    assert list(items_of(page)) == [key for key in KEYS if key < page.end] != KEYS
