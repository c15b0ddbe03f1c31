"""A scrub decrypts only the buckets that have changed, and finds damage in the others too."""

from types import SimpleNamespace

import pytest

from stator_core.model.formats.item_format import total_stored_bytes
from stator_node.engine.replicas.scrub_sums.buckets import HELD_BYTES_MAX, RECORD, Buckets, sum_of
from stator_node.features.encryption.key_sources.key_source import KeyRefused
from stator_node.interfaces import StorageDamaged, StorageLocked
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption
from support.storage.scrubbed_items import BOUNDS, key_of, put, scrub, zeros


@pytest.fixture
def known():
    store = Encryption()(below := MemoryItemStore())
    store.write([put(key_of(number)) for number in range(320)], sync=True)
    (digest, _, memory), _ = scrub(store, zeros(40))
    stored = list(below.cursor("items", b"", b"\xff" * 9))
    return SimpleNamespace(store=store, below=below, stored=stored, digest=digest, memory=memory)


def test_the_sum_is_pinned_and_binds_a_value_to_its_key_and_family():
    entries = [(b"a", b"1"), (b"b", b"2")]
    others = [(b"a", b"2"), (b"b", b"1")], [(b"a1", b""), (b"b", b"2")]

    assert sum_of("items", entries) == 0xB58E90DC308493F3
    assert sum_of("items", entries) not in [sum_of("items", each) for each in others]
    assert sum_of("items", entries) != sum_of("indexes", entries)


def test_only_the_first_item_and_a_changed_bucket_are_decrypted(known):
    counts, opened = [], known.store.entries.opened
    known.store.entries.opened = lambda *it: counts.append(len(it[1])) or opened(*it)
    known.store.write([put(key_of(5), 11)], sync=True)

    digested, _ = scrub(known.store, known.memory)
    assert digested.digest != known.digest and 1 < sum(counts) <= 16

    counts.clear()
    assert scrub(known.store, digested.memory)[0] == digested and sum(counts) == 1


@pytest.mark.parametrize("harm", ["value", "token", "sort key", "swap"])
def test_changed_ciphertext_in_a_remembered_bucket_is_found(known, harm):
    def flipped(data, at):
        return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]

    (key, value), (next_key, next_value) = known.stored[150:152]
    writes = {
        "value": [(key, flipped(value, 40))],
        "token": [(key, None), (flipped(key, 30), value)],
        "sort key": [(key, None), (flipped(key, len(key) - 1), value)],
        "swap": [(key, next_value), (next_key, value)],
    }
    known.below.write([("items", *each) for each in writes[harm]], sync=True)

    with pytest.raises(StorageDamaged):
        scrub(known.store, known.memory)


def test_a_wrong_checksum_is_reported_by_every_scrub(known):
    known.store.write([("items", key_of(5), put(key_of(6))[2])], sync=True)

    first, _ = scrub(known.store, known.memory)

    assert first.is_damaged and scrub(known.store, first.memory)[0].is_damaged


@pytest.mark.parametrize("at", range(0, RECORD.size, 8))
def test_a_flipped_bit_of_the_memory_changes_nothing(known, at):
    memory = bytearray(known.memory)
    memory[at] ^= 1

    assert scrub(known.store, bytes(memory)) == scrub(known.store, known.memory)


def test_a_scrub_fails_while_the_key_is_away_though_all_is_remembered(known):
    key_sets = known.store.key_sets
    del key_sets.open[7]
    key_sets.refused[7] = KeyRefused("it is disabled")
    for forget in key_sets.on_removal:
        forget()

    with pytest.raises(StorageLocked):
        scrub(known.store, known.memory)


def test_a_bucket_of_large_items_is_not_held_whole():
    store = Encryption()(MemoryItemStore())
    store.write([put(key_of(0, order), 400_000) for order in range(16)], sync=True)

    slices = [it for it, _ in Buckets(store.sealed_items(*BOUNDS), *BOUNDS, zeros(1)).slices()]

    assert sum(map(len, slices)) == 16
    assert max(map(total_stored_bytes, slices)) < HELD_BYTES_MAX + 500_000
