"""A pod asks its keys about a partition's table, and has none in a folder that is not encrypted."""

from types import SimpleNamespace

from stator_core.engine.partitions.state import PartitionState
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.replicas.host import Host
from support.engine.scripted_links import music, partition

TABLE = music()
STATE = PartitionState(partition(TABLE, 1, 0, HASH_SPACE), TABLE)


def test_without_keys_nothing_is_locked_and_no_secret_is_shared():
    host = SimpleNamespace(keys=None)

    Host.adopt_secret(host, STATE, "00")

    assert (Host.is_locked(host, STATE), Host.secret_for_peer(host, STATE)) == (False, "")


def test_keys_are_asked_by_the_identifier_of_the_table():
    secrets = {}
    keys = SimpleNamespace(
        adopt_secret=secrets.__setitem__,
        is_locked=lambda identifier: identifier not in secrets,
        secret_for_peer=lambda _table, identifier: secrets[identifier],
    )
    host = SimpleNamespace(keys=keys)

    Host.adopt_secret(host, STATE, "")
    assert Host.is_locked(host, STATE)
    Host.adopt_secret(host, STATE, "ab")
    assert secrets == {TABLE.identifier: "ab"}
    assert (Host.is_locked(host, STATE), Host.secret_for_peer(host, STATE)) == (False, "ab")
