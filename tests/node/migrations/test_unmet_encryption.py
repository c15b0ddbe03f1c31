"""A table that 0.5.0 stored plain, though it asked for encryption, may ask again."""

import contextlib

from released import answers
from stator_node.engine.object_store.keyring import make_keys
from support.blackbox import Stator
from support.storage.earlier_folders import recorded

ASKED = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "1234abcd"}


@contextlib.contextmanager
def upgraded(folder, *flags):
    recorded(folder)
    server = Stator(folder, *flags)
    try:
        yield server.start()
    finally:
        server.kill()


def described(server):
    return answers.call(server, "DescribeTable", TableName="Counts1")["Table"]


def test_it_is_named_and_gets_its_key_when_it_asks_again(tmp_path):
    with upgraded(tmp_path) as server:
        assert "table Counts1 asked for encryption, and is plain: repeat" in server.written
        assert "SSEDescription" not in described(server)
        arn = described(server)["TableArn"].replace("dynamodb", "kms")
        key = {"KMSMasterKeyId": arn.replace("table/Counts1", "key/1234abcd")}

        answers.call(server, "UpdateTable", TableName="Counts1", SSESpecification=ASKED | key)

        assert (tmp_path / "data" / "encryption-key.1234abcd").exists()


def test_it_stays_as_it_is_where_the_upgrade_brings_a_key(tmp_path):
    make_keys(tmp_path / "key")
    with upgraded(tmp_path, f"--encryption-key={tmp_path / 'key'}") as server:
        assert "is plain" not in server.written and "SSEDescription" in described(server)
