"""From a file of keys to a KMS."""

from __future__ import annotations

import pytest

from stator_node.engine.object_store.keyring import make_keys
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.key_sources.key_source import KeyUnavailable, KeyUnknown
from stator_node.features.encryption.key_sources.kms_key_source import KmsKeySource
from stator_node.features.encryption.key_sources.migrating_key_source import MigratingKeySource
from support.encryption.kms_server import running_kms


def test_the_kms_wraps_and_the_file_keeps_what_only_it_has(tmp_path):
    for name in ("keys", "keys.orders"):
        make_keys(tmp_path / name)
    file = FileKeySource(tmp_path / "keys")
    old = file.wrap("", b"secret")
    with running_kms() as kms:
        both = MigratingKeySource(file, KmsKeySource(kms.socket))
        new = both.wrap("", both.unwrap("", old))
        (tmp_path / "keys").unlink()

        assert (new.version, both.unwrap("", new)) == ("kms:one", b"secret")
        assert both.version("orders") == file.version("orders")
        with pytest.raises(KeyUnknown):
            both.check("other")
        with pytest.raises(KeyUnavailable, match="give --encryption-key too"):
            KmsKeySource(kms.socket).unwrap("", old)
