"""A file of keys, as people write it."""

from __future__ import annotations

import base64

import pytest

from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.engine.object_store.keyring import read_keys

NEW, OLD = b"\xfb" * 32, b"\1" * 32


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("encode", [base64.b64encode, base64.urlsafe_b64encode, base64.b16encode])
def test_keys_come_in_their_order(encode, encoding, tmp_path):
    text = f'# März\r\n\r\n  "{encode(NEW).decode()}"  # new\r\n{encode(OLD).decode().rstrip("=")}'
    (tmp_path / "keys").write_bytes(text.encode(encoding))

    assert list(read_keys(tmp_path / "keys").values()) == [NEW, OLD]


@pytest.mark.parametrize(
    "text, said",
    [
        (None, "No such file"),
        ("# none\n", "has no key"),
        ("\n# März", "keys, line 2: the byte 0xE4 is not UTF-8"),
        ("\nhunter2", "keys, line 2: not 32 bytes"),
    ],
)
def test_what_is_wrong_is_said_and_not_shown(text, said, tmp_path):
    if text is not None:
        (tmp_path / "keys").write_text(text, "cp1252")

    with pytest.raises(KeyMissing, match=said) as raised:
        read_keys(tmp_path / "keys")

    assert "hunter2" not in str(raised.value)
