"""Data keys are replaced in time, and may be used by two threads."""

from __future__ import annotations

import pytest

from stator_node.features.encryption import data_keys
from stator_node.features.encryption.scratch import EphemeralCipher


def test_a_data_key_gives_way_to_another_and_still_opens(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(data_keys, "ENCRYPTIONS_MAX", 3)
    sealing = data_keys.DataKeySet(3, bytes(32))

    encrypted = [sealing.encrypt(b"value", b"place") for _ in range(7)]

    assert len({each[: data_keys.NONCE_AT] for each in encrypted}) == 3
    assert len({each[data_keys.NONCE_AT : data_keys.TEXT_AT] for each in encrypted}) == 7
    assert {data_keys.DataKeySet(3, bytes(32)).decrypt(each, b"place") for each in encrypted} == {
        b"value"
    }


def test_a_second_thread_may_encrypt_while_the_first_derives_the_data_key(monkeypatch):
    def interrupted(key):
        monkeypatch.undo()
        encrypted.append(cipher.encrypt(b"second"))
        return data_keys.AESGCM(key)

    cipher, encrypted = EphemeralCipher(), []
    monkeypatch.setattr(data_keys, "AESGCM", interrupted)
    encrypted.append(cipher.encrypt(b"first"))

    assert [*map(cipher.decrypt, encrypted)] == [b"second", b"first"]
