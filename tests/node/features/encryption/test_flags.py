"""The flags of keys reach every process that opens a folder."""

from pathlib import Path

from stator_node.cli.commands import parse
from stator_node.features.encryption.feature import EncryptionAtRest
from stator_node.features.encryption.flags import KeySettings, keys_of

FLAGS = ["--encryption-key=k", "--kms-socket=new", "--old-kms-socket=old"]
KEYS = KeySettings(Path("k"), Path("new"), Path("old"))


def test_three_zones_pass_their_keys_on_to_the_storage_processes():
    passed = EncryptionAtRest().node_flags(parse(["local", "--zones=3", *FLAGS]))

    assert keys_of(parse(["node", "--folder=f", "--cluster-id=c", "--zone=z", *passed])) == KEYS


def test_verify_takes_the_same_flags():
    assert parse(["verify", "data", *FLAGS]).keys == KEYS
