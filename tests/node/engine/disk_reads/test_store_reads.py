"""A store's readers find the `DiskReads` that the process has set, and never wait without one."""

from stator_node.engine.disk_reads import background
from stator_node.engine.disk_reads.store_reads import ALL_IN_MEMORY, DiskReads, disk_reads_of
from stator_node.memory import MemoryItemStore


def test_a_store_has_all_in_memory_until_it_is_given_its_disk_reads():
    store, own = MemoryItemStore(), DiskReads()
    assert disk_reads_of(store) is ALL_IN_MEMORY

    store.disk_reads = own

    assert disk_reads_of(store) is own


def test_background_work_names_no_reads_to_a_store_without_a_disk():
    def reads():
        raise AssertionError("they were listed")
        yield

    assert background.loading(MemoryItemStore(), reads()) is None
