"""A run fails if a recovered table is other than a restore of the lost one would be."""

import asyncio
import random
import re

import pytest

from simulation.product.items import TWINS
from simulation.product.judge import endings, history, recovered
from simulation.product.judge.test_kept import Lying, as_administrator, edited, without_an_item
from simulation.product.plan import Plan
from simulation.product.run import Run, outcome_of, undisturbed
from simulation.product.steps import access, backups, quorum, tables
from simulation.product.stories import Plain
from simulation.product.workload import insist

ENABLING = {}  # No lie, but the triggers are enabled behind the judge's back.


class Recovered(Run):
    """Recovers a pool whose table has every setting, while the server lies."""

    def __init__(self, directory, lies):
        super().__init__(Plan(1, (3,), ("index", "NEW_IMAGE")), directory, is_verbose=False)
        self.client, self._lies = Lying(self), lies

    async def _main(self):
        self.has_clients, scene = False, Plain(self, random.Random(1))
        copy = await tables.create_table(scene)
        await tables.toggle_time_to_live(scene, copy)
        for step in (access.deny, access.deny_stream, backups.switch_recovery):
            await step(scene)
        for step in (tables.change_trigger, tables.change_destination):
            await step(scene)
        await insist(self, copy, scene.chance, "transact_write", TWINS)
        await backups.until_restorable(copy)
        await copy.describe()
        await asyncio.sleep(1)
        self.client.lies = self._lies
        await quorum.lose_two_copies(scene)
        for each in self.copies():
            await access.try_everywhere(self, each)
            if self._lies is ENABLING:
                await endings.resume_forgotten_triggers(self, each.region)
            await insist(self, each, scene.chance, "put", "cold0")
        await asyncio.sleep(3)
        recovered.nothing_is_sent_unasked(self)
        history.sightings_are_current(self)
        self.counts["ended"] += 1


async def acknowledged(send, body):
    """It takes the writes of clients and drops them. Those of a denied user have a condition."""
    return await send() if "ConditionExpression" in body else {}


OF_STREAMS = "GetRecords", "GetShardIterator", "DescribeStream"
# The lies, by their symptom.
CASES = {
    "recovered table has a wrong item": {"Scan": without_an_item("ConsistentRead")},
    "recovered table shows a wrong item|an index differs": {"PutItem": acknowledged},
    "has lost a table": {"StatorDescribeQuorumLoss": edited('"TableId":"', r"\g<0>other")},
    "has a time to live": {"DescribeTimeToLive": edited("TimeToLiveStatus", "AttributeName")},
    "lacks an index": {"DescribeTable": edited("GlobalSecondaryIndexes", "Other")},
    "Deny does not hold: (Get(Rec|Shard)|DescribeStream)": dict.fromkeys(
        OF_STREAMS, as_administrator
    ),
    "sends unasked": ENABLING,
    "cannot be restored": {"StatorRestore": lambda send, body: body.clear() or send()},
}


@pytest.mark.long
@pytest.mark.parametrize("symptom", CASES)
def test_a_broken_promise_fails_the_run(tmp_path, symptom):
    with undisturbed():
        outcome = outcome_of(Recovered(tmp_path, CASES[symptom]))

    assert re.search(symptom, outcome.failure)


@pytest.mark.long
def test_the_same_run_passes_with_true_answers(tmp_path):
    with undisturbed():
        outcome = outcome_of(Recovered(tmp_path, {}))

    assert (outcome.failure, outcome.counts["ended"]) == ("", 1)
    assert outcome.counts["recovered table judged"] and outcome.counts["Deny carried over"]
