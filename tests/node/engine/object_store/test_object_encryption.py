"""What was encrypted opens under its name alone, and not after any change."""

from __future__ import annotations

import random

import pytest

from stator_core.features.backups.archive.bundles import bundle_name
from stator_node.engine.object_store.bucket import KeyMissing, ObjectDamaged
from stator_node.engine.object_store.object_encryption import decrypt_object, encrypt_object

KEYS = {b"key-id-1": bytes(32)}
GOLDEN = bytes.fromhex(
    "016b65792d69642d31e61b97824b91483878c15ce7"
    "e3d4d8a60fc79007b21a1204996ad6f126088b6ce38d28ec3f8caa777b"
)


def test_version_1_opens_and_each_ciphertext_is_another():
    again = encrypt_object("a/b", b"item", KEYS)

    assert decrypt_object("a/b", GOLDEN, KEYS) == decrypt_object("a/b", again, KEYS) == b"item"
    assert again != GOLDEN
    assert b"item" not in again


def test_every_change_is_found_and_named():
    for at in range(len(GOLDEN)):
        for changed in (GOLDEN[:at], GOLDEN[:at] + bytes([GOLDEN[at] ^ 1]) + GOLDEN[at + 1 :]):
            with pytest.raises((ObjectDamaged, KeyMissing), match="a/b"):
                decrypt_object("a/b", changed, KEYS)
    with pytest.raises(ObjectDamaged):
        decrypt_object("a/c", GOLDEN, KEYS)


def test_a_large_object_is_searched_for_repeats_that_lie_far_apart_unless_it_is_a_bundle():
    content = 4 * random.Random(1).randbytes(1 << 19).hex().encode()
    stored = encrypt_object("a/b", content, KEYS)
    assert len(stored) < len(content) / 4 and decrypt_object("a/b", stored, KEYS) == content
    assert len(encrypt_object(bundle_name("owner", 1, 1), content, KEYS)) > 2 * len(stored)
