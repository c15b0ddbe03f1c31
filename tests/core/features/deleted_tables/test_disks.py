"""When a disk is short, and how long purged space is waited for."""

from hypothesis import given
from hypothesis import strategies as st

from stator_core.engine.full_disk import Space, reserve_bytes, space_of
from stator_core.features.deleted_tables.disks import Disk, Freeing
from support.deleted_tables.kept_sizes import GIB, MIB


def having(mebibytes):
    return Disk("a", mebibytes * MIB, GIB)


@given(st.integers(64 * MIB, 1 << 44), st.floats(0, 1))
def test_a_disk_is_short_well_before_it_refuses_writes_or_sheds_replicas(size, share):
    used = int(size * share)
    disk = Disk("a", size - used, reserve_bytes(size, used), used)
    assert space_of(disk.wanted_bytes * 2 // 3, disk.reserve_bytes, Space.FULL) is Space.AMPLE
    assert 0.15 * size < disk.wanted_bytes <= size / 2


def test_a_disk_without_a_reserve_gets_short_too():
    assert Disk("a", MIB, 0).wanted_bytes == 16 * MIB


def test_space_counts_as_coming_until_the_disk_shows_it():
    freeing = Freeing()
    for _ in range(2):
        freeing.add(50 * MIB, having(1800), 0)
    coming = [freeing.coming_bytes(having(it), 1) // MIB for it in (1700, 1800, 1870, 1900, 1700)]
    assert coming == [100, 100, 30, 0, 0]


def test_space_that_never_comes_is_given_up_sooner_on_a_nearly_full_disk():
    for free, seconds in (1800, 70), (1100, 15):
        freeing = Freeing()
        freeing.add(500 * MIB, having(free), 0)
        assert freeing.coming_bytes(having(free), seconds - 1) == 500 * MIB
        assert freeing.coming_bytes(having(free), seconds) == 0
