"""From a file of keys to a KMS."""

from __future__ import annotations

import pytest

from stator_node.buckets.keyring import make_keys
from stator_node.sealing.key_file import KeyFile
from stator_node.sealing.key_move import KeyMove
from stator_node.sealing.key_source import KeyAway, KeyUnknown
from stator_node.sealing.kms_plug import KmsPlug
from support.kms_server import running_kms


def test_the_kms_wraps_and_the_file_keeps_what_only_it_has(tmp_path):
    for name in ("keys", "keys.orders"):
        make_keys(tmp_path / name)
    file = KeyFile(tmp_path / "keys")
    old = file.wrap("", b"secret")
    with running_kms() as kms:
        both = KeyMove(file, KmsPlug(kms.socket))
        new = both.wrap("", both.unwrap("", old))
        (tmp_path / "keys").unlink()

        assert (new.version, both.unwrap("", new)) == ("kms:one", b"secret")
        assert both.version("orders") == file.version("orders")
        with pytest.raises(KeyUnknown):
            both.check("other")
        with pytest.raises(KeyAway, match="give --encryption-key too"):
            KmsPlug(kms.socket).unwrap("", old)
