"""The records of jobs: after a power cut, a bug, damage and ninety days."""

from __future__ import annotations

import asyncio

from stator_node.features.backups.jobs.jobs import (
    FOR_ARCHIVE,
    FOR_TURN,
    KEPT_SECONDS,
    WAIT_SECONDS_MAX,
    Jobs,
    Kind,
)
from stator_node.memory import ManualClock, MemoryItemStore
from support import virtual_time

COUNT, WAIT = Kind("count"), Kind("wait")


def test_a_job_goes_on_from_its_saved_facts_and_is_kept_for_its_time(caplog):
    store, clock, steps = MemoryItemStore(), ManualClock(), []

    def started():
        jobs = Jobs(store, clock, steps.append)

        async def work(job):
            while job.facts["left"]:
                await asyncio.sleep(1)
                steps.append(job.facts["left"].pop())
                jobs.save(job)

        jobs.register(COUNT, work)
        jobs.resume()
        return jobs

    async def main():
        jobs = started()
        jobs.start(COUNT, "good", {"left": [3, 2, 1]})
        jobs.start(COUNT, "bug", {})
        await asyncio.sleep(1.5)
        jobs.stop()
        store.lose_power()
        store.write([("meta", b"job/count/torn", b"?" * 40)], sync=True)
        jobs = started()
        await asyncio.sleep(10)
        jobs.forget_old()

        assert steps == [1, 2, 3] and jobs.running() == []
        assert {j.name: j.failure for j in started().of(COUNT)} == {"good": None, "bug": "'left'"}
        assert "job/count/torn" in caplog.text
        clock.advance(KEPT_SECONDS + 1)
        jobs.forget_old()
        assert started().of(COUNT) == []

    virtual_time.run(main())


def test_only_a_job_that_waits_and_does_not_get_on_is_overdue():
    async def main():
        clock, failed = ManualClock(), {}
        jobs = Jobs(MemoryItemStore(), clock, None)

        async def work(job):
            if job.failure is None:
                job.waits_for = job.name
                await asyncio.Future()

        jobs.register(WAIT, work)
        for name in ("stuck", "slow", FOR_TURN, FOR_ARCHIVE):
            jobs.start(WAIT, name, {})
        for half_hours in range(60):
            await asyncio.sleep(1)
            jobs.get(WAIT, "slow").facts["done"] = half_hours
            for job in jobs.running():
                jobs.save(job)
            await jobs.end_overdue()
            failed = {job.name: half_hours // 2 for job in jobs.of(WAIT) if job.failure} | failed
            clock.advance(WAIT_SECONDS_MAX / 2)
        jobs.stop()

        assert failed == {"stuck": 1, FOR_ARCHIVE: 24}

    virtual_time.run(main())
