"""Steps that take a user's access away, and try whether that holds.

A Deny must hold within five seconds at each gateway that reaches a supervisor, also while it
reaches no storage node or leader. That gateway must never go back. A restored pool must have the
Denies from before its instant, unless it warns.
"""

import asyncio
import contextlib
import json
import re
from functools import partial

from simulation.product.client import Failed
from simulation.product.deployment import CACHE_PORT, HTTP_PORT
from simulation.product.ledger import Denial
from simulation.product.steps import tables
from simulation.product.steps.kinds import fault, operation
from simulation.promise import PromiseBroken
from stator_node.api.access_key_forms import AccessKey

# In this time a gateway that reaches a working supervisor must learn of a Deny.
DENY_SECONDS = 5
ACCOUNT_SECONDS = 1.5  # By then a gateway usually knows the restored users.
LIFT_SECONDS, LIFTS_MAX = 0.02, 200
# A node that is simply gone does not excuse a late Deny. A network or a disk that misbehaves does.
CLEAN_FAULTS = (
    "lose_majority",
    "stall_partition",
    "lose_node",
    "lose_disk",
    "store_outage",
    "function_outage",
    "deny_beside_a_cut_gateway",
)
CUT_SECONDS_MAX = 20


def _policy(effect, **more):
    statement = {"Effect": effect, "Action": "dynamodb:*", "Resource": "*", **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def _of_table(copy):
    """Return a request of each kind. None of them would change an item."""
    name, key = copy.table.name, copy.table.schema.key("nobody")
    table, item = {"TableName": name}, {"TableName": name, "Key": key}
    never = {"ConditionExpression": "attribute_exists(pk)"}
    query = {"KeyConditionExpression": "pk = :k", "ExpressionAttributeValues": {":k": key["pk"]}}
    return [
        ("GetItem", table | {"Key": copy.table.schema.key(copy.table.keys[0])}),
        ("Query", table | query),
        ("Scan", table),
        ("BatchGetItem", {"RequestItems": {name: {"Keys": [key]}}}),
        ("TransactGetItems", {"TransactItems": [{"Get": item}]}),
        ("ExecuteStatement", {"Statement": f'SELECT * FROM "{name}"'}),
        ("PutItem", table | never | {"Item": key}),
        ("UpdateItem", item | never | {"UpdateExpression": "REMOVE body"}),
        ("DeleteItem", item | never),
        ("BatchWriteItem", {"RequestItems": {name: [{"DeleteRequest": {"Key": key}}]}}),
        ("TransactWriteItems", {"TransactItems": [{"Delete": item | never}]}),
        ("DescribeTable", table),
        ("UpdateTable", table | {"DeletionProtectionEnabled": False}),
        ("CreateBackup", table | {"BackupName": "denied"}),
        ("ListTagsOfResource", {"ResourceArn": copy.arn}),
    ]


async def _of_stream(scene, copy, arn):
    call, stream = partial(scene.client.call, copy.region), {"StreamArn": arn}
    shard = scene.one_of((await call("DescribeStream", **stream))["StreamDescription"]["Shards"])
    place = stream | {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
    iterator = await call("GetShardIterator", **place)
    return [("GetRecords", iterator), ("GetShardIterator", place), ("DescribeStream", stream)]


def _is_in_force(copy, denial):
    """A stream's Deny outlasts the stream's end and its table's."""
    if any(each is denial for each in copy.stream_denials.values()):
        return copy.serves or copy in copy.table.deleted
    return (copy.serves or copy.is_returning) and copy.denial is denial


async def try_everywhere(run, copy):
    denials = [it for it in (copy.denial, *copy.stream_denials.values()) if it]
    await asyncio.gather(
        *(_try(run, copy, it, at) for it in denials for at in copy.region.gateways)
    )


async def _try(run, copy, denial, gateway, request=None):
    """Ask as the denied user. A gateway that has once enforced the Deny must never go back."""
    if not _is_in_force(copy, denial):
        return
    must_deny, chance = gateway in denial.gateways, run.world.random
    name, body = request or chance.choice(denial.requests) if must_deny else denial.requests[0]
    port = chance.choice((HTTP_PORT, CACHE_PORT)) if "cache" in run.plan.features else HTTP_PORT
    try:
        await run.client.once(copy.region, name, body, gateway=gateway, port=port, key=denial.key)
    except Failed as error:
        if "explicit deny" in str(error):
            denial.gateways.add(gateway)
        if "ConditionalCheckFailed" not in str(error):
            return
    if must_deny and _is_in_force(copy, denial):
        raise PromiseBroken(f"an acknowledged Deny does not hold: {name} of {copy} at {gateway}")


async def _watch(run, copy, denial, gateway, user):
    """Read until the Deny must hold at this gateway, and then once more."""
    since = run.now
    while copy.serves and gateway not in denial.gateways:
        try:
            async with asyncio.timeout(1):
                await run.client.once(copy.region, "iam:GetUser", user, gateway=gateway)
        except Failed, TimeoutError:
            since = run.now
        if run.now - since > DENY_SECONDS and run.is_calm_since(
            run.now - DENY_SECONDS, CLEAN_FAULTS
        ):
            denial.gateways.add(gateway)
        run.start(_try(run, copy, denial, gateway))
        await run.client.wait(f"{gateway} reaches no supervisor")


@contextlib.contextmanager
def denied_from_the_start(old, new):
    """Try a table's Deny on the table that it becomes, all through its undeletion or recovery."""
    run, new.is_returning = new.region.run, True

    async def keep_trying():
        pause = 0.002
        while new.is_returning:
            run.start(try_everywhere(run, new))
            await asyncio.sleep(pause := min(1.0, 1.3 * pause))

    if denial := old.denial:
        new.arn = old.arn.removesuffix(old.table.name) + new.table.name
        new.denial = denial._replace(gateways={*denial.gateways}, requests=_of_table(new))
        run.start(keep_trying())
        run.counts["Deny carried over"] += 1
    try:
        yield
    finally:
        new.is_returning = False


def forget_later_denials(copy, until):
    if copy.denial and copy.denial.made_at > until:
        copy.denial = None
    copy.stream_denials = {arn: it for arn, it in copy.stream_denials.items() if it.made_at < until}


async def deny_new_stream(scene, kept, new):
    """Demand of an undeleted or recovered table's stream the Deny of the one that was on."""
    for denial in filter(None, map(kept.copy.stream_denials.get, kept.streams)):
        if stream := await tables.note_stream(new):
            requests = await _of_stream(scene, new, stream.arn)
            gateways = {*denial.gateways}
            new.stream_denials[stream.arn] = denial._replace(gateways=gateways, requests=requests)


async def try_to_lift(region, source, has_ended):
    """As the denied user, try to delete a lost table's policy while `region` restores it."""
    for _ in range(LIFTS_MAX if source.denial else 0):
        await asyncio.sleep(LIFT_SECONDS)
        if has_ended.is_set():
            return
        with contextlib.suppress(Failed):
            body = {"ResourceArn": source.arn}
            await region.run.client.once(
                region, "DeleteResourcePolicy", body, key=source.denial.key
            )


async def demand_of_restored(region, source):
    """Demand of a restored pool that it refuses the user whom a lost table denied."""
    region.run.counts["Deny restored"] += 1
    await asyncio.sleep(ACCOUNT_SECONDS)
    name, body = source.denial.requests[0]
    with contextlib.suppress(Failed):
        await region.run.client.once(region, name, body, key=source.denial.key)
        raise PromiseBroken(f"a restored pool lacks an acknowledged Deny: {source}")


async def _new_user(scene, region, denied=None):
    """Return the name as a request's member, the ARN and the key of a user.

    The user may do all, except to the resource `denied`.
    """
    user = {"UserName": f"user{next(scene.run.numbers)}"}
    call = partial(scene.client.call, region, **user)
    arn = (await call("iam:CreateUser"))["Arn"]
    await call("iam:PutUserPolicy", PolicyName="Allow", PolicyDocument=_policy("Allow"))
    if denied:
        document = _policy("Deny", Resource=denied)
        await call("iam:PutUserPolicy", PolicyName="Deny", PolicyDocument=document)
    made = await call("iam:CreateAccessKey")
    return user, arn, AccessKey(made["AccessKeyId"], made["SecretAccessKey"])


async def _try_renaming(run, region, user):
    """Ask for another ARN. Whatever the answer is, the Deny must go on holding."""
    with contextlib.suppress(Failed):
        await run.client.once(region, "iam:UpdateUser", user | {"NewPath": "/moved/"})


@operation(causes=("description",), weight=2)
async def deny(scene, copy=None):
    """Deny a new user by the table's policy, by a tag of the table, or by the user's own policy."""
    run, copy = scene.run, copy or scene.copy()
    user, arn, key = await _new_user(scene, copy.region)
    name, call = user["UserName"], partial(scene.client.call, copy.region)

    async def give(effect, **more):
        document = _policy(effect, **more)
        await call("iam:PutUserPolicy", **user, PolicyName=effect, PolicyDocument=document)

    async with copy.table.changing["policy"]:
        copy.denial = None
        if scene.maybe(0.6):
            document = _policy("Deny", Principal={"AWS": arn}, Resource=copy.arn)
            await call("PutResourcePolicy", ResourceArn=copy.arn, Policy=document)
            run.start(_try_renaming(run, copy.region, user))
        elif scene.maybe():
            await give("Deny", Condition={"StringEquals": {"aws:ResourceTag/bans": name}})
            await call("TagResource", ResourceArn=copy.arn, Tags=[{"Key": "bans", "Value": name}])
        else:
            await give("Deny")
        copy.denial = denial = Denial(key, set(), _of_table(copy), run.now)
        await asyncio.gather(*(_watch(run, copy, denial, it, user) for it in copy.region.gateways))


@fault("pool", "second gateway", causes=("description",))
async def deny_beside_a_cut_gateway(scene):
    """A gateway reaches the supervisors, but no storage node."""
    run, copy = scene.run, scene.copy(lambda it: it.region.size > 1)
    scene.victims.append(gateway := scene.one_of(copy.region.gateways))
    links = [(gateway, each) for each in copy.region.processes("node")]
    with contextlib.ExitStack() as stack:
        stack.enter_context(run.harm("isolate", [gateway]))
        stack.enter_context(run.cutting(links, run.world.network.cut))
        run.client.avoided.append(gateway)
        stack.callback(run.client.avoided.remove, gateway)
        async with scene.within(CUT_SECONDS_MAX):
            await deny(scene, copy)
            if denial := copy.denial:
                tries = (_try(run, copy, denial, gateway, it) for it in denial.requests)
                await asyncio.gather(*tries)


@operation(causes=("description",))
async def deny_stream(scene, copy=None):
    """Deny a new user by the policy of a stream."""
    run, copy = scene.run, copy or scene.copy()
    stream = scene.one_of(filter(None, [await tables.with_stream(scene, copy)]))
    user, arn, key = await _new_user(scene, copy.region)
    requests = await _of_stream(scene, copy, stream.arn)
    document = _policy("Deny", Principal={"AWS": arn}, Resource=stream.arn)
    async with copy.table.changing["policy"]:
        copy.stream_denials.pop(stream.arn, None)
        await scene.client.call(
            copy.region, "PutResourcePolicy", ResourceArn=stream.arn, Policy=document
        )
        copy.stream_denials[stream.arn] = denial = Denial(key, set(), requests, run.now)
        await asyncio.gather(*(_watch(run, copy, denial, it, user) for it in copy.region.gateways))


@operation("regions", weight=0.5)
async def deny_from_elsewhere(scene):
    """Ask another Region to merge with a denied table. Without AcceptLoss nothing can change."""
    copy = scene.copy()
    region, name = copy.region, copy.table.name
    other = scene.one_of(it for it in scene.run.regions if it is not region and not it.is_lost)
    # A Deny of this one name would rightly keep the table from being undeleted under another.
    _, _, key = await _new_user(scene, region, f"arn:aws:dynamodb:{region.name}:*:table/table*")
    await asyncio.sleep(2)  # until most gateways know the key
    body = {"TableName": name, "Action": "MERGE", "RegionName": region.name}
    try:
        await scene.client.once(region, "StatorUpdateReplication", body, key=key, signed=other)
    except Failed as error:
        if re.match("ValidationException|ResourceNotFoundException", str(error)):
            raise PromiseBroken(f"a Deny does not hold in {other}: {error}") from None
        scene.run.counts["Deny held elsewhere"] += "explicit deny" in str(error)


@fault("audit", weight=0.5)
async def audit_outage(scene):
    failing = scene.region().outside.failing
    failing["audit"] = scene.one_of((0.3, 1))
    await scene.a_while()
    failing["audit"] = 0
