"""A table that 0.5.0 stored plain, though it asked for encryption, may ask again."""

import contextlib

import orjson

from released import answers
from stator_core.features.backups.requests import overrides
from stator_core.model.formats import item_format
from stator_core.model.tables import table
from stator_node.engine.object_store.keyring import make_keys
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.memory import MemoryItemStore
from stator_node.migrations import control_records
from support.blackbox import Stator
from support.engine.scripted_links import music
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


def test_its_backups_and_timeline_are_restored_without_a_key():
    store, asking = MemoryItemStore(), music().changed(sse={"Enabled": True})
    line = {"version": 1, "name": "o/l", "table": table.to_json(asking)}
    stored = {
        b"archive/lines/o/l": line,
        b"archive/pins/b": line | {"name": "b", "moment": ["o/l", 7], "since": 7, "note": {}},
        b"archive/pins/gone": {"version": 1, "name": "gone", "copy": "pins/o/gone"},
    }
    for key, members in stored.items():
        record = item_format.encode_record(key, orjson.dumps(members))
        store.write([("meta", key, record)], sync=True)

    control_records.migrate(store)

    record = ArchiveRecord(store)
    for source in (record.retained_points["b"], record.timelines["o/l"]):
        asked = overrides.definition(source.table, {"TargetTableName": "Copy"})
        assert "SSESpecification" not in asked
