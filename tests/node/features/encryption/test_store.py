"""An encrypted store answers as a plain one does: also amid a migration, and after a power cut."""

from __future__ import annotations

import itertools
import random
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from xxhash import xxh3_64_digest

from stator_core.model.evidence.keys import KeyUnused
from stator_core.model.formats.log_format import LogDamaged, entry_key
from stator_core.model.formats.transaction_format import KINDS
from stator_core.model.keys.key_format import Layout, successor
from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.data_keys import NONCE_AT, TEXT_AT
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.interfaces import FAMILIES, StorageDamaged
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption
from support.storage.stored_keys import END, IN_ITEMS, ITEMS, TABLE, B, N, R, S, keys_of

LOCAL = [Layout(1, (S,), (R, R), index) for index in (4, 5, 6)]
KEYS = [
    *(("items", key) for key in IN_ITEMS),
    *(("indexes", key) for key in keys_of(*LOCAL, Layout(1, (S,), (), 0), Layout(3, (B, N), (R,)))),
    *(("expiries", bytes(15) + at + key) for at in (b"\1", b"\2") for key in keys_of(TABLE)[::2]),
    *(("transactions", kind + key) for kind in (b"lock/", b"tombstone/") for key in IN_ITEMS[::3]),
    *(("transactions", b"memo/" + key[:12] + b"name") for key in IN_ITEMS[::9]),
    *((family, entry_key(1, index)) for family in ("log", "changes") for index in range(5)),
    *(("meta", key) for key in (b"identifiers", b"job/1", b"job/2")),
]


def bound_near(key: bytes, chance: random.Random) -> bytes:
    cut = key[: chance.randint(1, len(key))]
    return chance.choice((key, key + b"\0", cut, cut, successor(cut), b"", END))


def some_range(chance: random.Random) -> tuple[str, bytes, bytes]:
    family, key = chance.choice(KEYS)
    other = chance.choice((key, chance.choice([each for of, each in KEYS if of == family])))
    return family, *sorted((bound_near(key, chance), bound_near(other, chance)))


def some_writes(chance: random.Random, count: int) -> list:
    return [
        (*each, chance.choice((None, b"", b"value", b"value %d" % chance.randrange(99))))
        for each in chance.choices(KEYS, k=count)
    ]


def content(of) -> dict:
    return {family: [*of.cursor(family, b"", END)] for family in FAMILIES}


def compare(sealed, plain, chance: random.Random) -> None:
    family, key = chance.choice(KEYS)
    assert sealed.get_from(family, key) == plain.get_from(family, key)
    assert sealed.get(key) == plain.get(key)
    for reverse in (False, True):
        family, start, end = some_range(chance)
        found = [*sealed.cursor(family, start, end, reverse=reverse)]
        if family in ("meta", "transactions"):  # They are one column of RocksDB's.
            found = [each for each in found if (family, each[0]) in KEYS]
        assert found == [*plain.cursor(family, start, end, reverse=reverse)]


pytestmark = pytest.mark.usefixtures("small_steps")


STEPS = st.lists(st.sampled_from(("write", "move", "move", "range", "cut", "hold")), min_size=8)


@pytest.mark.long
@settings(max_examples=30)
@given(st.integers(0, 2**32), st.booleans(), STEPS)
def test_it_answers_as_a_plain_store(seed: int, is_brought_over: bool, steps: list[str]) -> None:
    chance, sealing = random.Random(seed), Encryption(seed)
    plain, below = MemoryItemStore(), MemoryItemStore()
    first = some_writes(chance, 400)
    plain.write(first, sync=True)
    (below if is_brought_over else sealing(below)).write(first, sync=True)
    encrypted, held = sealing(below), []
    for step in steps:
        if step == "write":
            writes, sync = some_writes(chance, 20), chance.random() < 0.5
            for each in (encrypted, plain):
                each.write(writes, sync=sync)
        elif step == "move" and encrypted.plain:
            encrypted.move()
        elif step == "range":
            deleted = some_range(chance)
            for each in (encrypted, plain):
                each.delete_range(*deleted)
                each.sync()
        elif step == "cut":
            below.lose_power()
            plain.lose_power()
            encrypted = sealing(below)
        elif step == "hold":
            walked = some_range(chance)
            held.append((encrypted.cursor(*walked), plain.cursor(*walked)))
        for _ in range(3):
            compare(encrypted, plain, chance)

    assert content(encrypted) == content(plain)
    assert all([*ours] == [*theirs] for ours, theirs in held)


def test_a_power_cut_after_any_batch_of_a_migration_loses_nothing() -> None:
    writes = [(family, key, b"value " + key) for family, key in KEYS]
    for kept in itertools.count():
        below, sealing = MemoryItemStore(), Encryption()
        below.write(writes, sync=True)
        before, encrypted = content(below), sealing(below)
        for _ in range(kept):
            encrypted.move()
        was_last = not encrypted.plain
        below.sync()
        while encrypted.plain:
            encrypted.move()

        below.lose_power()
        encrypted = sealing(below)

        assert content(encrypted) == before
        while encrypted.plain:
            assert encrypted.move()
        assert content(encrypted) == before
        assert not any(below.cursor(family, b"", ENCRYPTED).take(1) for family in FAMILIES)
        if was_last:
            break
    assert kept > 10


def test_moves_that_a_reopening_has_undone_are_made_again() -> None:
    below = MemoryItemStore()
    below.write([("items", IN_ITEMS[0], b"value")], sync=True)
    encrypted = Encryption()(below)
    encrypted.move()

    below.lose_power()
    encrypted.reopen()

    assert encrypted.get(IN_ITEMS[0]) == b"value"
    assert encrypted.plain_tables() == [1]


@pytest.mark.long
def test_it_answers_alike_over_the_queue_of_a_pod(tmp_path: Path) -> None:
    chance, plain = random.Random(1), MemoryItemStore()
    database = RocksItemStore(tmp_path, buffered_log=True)
    below = QueuedStore(database)
    first = some_writes(chance, 400)
    for each in (below, plain):
        each.write(first, sync=False)
    encrypted = Encryption()(below)
    for _ in range(7):
        with below._turn:  # As while a sync is under way: all of this is queued.
            for _ in range(4):
                writes, deleted = some_writes(chance, 30), some_range(chance)
                for each in (encrypted, plain):
                    each.write(writes, sync=False)
                    if deleted[0] in ("items", "indexes", "expiries") and len(deleted[1]) > 9:
                        each.delete_range(*deleted)
                if encrypted.plain:
                    encrypted.move()
                for _ in range(12):
                    compare(encrypted, plain, chance)
        below.sync()
        for _ in range(40):
            compare(encrypted, plain, chance)

    assert not encrypted.plain
    assert all(encrypted.get_from(*each) == plain.get_from(*each) for each in KEYS)
    encrypted.close()


def test_values_and_partition_keys_do_not_show_below() -> None:
    below, key = MemoryItemStore(), TABLE.key(ITEMS[3])
    below.write([("items", IN_ITEMS[-1], b"")], sync=True)  # So it is amid a migration.
    heads = {"items": b"", "expiries": bytes(16), "transactions": b"lock/"}
    writes = [(family, head + key, b"hidden") for family, head in heads.items()]
    writes += [("indexes", LOCAL[0].key(ITEMS[3]), b"hidden"), ("meta", b"job/1", b"hidden")]

    Encryption()(below).write([*writes, ("items", TABLE.key(ITEMS[9]), None)], sync=False)

    assert len(below._unsynced) == 6
    assert "hidden" not in repr((below._unsynced, content(below)))
    assert below._unsynced[0][1].startswith(ENCRYPTED + key[:4] + xxh3_64_digest(b"Shidden\0\1"))


@pytest.mark.parametrize("family, error", [("items", StorageDamaged), ("log", LogDamaged)])
def test_a_value_that_is_changed_or_misplaced_is_damaged(family: str, error: type) -> None:
    below, (one, other) = MemoryItemStore(), keys_of(TABLE)[:2]
    encrypted = Encryption()(below)
    encrypted.write([(family, one, b"1"), (family, other, b"2")], sync=True)
    (stored, value), (_, others) = below.cursor(family, b"", END)
    flipped = [value[:at] + bytes([value[at] ^ 1]) + value[at + 1 :] for at in range(len(value))]

    for wrong in (others, b"", value[:20], *flipped):
        below.write([(family, stored, wrong)], sync=False)
        with pytest.raises(error):
            encrypted.get_from(family, one)


def test_each_value_of_a_batch_has_its_own_nonce() -> None:
    below = MemoryItemStore()

    Encryption()(below).write([("items", key, b"same") for key in IN_ITEMS], sync=True)

    nonces = {value[NONCE_AT:TEXT_AT] for _, value in below.cursor("items", b"", END)}
    assert len(nonces) == len(IN_ITEMS)


def test_nothing_is_kept_of_a_key_set_that_is_removed() -> None:
    below, sealing, key = MemoryItemStore(), Encryption(), IN_ITEMS[0]
    encrypted = sealing(below)
    encrypted.write([("items", key, b"old")], sync=True)
    assert encrypted.get(key) == b"old"
    ((_, old),) = below.cursor("items", b"", END)
    encrypted.write([("items", key, None)], sync=True)

    encrypted.key_sets.remove(KeyUnused(1))
    encrypted.write([("items", key, b"new")], sync=True)

    assert sealing(below).get(key) == b"new"
    ((stored, _),) = below.cursor("items", b"", END)
    below.write([("items", stored, old)], sync=True)
    with pytest.raises(StorageDamaged):
        encrypted.get(key)


def test_what_was_encrypted_ahead_is_stored_in_its_order_and_not_encrypted_again() -> None:
    plain, encrypted = MemoryItemStore(), Encryption(1)(MemoryItemStore())
    writes, seal, sealed = some_writes(random.Random(1), 400), encrypted.entries.sealed, []
    encrypted.write(writes, sync=True)
    encrypted.encrypt_ahead(writes[::2])
    encrypted.entries.sealed = lambda some: sealed.extend(some) or seal(some)

    for each in (plain, encrypted):
        each.write(writes[::-1], sync=True)

    assert (content(encrypted), len(sealed)) == (content(plain), 200)


class Recording(MemoryItemStore):
    """RocksDB writes the bounds of a deleted range into its log and its manifest."""

    bounds = b""

    def delete_range(self, family, start, end):
        self.bounds += start + end
        super().delete_range(family, start, end)


@pytest.mark.parametrize("is_migrating", [False, True])
@pytest.mark.parametrize(
    "family, head", [("items", b""), ("indexes", b""), *(("transactions", it) for it in KINDS)]
)
def test_the_bounds_of_a_deleted_range_show_no_partition_key(family, head, is_migrating) -> None:
    below, cut = Recording(), head + TABLE.key(ITEMS[3])
    below.write([(family, head + bytes(12), b"")] * is_migrating, sync=True)
    encrypted = Encryption()(below)

    encrypted.delete_range(family, head + bytes(12), cut)
    encrypted.delete_range(family, cut, head + b"\1")

    assert b"hidden" in cut and below.bounds and b"hidden" not in below.bounds


def test_a_key_of_an_unknown_layout_is_refused() -> None:
    encrypted, key = Encryption()(MemoryItemStore()), TABLE.key(ITEMS[3])

    for unknown in (b"new/" + key, b"memo/" + key * 2):
        with pytest.raises(ValueError, match="unknown layout"):
            encrypted.write([("transactions", unknown, b"")], sync=False)
    for family in ("transactions", "changes", "log"):
        with pytest.raises(ValueError, match="unknown layout"):
            encrypted.delete_range(family, b"new/" + key, END)
