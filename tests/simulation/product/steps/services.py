"""Steps with the services around a table: auto scaling, CloudWatch's alarms and STS's sessions."""

import asyncio
import contextlib
import json
from functools import partial

from simulation.product.client import Failed, Refused
from simulation.product.steps.kinds import operation
from simulation.product.steps.tables import CHANGE, until_active, when_free
from simulation.promise import PromiseBroken
from stator_core.services import MONITORING, SCALING
from stator_node.api.access_key_forms import AccessKey
from support.access.access_policies import allow, deny, document

MINUTE = 60


async def _read(copy, **how):
    """Return "served", the text of a refusal, or None if the request has failed otherwise."""
    table = copy.table
    body = {"TableName": table.name, "Key": table.schema.key(table.keys[0]), "ConsistentRead": True}
    try:
        await copy.region.run.client.once(copy.region, "GetItem", body, **how)
    except Failed as error:
        return str(error) if isinstance(error, Refused) else None
    return "served"


async def _read_until(scene, copy, is_so, minutes, otherwise):
    """Use the table until `is_so`. That may take so many minutes after the last fault."""
    run, began = scene.run, scene.run.now
    while not await is_so():
        if not copy.serves:
            raise Refused(f"{copy} is gone")
        since = run.now - minutes * MINUTE
        if since < began or not run.is_calm_since(since):
            run.allow_time()
        await asyncio.gather(_read(copy), _read(copy))
        await scene.client.wait(otherwise)
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def _scalable(scene, copy, member, units):
    """Provision a table for a while, with so many `units` of `member`. Yield its target's calls."""
    enough = {"ReadCapacityUnits": 900, "WriteCapacityUnits": 600}
    target = {"ServiceNamespace": "dynamodb", "ResourceId": f"table/{copy.table.name}"}
    target["ScalableDimension"] = f"dynamodb:table:{member}"
    call = partial(scene.client.call, copy.region, **target)
    async with copy.table.changing["billing"]:
        members = {"ProvisionedThroughput": enough | {member: units}}
        if indexes := (await until_active(copy)).get("GlobalSecondaryIndexes"):
            members["GlobalSecondaryIndexUpdates"] = [
                {"Update": {"IndexName": each["IndexName"], "ProvisionedThroughput": enough}}
                for each in indexes
            ]
        await copy.call("UpdateTable", BillingMode="PROVISIONED", **members)
        yield call
        await call(f"{SCALING}:DeregisterScalableTarget", done_if="NotFound")
        await when_free(copy, "UpdateTable", BillingMode="PAY_PER_REQUEST")


@operation(causes=CHANGE, weight=0.5)
async def scale_automatically(scene):
    """Have auto scaling raise a table to a minimum."""
    copy, minimum = scene.copy(lambda it: len(it.table.copies) == 1), scene.one_of((700, 1_500))
    async with _scalable(scene, copy, "WriteCapacityUnits", 600) as call:
        await call(f"{SCALING}:RegisterScalableTarget", MinCapacity=minimum, MaxCapacity=minimum)
        while (await copy.describe())["ProvisionedThroughput"]["WriteCapacityUnits"] != minimum:
            await scene.client.wait(f"auto scaling does not raise {copy}")


@operation("services", "no capacity", causes=CHANGE)
async def scale_by_policy(scene):
    """Read more than a table's one unit allows. A policy must raise it, but not past its maximum.

    Were that unit enforced, all other steps would starve for minutes.
    """
    copy, maximum = scene.copy(), scene.one_of((2, 1_000))
    metric = {"PredefinedMetricType": "DynamoDBReadCapacityUtilization"}
    tracking = {"TargetValue": 20, "PredefinedMetricSpecification": metric}

    async def is_raised():
        units = (await copy.describe())["ProvisionedThroughput"]["ReadCapacityUnits"]
        if units > maximum:
            raise PromiseBroken(f"a policy has passed its maximum: {copy} has {units}")
        return units > 1

    async with _scalable(scene, copy, "ReadCapacityUnits", 1) as call:
        await until_active(copy)
        await call(f"{SCALING}:RegisterScalableTarget", MinCapacity=1, MaxCapacity=maximum)
        await call(
            f"{SCALING}:PutScalingPolicy",
            PolicyName="reads",
            PolicyType="TargetTrackingScaling",
            TargetTrackingScalingPolicyConfiguration=tracking,
        )
        await _read_until(scene, copy, is_raised, 2, f"a policy does not raise {copy}")


@operation("services", causes=("record",))
async def raise_alarm(scene):
    """Of two alarms on a table's reads, only the one whose threshold is passed goes off."""
    copy, number = scene.copy(), next(scene.run.numbers)
    call, names = partial(scene.client.call, copy.region), [f"low{number}", f"high{number}"]
    for name, threshold in zip(names, (0, 10**9), strict=True):
        await call(
            f"{MONITORING}:PutMetricAlarm",
            AlarmName=name,
            Namespace="AWS/DynamoDB",
            MetricName="ConsumedReadCapacityUnits",
            Dimensions=[{"Name": "TableName", "Value": copy.table.name}],
            Statistic="Sum",
            Period=MINUTE,
            EvaluationPeriods=1,
            ComparisonOperator="GreaterThanThreshold",
            Threshold=threshold,
        )

    async def goes_off():
        shown = (await call(f"{MONITORING}:DescribeAlarms", AlarmNames=names))["MetricAlarms"]
        states = {each["AlarmName"]: each["StateValue"] for each in shown}
        if len(states) < len(names) or states[names[1]] == "ALARM":
            raise PromiseBroken(f"an alarm is lost or false: {states} of {copy}")
        return states[names[0]] == "ALARM"

    await _read_until(scene, copy, goes_off, 1, f"an alarm on {copy} does not go off")
    await call(f"{MONITORING}:DeleteAlarms", AlarmNames=names, done_if="NotFound")


@operation("services", causes=("record",), weight=2)
async def use_session(scene):
    """Every gateway takes a role's sessions, keeps their policies, and then learns of a Deny."""
    copy, role = scene.copy(), {"RoleName": f"role{next(scene.run.numbers)}"}
    if copy.region.generation and {"lose_region", "lose_two_copies"} & set(scene.run.under_way):
        raise Refused("the pool's restore ends the sessions that were begun before it")
    call, account = partial(scene.client.call, copy.region), copy.arn.split(":")[4]
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": account}}
    made = await call("iam:CreateRole", **role, AssumeRolePolicyDocument=json.dumps(trust))
    give = partial(call, "iam:PutRolePolicy", **role, PolicyName="own")

    async def session(action):
        asked = {"RoleSessionName": "session", "Policy": document(allow(action))}
        got = await call("sts:AssumeRole", RoleArn=made["Arn"], **asked, retry_if="AccessDenied")
        return AccessKey(got["AccessKeyId"], got["SecretAccessKey"], got["SessionToken"])

    async def everywhere(wanted):
        for gateway in copy.region.gateways:
            read = partial(_read, copy, gateway=gateway)
            while copy.serves and wanted not in str(said := await read(key=reader)):
                await scene.client.wait(f"a session gets {said} at {gateway}, not {wanted}")
            if await read(key=scanner) == "served":
                raise PromiseBroken(f"a session has passed its policy: {copy} at {gateway}")

    await give(PolicyDocument=document(allow()))
    reader, scanner = await session("dynamodb:GetItem"), await session("dynamodb:Scan")
    await everywhere("served")
    await scene.a_while()
    await everywhere("served")  # Gateways and supervisors may have been replaced since.
    await give(PolicyDocument=document(allow(), deny("dynamodb:GetItem")))
    await everywhere("explicit deny")
