"""A run fails if a deleted table is not kept, not purged, or comes back other than it was."""

import asyncio
import random
import re

import orjson
import pytest

from simulation.product.client import ADMINISTRATOR, Client
from simulation.product.judge import copies, endings, history
from simulation.product.judge import kept as clauses
from simulation.product.plan import Plan, Step
from simulation.product.run import Run, outcome_of, simulate, undisturbed
from simulation.product.steps import access, backups, deleted, kept, tables
from simulation.product.stories import Plain
from simulation.product.workload import insist

pytestmark = pytest.mark.long
LIST, UNDELETE, PURGE = "StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable"


class Lying(Client):
    """`lies` has a function for some operations, which gets the real call and the request."""

    def __init__(self, run):
        super().__init__(run)
        self.lies = {}

    async def once(self, region, operation, body, **how):
        def send(**changes):
            return Client.once(self, region, operation, body, **how | changes)

        lie = self.lies.get(operation)
        return await (lie(send, body) if lie else send())


class Deleted(Run):
    """Deletes a table that has every setting, and then takes one action while the server lies."""

    def __init__(self, directory, action, lies, nodes=1):
        super().__init__(Plan(1, (nodes,), ("index", "NEW_IMAGE")), directory, is_verbose=False)
        self.client, self._action, self._lies = Lying(self), action, lies

    async def _main(self):
        self.has_clients, scene = False, Plain(self, random.Random(1))
        await tables.create_table(scene)
        await insist(self, copy := self.focus, scene.chance, "put", copy.table.keys[0])
        await tables.toggle_time_to_live(scene, copy)
        for step in (access.deny, access.deny_stream, backups.switch_recovery):
            await step(scene)
        for step in (tables.change_trigger, tables.change_destination, deleted.delete_one):
            await step(scene)
        self.client.lies = self._lies
        await self._action(scene)
        self.counts["ended"] += 1


def edited(pattern, text):
    async def lie(send, _):
        return orjson.loads(re.sub(pattern, text, orjson.dumps(await send()).decode()))

    return lie


def without_an_item(member):
    async def lie(send, body):
        answer = await send()
        return answer | {"Items": answer["Items"][member in body :]}

    return lie


def with_request(**members):
    return lambda send, body: body.update(members) or send()


def as_administrator(send, _):
    return send(key=ADMINISTRATOR)


async def ignored(*_):
    return {}


async def undelete(scene):
    run, old = scene.run, scene.run.kept[0].copy
    await kept.undelete_table(scene)
    await asyncio.sleep(3)
    await insist(run, run.focus, scene.chance, "put", "cold0")
    await copies.streams_are_equal(run, old, [])
    await clauses.the_list_is_right(run, old.region)
    history.histories_are_serializable(run)


async def undelete_with_a_trigger(scene):
    await kept.undelete_table(scene)
    await tables.change_trigger(scene)
    await clauses.settings_are_right(scene.run.kept[0], scene.run.focus)


async def undelete_with_a_late_deny(scene):
    def lie(send, _):
        return send() if scene.run.kept[0].became else ignored()

    async def slowly(send, _):
        return await asyncio.sleep(2, await send())

    reads = "GetItem", "Query", "BatchGetItem", "TransactGetItems", "ExecuteStatement"
    scene.client.lies = dict.fromkeys(reads, lie) | {UNDELETE: slowly}
    await undelete(scene)


async def undelete_but_list(scene):
    listed = await scene.client.call(region := scene.region(), LIST)
    await undelete(scene)
    scene.client.lies = {LIST: lambda *_: asyncio.sleep(0, listed)}
    await clauses.the_list_is_right(scene.run, region)


async def undelete_as_if_keyless(scene):
    scene.region().keyless.append(scene.run.kept[0].copy)
    await clauses.none_returns_without_its_key(scene.run, scene.region())


def meet_namesake(scene):
    return kept.meet_namesake(scene, scene.run.kept[0], "table1")


async def look_at_disks(scene):
    await asyncio.sleep(3)
    await clauses.none_outlasts_its_period(scene.run, region := scene.region())
    await endings.nothing_is_left_in_one_process(scene.run, region)
    await endings.replicas_are_the_members(scene.run, region)


async def purge(scene):
    await look_at_disks(scene)
    await meet_namesake(scene)
    await kept.purge_table(scene)
    await look_at_disks(scene)


UNLISTED = {LIST: edited('"TableId":"', r"\g<0>other")}
OF_STREAMS = "GetRecords", "GetShardIterator", "DescribeStream"
# By the symptom: the action, and the lies.
CASES = {
    "is not kept": (undelete, UNLISTED),
    "does not come back": (undelete, {UNDELETE: with_request(TableId="other")}),
    "has a wrong item": (undelete, {"Scan": without_an_item("ConsistentRead")}),
    "lacks an item": (undelete, {"Scan": without_an_item("IndexName")}),
    "not serializable": (undelete, {"Scan": edited('"count":{"N":"0', '"count":{"N":"7')}),
    "lacks an index": (undelete, {"DescribeTable": edited("GlobalSecondaryIndexes", "Other")}),
    "has replicas": (
        undelete,
        {
            "DescribeTable": edited(
                "}}$", ',"Replicas":[{"RegionName":"r","ReplicaStatus":"ACTIVE"}]}}'
            )
        },
    ),
    "has a time to live": (
        undelete,
        {"DescribeTimeToLive": edited("TimeToLiveStatus", "AttributeName")},
    ),
    "has a destination": (
        undelete,
        {"DescribeKinesisStreamingDestination": edited("table1", "ACTIVE")},
    ),
    "lacks its recovery": (undelete, {"DescribeContinuousBackups": edited("ENABLED", "DISABLED")}),
    "Deny does not hold": (undelete_with_a_late_deny, {}),
    "Deny does not hold: (Get(Rec|Shard)|DescribeStream)": (
        undelete,
        dict.fromkeys(OF_STREAMS, as_administrator),
    ),
    "stream goes on": (undelete, {"GetRecords": edited('DateTime":', r"\g<0>1")}),
    "has a trigger": (undelete_with_a_trigger, {}),
    "undeleted table is listed": (undelete_but_list, {}),
    "without its key": (undelete_as_if_keyless, {}),
    "not refused for its name": (meet_namesake, {UNDELETE: ignored}),
    "not refused for a namesake": (
        meet_namesake,
        {UNDELETE: lambda send, body: send() if body["TableId"] else ignored()},
    ),
    "is not purged": (purge, {PURGE: with_request(TableId="other")}),
    "not refused for a purge": (purge, {PURGE: ignored}),
    "beyond its period": (look_at_disks, {LIST: edited('UntilDateTime":1', 'UntilDateTime":')}),
    "items are left over": (look_at_disks, UNLISTED),
    "a deleted table has replicas": (look_at_disks, UNLISTED, 3),
}


@pytest.mark.parametrize("symptom", CASES)
def test_a_broken_promise_fails_the_run(tmp_path, symptom):
    with undisturbed():
        outcome = outcome_of(Deleted(tmp_path, *CASES[symptom]))

    assert re.search(symptom, outcome.failure)


@pytest.mark.parametrize("action", [undelete, purge])
def test_the_same_run_passes_with_true_answers(tmp_path, action):
    with undisturbed():
        outcome = outcome_of(Deleted(tmp_path, action, {}))

    assert (outcome.failure, outcome.counts["ended"]) == ("", 1)


def test_an_encrypted_pool_undeletes_a_table_while_a_zone_crashes():
    steps = Step("deny", 1), Step("undelete_table", 1, 2), Step("crash_zone", 1, aim="return")
    features = "index", "encryption", "NEW_IMAGE", "transact_write", "teardown"
    outcome = simulate(Plan(1, (3,), features, {}, steps))

    assert outcome.failure == ""
    assert outcome.counts["crash_zone", "undelete_table"] and outcome.counts["Deny carried over"]
