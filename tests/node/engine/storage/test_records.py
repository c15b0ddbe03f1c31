"""Settings beside the catalog: what was saved outlives a power cut, and nothing else is shown."""

import pytest

from stator_node.engine.storage.records import Records
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore


def test_what_was_saved_outlives_a_power_cut_and_kinds_do_not_mix():
    store = MemoryItemStore()
    records = Records(store, "alarm", print)
    records.save({"a/ü": {"n": 1}, "b": {"n": 2}})
    Records(store, "alarm-action", print).save({"c": {}})
    records.save({"b": None, "never": None})

    store.lose_power()

    assert dict(Records(store, "alarm", print)) == dict(records) == {"a/ü": {"n": 1}}


def test_a_record_has_its_golden_bytes():
    store = MemoryItemStore()

    Records(store, "alarm", print).save({"a": {"n": 1}})

    header = bytes.fromhex("135117bd28071dbd0100000000000000000000000000001e")
    assert store.get_from("meta", b"alarm/a") == header + b'{"version":1,"record":{"n":1}}'


def test_what_the_disk_refuses_is_reported_and_not_shown():
    store, failures = MemoryItemStore(), []
    records = Records(store, "alarm", failures.append)
    store.fail_with = "no space"

    with pytest.raises(StorageFailed):
        records.save({"a": {}})

    assert (dict(records), len(failures)) == ({}, 1)


def test_a_damaged_record_or_a_later_version_is_passed_over(caplog):
    store = MemoryItemStore()
    Records(store, "alarm", print).save({"good": {}})
    Records(store, "alarm", print, version=2).save({"later": {}})
    store.write([("meta", b"alarm/damaged", b"x" * 40)], sync=True)
    caplog.clear()

    assert list(Records(store, "alarm", print)) == ["good"]
    assert len(caplog.records) == 2
