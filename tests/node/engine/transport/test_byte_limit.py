"""One limit for all transfers of a pod."""

from stator_node.engine.transport.byte_limit import ByteLimit
from stator_node.memory import ManualClock


def test_without_a_limit_nobody_waits():
    assert ByteLimit(float).charge(1 << 40) == 0


def test_charges_add_up_and_a_long_rest_saves_only_half_a_second():
    limit = ByteLimit((clock := ManualClock()).monotonic)
    limit.bytes_per_second = 100
    assert [limit.charge(50) for _ in range(3)] == [0, 0.5, 1]
    clock.advance(1000)
    assert limit.charge(150) == 1


def test_files_give_way_to_clients_that_wait_for_a_processor_unless_a_limit_is_set():
    limit = ByteLimit(ManualClock().monotonic, is_scarce=lambda: True)
    assert limit.gives_way() and [limit.charge(8 << 20) for _ in range(2)] == [0.5, 1]
    limit.bytes_per_second = 64 << 20
    assert not limit.gives_way() and limit.charge(16 << 20) == 1.25
