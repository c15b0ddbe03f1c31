"""Steps whose requests race on a table of their own, which the ledger could not follow.

Each request is sent once, so a step knows which ones may have had an effect.
"""

import asyncio
import contextlib
import itertools
from collections.abc import Callable
from math import inf
from typing import NamedTuple

from simulation.product.client import Failed, Refused, Unknown
from simulation.product.ledger import Copy, Table
from simulation.product.steps import tables
from simulation.product.steps.kinds import fault, operation
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_PARTITION

DEFINITION = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}
VALUES = tables.VIEWS  # They also serve as the names of attributes, and as the values of a tag.
PAUSE_SECONDS = 0.02, 0.5  # between the first requests, and at most
TOKEN_SECONDS = 120  # of its ten minutes, since clocks may be wrong
UNSUPERVISED_SECONDS = 6
STALL_SECONDS = 12  # until a supervisor leads again, and then longer than a DescribeTable waits
DELAY_SECONDS = 1.0  # shorter than a node keeps a silent connection


class Setting(NamedTuple):
    changed_by: str
    shown_by: str
    members: Callable[[str], dict]
    is_set_once: bool = True  # A second change is refused.


SETTINGS = (
    Setting(
        "UpdateTable",
        "DescribeTable",
        lambda it: {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": it}},
    ),
    Setting(
        "UpdateTimeToLive",
        "DescribeTimeToLive",
        lambda it: {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": it}},
    ),
    Setting(
        "TagResource",
        "ListTagsOfResource",
        lambda it: {"Tags": [{"Key": "raced", "Value": it}]},
        is_set_once=False,
    ),
)


class Sent(NamedTuple):
    """A request that was not refused. `ended` is infinite if its outcome is unknown."""

    value: str
    began: float
    ended: float


def possible_values(changes, *, is_set_once):
    """Return what a setting may show after these changes, where None is its first state."""
    answered = [each for each in changes if each.ended < inf]
    if not answered:
        return {None, *(each.value for each in changes)}
    if is_set_once:
        return {answered[0].value} if len(answered) == 1 else set()
    return {it.value for it in changes if all(each.began <= it.ended for each in answered)}


def wrong_keys(found, puts, creation):
    """A new table has no put that ended before its creation, and all that began after it."""
    possible = {it.value for it in puts if it.ended >= creation.began}
    sure = {it.value for it in puts if creation.ended < it.began and it.ended < inf}
    return (found - possible) | (sure - found)


def _target(copy, name):
    return {"ResourceArn": copy.arn} if "Tag" in name else {"TableName": copy.table.name}


async def _send(copy, name, body, value=""):
    """Return a list with the request, or an empty one if it has surely had no effect."""
    run, began = copy.region.run, copy.region.run.now
    try:
        await run.client.once(copy.region, name, _target(copy, name) | body)
    except Failed as error:
        run.client.waiting[asyncio.current_task()] = run.now, str(error)
        return [Sent(value, began, inf)] * isinstance(error, Unknown)
    return [Sent(value, began, run.now)]


def _pause(number):
    return asyncio.sleep(min(PAUSE_SECONDS[0] * 1.1**number, PAUSE_SECONDS[1]))


async def _insist(copy, name, body, check):
    for number in itertools.count():
        check()
        if sent := await _send(copy, name, body):
            break
        await _pause(number)
    if sent[0].ended == inf:
        raise Refused(f"a {name} may still arrive")
    return sent[0]


async def _shown(copy, setting):
    call, name = copy.region.run.client.call, setting.shown_by
    shown = str(await call(copy.region, name, **_target(copy, name)))
    return next((each for each in VALUES if repr(each) in shown), None)


async def _race_changes(scene, copy, setting, check):
    async def change(value):
        await asyncio.sleep(scene.chance.random() * scene.one_of((0, 0.005, 0.1)))
        return await _send(copy, setting.changed_by, setting.members(value), value)

    changes = [it for each in await asyncio.gather(*map(change, VALUES)) for it in each]
    possible = possible_values(changes, is_set_once=setting.is_set_once)
    await tables.until_active(copy)
    while (shown := await _shown(copy, setting)) not in possible:  # A gateway may lag.
        check()
        await scene.client.wait(f"racing changes leave a wrong setting: {shown} after {changes}")
    scene.run.counts["racing change accepted"] += len(changes)
    return changes


async def _recreate(scene, copy, check):
    puts, until, old_id = [], inf, copy.table_id

    async def write():
        for number in itertools.takewhile(lambda _: scene.run.now < until, itertools.count()):
            key = str(number)
            puts.extend(await _send(copy, "PutItem", {"Item": {"pk": {"S": key}}}, key))
            await _pause(number)

    writing = scene.run.start(write())
    try:
        await asyncio.sleep(0.05)
        await _insist(copy, "DeleteTable", {}, check)
        creation = await _insist(copy, "CreateTable", DEFINITION, check)
        await tables.until_active(copy)
    finally:
        until = scene.run.now + PAUSE_SECONDS[1]
    await asyncio.wait([writing])
    found = {each["pk"]["S"] for each in await copy.scan(ConsistentRead=True)}
    check()
    if (wrong := wrong_keys(found, puts, creation)) or copy.table_id == old_id:
        raise PromiseBroken(f"a new table is mixed up with the old: {wrong} of {puts}, {creation}")
    scene.run.counts["put into a recreated table"] += len(found)


async def _own_table(run, region):
    """Create a table. Return it, and a check that raises Refused after a disaster."""
    copy, began = Copy(Table(f"table{next(run.numbers)}", None, region, []), region), run.now

    def check():
        if run.is_replaced(region, copy.table.name, began):
            raise Refused("a disaster has taken the table")

    await _insist(copy, "CreateTable", DEFINITION, check)
    await tables.until_active(copy)
    return copy, check


@operation(causes=tables.CHANGE, weight=0.7)
async def race_on_one_name(scene):
    """Race changes of one setting. Then delete and create the table at once, amid puts."""
    region, setting = scene.region(), scene.one_of(SETTINGS)
    copy, check = await _own_table(scene.run, region)
    changes = await _race_changes(scene, copy, setting, check)
    await _recreate(scene, copy, check)
    shown = await _shown(copy, setting)
    check()
    if shown not in {None, *(each.value for each in changes if each.ended == inf)}:
        raise PromiseBroken(f"a new table has the old one's setting: {shown} of {copy}")


async def _failure(run, gateway, body):
    try:
        await run.client.once(gateway.region, "TransactWriteItems", body, gateway=gateway)
    except Failed as error:
        return str(error)
    return ""


def _count(copy, key):
    one = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
    return {"Update": {"TableName": copy.table.name, "Key": {"pk": {"S": key}}} | one}


@operation(causes=("prepare", "commit"), weight=0.7)
async def reuse_a_token(scene):
    """Other requests race for one token. Then the winner is repeated after a table's recreation."""
    run, region = scene.run, scene.region()
    first, check_first = await _own_table(run, region)
    second, check_second = await _own_table(run, region)
    began, keys = run.now, ("a", "b", "c")

    def check():
        check_first()
        check_second()

    async def transact(key):
        body = {"TransactItems": [_count(first, key), _count(second, key)]}
        body["ClientRequestToken"] = second.table.name
        await asyncio.sleep(scene.chance.random() * scene.one_of((0, 0.005, 0.5)))
        try:
            await run.client.call(region, "TransactWriteItems", check=check, **body)
        except Refused as error:
            if "IdempotentParameterMismatch" not in str(error):
                raise
            return []
        return [key]

    async def check_counts(winners):
        found = {it["pk"]["S"]: it["n"]["N"] for it in await second.scan(ConsistentRead=True)}
        check()
        if run.now > began + TOKEN_SECONDS:
            raise Refused("the token may have expired")
        if len(winners) != 1 or found != {winners[0]: "1"}:
            raise PromiseBroken(f"a token does not count once: {winners} have written {found}")

    answers = await asyncio.gather(*map(transact, keys), return_exceptions=True)
    for error in (each for each in answers if isinstance(each, BaseException)):
        raise error
    if not (winners := [key for each in answers for key in each]) and run.faults:
        raise Refused("each request has met the claim of another that a fault has aborted")
    await check_counts(winners)
    await _insist(first, "DeleteTable", {}, check)
    await _insist(first, "CreateTable", DEFINITION, check)
    await tables.until_active(first)
    await check_counts(await transact(winners[0]))
    run.counts["token repeated after a recreation"] += 1


@fault("pool", "second gateway", weight=0.7)
async def delay_a_decision(scene):
    """A lost gateway's transaction arrives after its retry was cancelled, when it could commit."""
    run, region = scene.run, scene.region(lambda it: len(it.gateways) > 1)
    copy, check = await _own_table(run, region)
    slow, other = scene.chance.sample(region.gateways, 2)
    item = {"TableName": copy.table.name, "Item": {"pk": {"S": "a"}}}
    delete = {"TableName": copy.table.name, "Key": item["Item"]}
    actions = [{"Delete": delete | {"ConditionExpression": "attribute_exists(pk)"}}]
    body = {"TransactItems": actions, "ClientRequestToken": copy.table.name}
    await _failure(run, slow, {"TransactItems": actions})  # so that it knows the leader

    scene.victims.append(slow)
    until = run.now + DELAY_SECONDS + 0.5
    for each in region.processes("node"):
        run.world.network.clog(slow.name, each.name, DELAY_SECONDS)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(0.1):
            raise Refused(f"it was not delayed: {await _failure(run, slow, body)}")
    with slow.down(power=True):  # A living gateway would reset its silent connections.
        try:
            if "TransactionCanceled" not in (retry := await _failure(run, other, body)):
                raise Refused(f"another fault has come between: {retry}")
            await run.client.once(region, "PutItem", item, gateway=other)
        except Failed as error:
            raise Refused(str(error)) from None
        await asyncio.sleep(until - run.now)
    found = await run.client.call(region, "GetItem", ConsistentRead=True, **delete)
    check()
    if "Item" not in found:
        raise PromiseBroken(f"a cancelled transaction has taken effect: {copy}")
    run.counts["cancelled after a delayed decision"] += 1


def _partitions_of(copy):
    """Return a partition's id for each of the table's replicas."""
    replicas = [it for each in copy.region.processes("node") for it in each.replicas if it.state]
    return [it.partition_id for it in replicas if it.state.table.name == copy.table.name]


async def _describe_amid_stall(copy, partition_id, seconds):
    region, until = copy.region, copy.region.run.now + seconds
    region.stalled.append(partition_id)
    try:
        while region.run.now < until:
            await _send(copy, "DescribeTable", {})
            await asyncio.sleep(PAUSE_SECONDS[1])
    finally:
        region.stalled.remove(partition_id)


@fault("pool", causes=("restart",), weight=0.5)
async def interrupt_a_creation(scene):
    """Once a new table serves, nobody can read its record. Then it loses its own leader."""
    run, region = scene.run, scene.pool()
    copy = Copy(Table(f"table{next(run.numbers)}", None, region, []), region)
    scene.victims += region.processes()
    async with scene.within(10):
        await _insist(copy, "CreateTable", DEFINITION, lambda: None)
        while len(partitions := _partitions_of(copy)) < 2:  # noqa: ASYNC110
            await asyncio.sleep(PAUSE_SECONDS[0])
    with contextlib.ExitStack() as stack:
        for each in region.processes("supervisor"):
            stack.enter_context(each.down())
        await _describe_amid_stall(copy, SYSTEM_PARTITION, UNSUPERVISED_SECONDS)
    await _describe_amid_stall(copy, partitions[0], STALL_SECONDS)
