"""Stand-ins hold only for the simulated process that was given them."""

import uuid
from contextvars import Context

from stator_node import machine
from stator_node.clock import SystemClock


def test_a_real_process_gets_the_real_parts():
    assert isinstance(machine.clock(), SystemClock)
    assert machine.new_uuid() != machine.new_uuid()


def test_stand_ins_hold_only_in_their_own_context():
    simulated = Context()
    simulated.run(machine.STAND_INS.set, {uuid.uuid4: lambda: "fixed"})

    assert simulated.run(machine.new_uuid) == "fixed"
    assert machine.new_uuid() != "fixed"
