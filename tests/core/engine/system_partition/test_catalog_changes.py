"""A gateway gets the changes since its version, or is told that they are not remembered."""

from stator_core.engine.system_partition.catalog_changes import (
    WRITES_MAX,
    CatalogChanges,
    is_of_catalog,
)


def test_the_changes_are_those_of_the_writes_that_led_to_the_present():
    changes = CatalogChanges()
    changes.note("1.1", "1.2", [b"a"])
    changes.note("1.2", "1.3", [b"lost"])
    changes.note("1.2", "2.3", [b"b"])

    assert changes.keys_between("1.1", "2.3") == {b"a", b"b"}
    assert changes.keys_between("2.3", "2.3") == set()
    assert changes.keys_between("1.3", "2.3") is None


def test_only_the_latest_writes_are_remembered():
    changes = CatalogChanges()
    for number in range(WRITES_MAX + 1):
        changes.note(str(number), str(number + 1), [b"a"])

    assert changes.keys_between("1", str(WRITES_MAX + 1)) == {b"a"}
    assert changes.keys_between("0", str(WRITES_MAX + 1)) is None


def test_the_records_of_features_are_not_of_the_catalog():
    assert all(map(is_of_catalog, (b"table/Music", b"deleted/7", b"revisions")))
    assert not any(map(is_of_catalog, (b"account/user", b"job/1", b"identifiers")))
