"""gRPC has a backlog while one call follows another at once."""

import asyncio

from stator_node.api.admission import Admission
from stator_node.api.grpc.intake import ITERATIONS_TO_NEXT_CALL, QUIET_SECONDS, Intake
from support import virtual_time


async def iterations(count):
    for _ in range(count):
        await asyncio.sleep(0)


def test_a_backlog_lasts_until_no_call_follows_the_last_request():
    async def scenario():
        intake = Intake(admission := Admission())
        intake.note_request(intake.note_call())
        assert admission.room() is not None, "a lone call does not wait"
        for _ in range(3):
            await iterations(ITERATIONS_TO_NEXT_CALL - 1)
            number = intake.note_call()
            await iterations(20)
            assert admission.room() is None
            intake.note_request(number)
        await iterations(ITERATIONS_TO_NEXT_CALL)
        assert admission.room() is not None
        intake.note_call()
        assert admission.room() is not None

    virtual_time.run(scenario())


def test_a_request_that_does_not_arrive_holds_nobody_up_for_long():
    async def scenario():
        intake = Intake(admission := Admission())
        for _ in range(10):
            intake.note_call()
            await asyncio.sleep(QUIET_SECONDS / 2)
        assert admission.room() is None
        await asyncio.sleep(2 * QUIET_SECONDS)
        assert admission.room() is not None

    virtual_time.run(scenario())
