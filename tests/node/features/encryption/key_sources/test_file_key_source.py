"""A file of keys, as people write it, change it and damage it."""

from __future__ import annotations

import base64
import hashlib

import pytest

from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.key_sources.key_source import (
    KeyUnavailable,
    KeyUnknown,
    Wrapped,
)

OLD, NEW = bytes(32), bytes(range(32))
SECRET = b"secret"


@pytest.fixture
def path(tmp_path):
    (tmp_path / "keys").write_text(OLD.hex())
    return tmp_path / "keys"


def test_the_first_line_wraps_and_every_line_unwraps(path):
    source = FileKeySource(path)
    old = source.wrap("", SECRET)
    path.write_text(f'\ufeff# ours\r\n"{base64.b64encode(NEW).decode()}"\r\n\r\n{OLD.hex()} # old')

    assert source.wrap("", SECRET).version == hashlib.sha256(NEW).hexdigest()[:16]
    assert source.unwrap("", old) == SECRET


def test_the_stored_bytes_stay_readable(path):
    text = bytes.fromhex("000102030405060708090a0bfbae502065894323447b252eac366183e534de0a5599")

    assert FileKeySource(path).unwrap("", Wrapped("66687aadf862bd77", text)) == SECRET


def test_no_beginning_of_a_rotated_file_unwraps_before_the_old_key_is_whole(path):
    """The key manager wraps anew only what it can unwrap, so a torn file never becomes the key."""
    source = FileKeySource(path)
    old, text = source.wrap("", SECRET), f"{NEW.hex()}\n{OLD.hex()}"
    for length in range(len(text)):
        path.write_text(text[:length])
        with pytest.raises(KeyUnavailable) as refused:
            source.unwrap("", old)
        assert NEW.hex()[:20] not in str(refused.value)


def test_a_name_reaches_only_files_that_begin_like_the_default(path):
    for name in ("keys.orders", "other", "keys-archive"):
        path.with_name(name).write_text(NEW.hex())
    path.with_name("keys.emptied").touch()
    source = FileKeySource(path)

    assert source.version("orders") != source.version("")
    with pytest.raises(KeyUnavailable, match="has no key"):
        source.check("emptied")
    for name in ("other", "archive", "/../other", "a\0", "n" * 300):
        with pytest.raises(KeyUnknown):
            source.check(name)
