"""A run fails if something that is older than a recovery's plan is missing afterwards."""

import asyncio
import random

import pytest

from simulation.product.judge import copies
from simulation.product.judge import deleted as deleted_clauses
from simulation.product.plan import Plan
from simulation.product.run import Run, outcome_of, undisturbed
from simulation.product.steps import access, backups, deleted, quorum, tables
from simulation.product.stories import Plain
from simulation.product.workload import insist
from simulation.promise import PromiseBroken


class Recovered(Run):
    """Recovers a pool with a living and a deleted table, and then takes things away secretly."""

    async def _main(self):
        self.has_clients, self.scene = False, Plain(self, random.Random(1))
        await tables.create_table(self.scene)
        gone = await self._equip()
        async with backups.with_recovery(self.scene, gone):
            await asyncio.sleep(6)
        await deleted.delete_table(self.scene)
        await self._equip()
        await self.client.call(gone.region, "iam:CreateUser", UserName="last")  # dates the plan
        await asyncio.sleep(1)
        await quorum.lose_two_copies(self.scene)
        (copy,) = self.copies()
        await self._lose_denies(copy, gone)
        await self._lose_deliveries(copy, gone)
        await self._lose_last_state(gone)
        self.counts["ended"] += 1

    async def _equip(self):
        for step in (
            access.deny,
            access.deny_stream,
            tables.change_trigger,
            tables.change_destination,
        ):
            await step(self.scene)
        await self._write(self.focus)
        return self.focus

    async def _write(self, copy):
        await insist(self, copy, self.scene.chance, "put", "cold0")
        await asyncio.sleep(3)
        self.allow_time()

    async def _lose_denies(self, copy, gone):
        await access.try_everywhere(self, gone)
        assert gone.stream_denials and copy.stream_denials
        await access.try_everywhere(self, copy)
        await self.client.call(copy.region, "DeleteResourcePolicy", ResourceArn=copy.arn)
        await asyncio.sleep(access.DENY_SECONDS)
        del copy.denial.requests[1:]
        with pytest.raises(PromiseBroken, match="Deny does not hold"):
            await access.try_everywhere(self, copy)

    async def _lose_deliveries(self, copy, gone):
        await self._write(copy)
        items, records = await copy.scan(), copy.region.outside.records
        cases = [
            (copies.streams_are_equal, copy, items, "a trigger differs"),
            (copies.streams_are_equal, gone, [], "a trigger differs"),
            (copies.destinations_are_equal, copy, items, "Kinesis lacks a write"),
        ]
        for clause, *subject, _ in cases:
            await clause(self, *subject)
        for each in records.values():
            each.clear()
        for clause, *subject, symptom in cases:
            with pytest.raises(copies.NotYet, match=symptom):
                await clause(self, *subject)

    async def _lose_last_state(self, gone):
        await deleted_clauses.last_states_outlive_recoveries(self.scene)
        gone.region.outside.store.archive.objects.clear()
        with pytest.raises(PromiseBroken, match=r"not restored|has failed"):
            await deleted_clauses.last_states_outlive_recoveries(self.scene)


@pytest.mark.long
def test_what_a_recovery_must_keep_is_missed(tmp_path):
    with undisturbed():
        outcome = outcome_of(Recovered(Plan(1, (3,)), tmp_path, is_verbose=False))

    assert not outcome.failure and outcome.counts["ended"], "\n".join(
        [*outcome.journal, outcome.failure]
    )
