"""Equal items give equal digests and counts, however they are stored and whatever is remembered."""

import random

import pytest
import uvloop

from stator_core.model.keys.key_format import hash_of
from stator_node.features.encryption import key_manager
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption, MovedKeys
from support.storage.scrubbed_items import BOUNDS, job_of, key_of, put, scrub, zeros
from support.storage.worker_jobs import applied_up_to, walker_in

SINGLES = [key_of(number) for number in range(1, 200)]
COLLECTION = [key_of(0, order) for order in range(700)]
COLLIDING = [key_of(number)[:12] + bytes([letter]) for number in (0, 1) for letter in b"abyz"]
EDGES = [BOUNDS[0] + b"a", BOUNDS[0][:4] + b"\xff" * 8 + b"a", BOUNDS[1] + b"a"]


def random_writes(chance, keys):
    writes = []
    for key in chance.sample(keys, chance.choice((0, 1, 5, 60))):
        family, _, value = put(key, chance.randrange(300), chance.choice(("items", "indexes")))
        writes.append((family, key, chance.choice((value, value, None))))
    return writes


@pytest.mark.parametrize(
    "seed", [*range(3), *(pytest.param(it, marks=pytest.mark.long) for it in range(3, 24))]
)
def test_every_way_to_scan_agrees_through_writes_splits_and_merges(seed):
    chance = random.Random(seed)
    keys = SINGLES + COLLIDING + EDGES + COLLECTION[: (20, 450, 700)[seed % 3]]
    plain, encrypted, below = MemoryItemStore(), Encryption()(MemoryItemStore()), MemoryItemStore()
    for store in (plain, encrypted, below):
        store.write([put(key) for key in keys], sync=True)
    stores = plain, encrypted, Encryption(1)(below)  # The last is only partly encrypted.
    memory, bounds = zeros(chance.choice((1, 7, 40, 1_000))), BOUNDS

    for _ in range(6):
        wanted, _ = scrub(plain, bounds=bounds)
        writes, old = random_writes(chance, keys), {"items": {}, "indexes": {}}
        for family, key, _ in writes:
            old[family][key] = plain.get_from(family, key)
        for store in stores:
            store.write(writes, sync=True)
            assert scrub(store, memory, bounds, old)[0][:2] == wanted[:2]

        wanted, count = scrub(plain, bounds=bounds)
        assert scrub(encrypted, bounds=bounds)[0] == wanted
        found, found_count = scrub(encrypted, memory, bounds)
        assert (found[:2], found_count[:2]) == (wanted[:2], count[:2])
        memory = found.memory or memory
        cut = chance.choice(keys)[: chance.choice((12, 12, None))]
        if chance.random() < 0.4 and cut < BOUNDS[1]:
            bounds = chance.choice((BOUNDS, (BOUNDS[0], cut), (cut, BOUNDS[1])))


def remembered_count(keys):
    store = Encryption()(MemoryItemStore())
    store.write([put(key) for key in keys], sync=True)
    return scrub(store, scrub(store, zeros(100))[0].memory)[1]


def test_a_count_from_memory_finds_the_hash_that_halves_the_items():
    keys = [key_of(number) for number in range(1_000)]

    median = remembered_count(keys).byte_median

    assert 440 < sum(hash_of(key) < median for key in keys) < 560


def test_a_count_from_memory_cuts_beside_a_huge_collection_and_within_it():
    count = remembered_count(SINGLES[:50] + COLLECTION)

    assert count.byte_median - hash_of(COLLECTION[0]) in (0, 1) and count.byte_cut is not None


@pytest.mark.long
def test_a_worker_process_returns_a_memory_and_the_digest_of_the_index(tmp_path, monkeypatch):
    monkeypatch.setattr(key_manager, "ROUND_SECONDS", 3_600)  # The table has no descriptor.

    async def story():
        with walker_in(tmp_path / "data", MovedKeys()) as walker:
            walker.store.write([applied_up_to(7), *map(put, SINGLES)], sync=False)
            memory = zeros(20)
            for key in SINGLES[:2]:
                wanted, _ = scrub(walker.store)
                walk = walker.still(job_of(memory), 1)
                walker.store.write([("items", key, None), put(key + b"new")], sync=False)
                (digest, _, memory), _ = (await walk).value
                assert digest == wanted.digest and any(memory)

    uvloop.run(story())
