"""Steps that create, change and delete tables, and that write to them in unusual ways."""

import asyncio
import contextlib
from math import inf

from simulation.product import items
from simulation.product.client import Refused
from simulation.product.judge import active_indexes
from simulation.product.ledger import CLOCK_SECONDS, Copy, Expiring, Period, Stream, Table, Trigger
from simulation.product.outside import FUNCTIONS, TABLE_KEY
from simulation.product.steps.kinds import operation
from simulation.product.workload import Request, insist
from support.vectors import vector_index

VIEWS = ("KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES")
OF_ONE_KEY = ("constant", "rank")
INDEXES = (("group",), ("group", "rank"), OF_ONE_KEY, ("rank", "name"))
PROJECTIONS = (
    {"ProjectionType": "ALL"},
    {"ProjectionType": "KEYS_ONLY"},
    {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["value"]},
)
OWN_KEY = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": TABLE_KEY}
LARGE_RETRY_SECONDS = 8  # Each attempt may take a second of CPU time.
SLOW_CALL_SECONDS = 4
CHANGE = ("description", "record")
FILL = ("description", "description", "backfill", "files", "record")


def _key_schema(names):
    return [
        {"AttributeName": a, "KeyType": b} for a, b in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def _index(scene, names):
    index = {"IndexName": "by-" + "-".join(names), "KeySchema": _key_schema(names)}
    return index | {"Projection": scene.one_of(PROJECTIONS)}


def _definitions(schema, names):
    types = schema.key_types | items.INDEX_KEYS
    return [{"AttributeName": it, "AttributeType": types[it]} for it in dict.fromkeys(names)]


def new_table(scene, region):
    schema = items.Schema(scene.one_of("SSNB"), scene.one_of((0, 0, 1, 7)), scene.maybe(0.1))
    count = 10 if schema.has_longest_keys else scene.one_of((10, 40, 40, 100))
    cold = [f"cold{number}" for number in range(count)]
    return Table(scene.run.new_table_name(), schema, region, cold)


def definition(scene, table, *, may_have_local_index=True):
    names = list(table.schema.key_types)
    body = {"KeySchema": _key_schema(names), "BillingMode": "PAY_PER_REQUEST"}
    if "index" in scene.run.plan.features:
        body["GlobalSecondaryIndexes"] = [_index(scene, keys := scene.one_of(INDEXES))]
        names += keys
    if "index of one key" in scene.run.plan.features and OF_ONE_KEY[0] not in names:
        body.setdefault("GlobalSecondaryIndexes", []).append(_index(scene, OF_ONE_KEY))
        names += OF_ONE_KEY
    if table.schema.collections and may_have_local_index and scene.maybe(0.4):
        body["LocalSecondaryIndexes"] = [_index(scene, ("pk", "rank"))]
        names.append("rank")
    if "encryption" in scene.run.plan.features and scene.maybe():
        body["SSESpecification"] = OWN_KEY
    return body | {"AttributeDefinitions": _definitions(table.schema, names)}


def unfinished(described):
    """Return the statuses of a table, its indexes and its replicas that are not ACTIVE."""
    indexes = described.get("GlobalSecondaryIndexes", []) + described.get("VectorIndexes", [])
    statuses = {"table": described["TableStatus"]}
    statuses |= {each["IndexName"]: each["IndexStatus"] for each in indexes}
    statuses |= {it["RegionName"]: it["ReplicaStatus"] for it in described.get("Replicas", ())}
    return {name: status for name, status in statuses.items() if status != "ACTIVE"}


async def until_active(copy):
    """Wait for the table itself, and return its description."""
    while "table" in unfinished(described := await copy.describe()):
        await copy.region.run.client.wait(f"{copy} is {described['TableStatus']}")
    copy.arn, copy.table_id = described["TableArn"], described["TableId"]
    return described


async def note_stream(copy):
    """Return the stream that is on, if any. The caller keeps others from changing it."""
    described = await until_active(copy)
    if not described.get("StreamSpecification", {}).get("StreamEnabled"):
        return None
    arn, view = described["LatestStreamArn"], described["StreamSpecification"]["StreamViewType"]
    return copy.streams.setdefault(arn, Stream(arn, view, Period(copy.region.run.now)))


async def open_to_clients(copy, *, stays=False):
    """`stays`: it was leaving. Another step may delete a replica that neither leaves nor serves."""
    try:
        await note_stream(copy)
    finally:
        if not asyncio.current_task().cancelling():  # Or it would pass for being deleted.
            copy.is_leaving &= not stays
    run, table = copy.region.run, copy.table
    if table not in run.tables:
        run.tables.append(table)
    if copy not in table.copies:
        table.copies.append(copy)
    copy.serves = not (copy.is_lost or copy.is_leaving or copy.region.is_lost)
    copy.opened_at = min(copy.opened_at, run.now)
    active_indexes.watch_first_indexes(run, copy)


async def until_gone(copy):
    with contextlib.suppress(Refused):
        while described := await copy.describe():
            await copy.region.run.client.wait(f"{copy} is still {described['TableStatus']}")
    if copy in copy.table.copies:
        copy.table.copies.remove(copy)


async def when_free(copy, name, **body):
    """Send a change again while the table is busy with another."""
    return await copy.call(name, retry_if="InUse", **body)


@operation(causes=("election", "record"), weight=0.5)
async def create_table(scene, region=None, allowed_views=VIEWS, table=None):
    table = table or new_table(scene, region or scene.region())
    copy, body = Copy(table, table.home), definition(scene, table)
    if views := [each for each in allowed_views if each in scene.run.plan.features]:
        body["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": scene.one_of(views)}
    await copy.call("CreateTable", done_if="ResourceInUse", **body)
    await open_to_clients(copy)
    scene.run.focus = copy
    if "expiring items" in scene.run.plan.features and scene.maybe(0.7):
        await toggle_time_to_live(scene, copy)
    for at in range(0, len(table.cold), 25):
        await insist(scene.run, copy, scene.chance, "batch_write", table.cold[at : at + 25])
    return copy


async def without_replicas(scene):
    """Choose a table of one Region, or create one."""
    if not scene.run.copies(lambda it: len(it.table.copies) == 1):
        await create_table(scene)
    return scene.copy(lambda it: len(it.table.copies) == 1)


@operation(causes=FILL, weight=2)
async def change_index(scene):
    copy, keys = scene.copy(), scene.one_of(INDEXES)
    there = (await copy.describe()).get("GlobalSecondaryIndexes", ())
    if any(each["KeySchema"] == _key_schema(keys) or scene.maybe(0.2) for each in there):
        change = {"Delete": {"IndexName": scene.one_of(there)["IndexName"]}}
        copy.table.dropped_indexes.add(change["Delete"]["IndexName"])
        await active_indexes.read_index(scene.run, copy, change["Delete"]["IndexName"])
    else:
        change = {"Create": _index(scene, keys)}
    defined = {"AttributeDefinitions": _definitions(copy.table.schema, keys)}
    more = defined if "Create" in change else {}
    run, asked_at = scene.run, scene.run.now
    await copy.call("UpdateTable", GlobalSecondaryIndexUpdates=[change], **more)
    if made := change.get("Create"):
        run.start(active_indexes.watch_new_index(run, copy, made["IndexName"], asked_at))
    await until_active(copy)


@operation(causes=FILL, weight=0.5)
async def change_vector_index(scene):
    copy = scene.copy()
    change = {"Create": vector_index(distance="EUCLIDEAN", Projection=PROJECTIONS[2])}
    if (await copy.describe()).get("VectorIndexes"):
        change = {"Delete": {"IndexName": "near"}}
        copy.table.dropped_indexes.add("near")
    await copy.call("UpdateTable", VectorIndexUpdates=[change])
    await until_active(copy)


async def _switch_stream(scene, copy):
    wanted = {"StreamEnabled": True, "StreamViewType": scene.one_of(VIEWS)}
    if stream := await note_stream(copy):
        wanted = {"StreamEnabled": False}
        stream.period.ended = min(stream.period.ended, scene.run.now)
    await copy.call("UpdateTable", StreamSpecification=wanted)
    return await note_stream(copy)


async def with_stream(scene, copy):
    """Return the stream that is on, or switch one on."""
    async with copy.table.changing["stream"]:
        return await note_stream(copy) or await _switch_stream(scene, copy)


@operation(causes=CHANGE)
async def switch_stream(scene):
    copy = scene.copy(lambda it: len(it.table.copies) == 1)
    async with copy.table.changing["stream"]:
        await _switch_stream(scene, copy)


async def _add_trigger(scene, copy, groups):
    stream = await with_stream(scene, copy)
    function = scene.one_of(FUNCTIONS if stream else ())
    position = scene.one_of(("TRIM_HORIZON", "LATEST", "EXISTING_ITEMS"))
    made = await scene.client.call(
        copy.region,
        "lambda:POST",
        EventSourceArn=stream.arn,
        FunctionName=function,
        StartingPosition=position,
        BatchSize=scene.one_of((3, 100)),
        ParallelizationFactor=scene.one_of(groups),
        BisectBatchOnFunctionError=scene.maybe(),
    )
    return stream, Trigger(made["UUID"], position, scene.run.now)


@contextlib.asynccontextmanager
async def ended_stream_with_paused_trigger(scene, copy):
    """The trigger begins with the existing items, and is enabled afterwards."""
    await _write_at_once(scene, copy, copy.table.cold)
    stream, call = await with_stream(scene, copy), scene.client.call
    function, position = scene.one_of(FUNCTIONS if stream else ()), "EXISTING_ITEMS"
    asked = {"FunctionName": function, "StartingPosition": position, "Enabled": False}
    made = await call(copy.region, "lambda:POST", EventSourceArn=stream.arn, **asked)
    trigger = Trigger(made["UUID"], position, scene.run.now)
    with contextlib.suppress(Refused):  # Left paused, it would hold back all later splits.
        async with copy.table.changing["stream"]:
            if len(copy.table.copies) == 1 and await note_stream(copy) is stream:
                await _switch_stream(scene, copy)
    yield
    await call(copy.region, f"lambda:PUT {trigger.uuid}", Enabled=True)
    stream.triggers.append(trigger)


@operation(causes=(*CHANGE, "delivery"))
async def change_trigger(scene):
    """Add a trigger, and perhaps pause, regroup or delete it after a while."""
    copy, call = scene.copy(), scene.client.call
    stream, trigger = await _add_trigger(scene, copy, (1, 1, 4))
    if scene.maybe(0.4):
        for is_enabled in (False, True):
            await scene.a_while()
            await call(copy.region, f"lambda:PUT {trigger.uuid}", Enabled=is_enabled)
    if scene.maybe(0.4):
        await scene.a_while()
        groups = scene.one_of((1, 2, 3))
        await call(copy.region, f"lambda:PUT {trigger.uuid}", ParallelizationFactor=groups)
    if scene.maybe(0.2):
        await call(copy.region, f"lambda:DELETE {trigger.uuid}")
    else:
        stream.triggers.append(trigger)


@operation(causes=(*CHANGE, "delivery"), weight=0.5)
async def regroup_amid_a_call(scene):
    """Change a trigger's groups, and change them back while one of its calls goes on."""
    copy, groups = scene.copy(), scene.one_of((2, 4))
    stream, trigger = await _add_trigger(scene, copy, (groups,))
    copy.region.outside.slow_calls.append(SLOW_CALL_SECONDS)
    await _write_at_once(scene, copy, copy.table.cold)
    for each in (1, groups):
        await asyncio.sleep(SLOW_CALL_SECONDS / 4)
        await scene.client.call(
            copy.region, f"lambda:PUT {trigger.uuid}", ParallelizationFactor=each
        )
    stream.triggers.append(trigger)
    await _write_at_once(scene, copy, copy.table.cold)


async def _until_destination(copy, arn, status):
    while copy in copy.table.copies:  # Later its name may be another table's.
        (_, shown) = (await copy.call("DescribeKinesisStreamingDestination")).values()
        if any((it["StreamArn"], it["DestinationStatus"]) == (arn, status) for it in shown):
            return
        await copy.region.run.client.wait(f"a destination is not {status}: {copy}: {shown}")


@operation(causes=(*CHANGE, "delivery"))
async def change_destination(scene):
    """Send the table's changes to a new Kinesis stream, instead of the previous one."""
    run, copy = scene.run, scene.copy()
    arn = f"arn:aws:kinesis:{copy.region.name}:111122223333:stream/s{next(run.numbers)}"
    async with copy.table.changing["destination"]:
        if old := copy.destination:
            copy.destination = None
            await copy.call("DisableKinesisStreamingDestination", StreamArn=old.arn)
            await _until_destination(copy, old.arn, "DISABLED")
        precision = {"ApproximateCreationDateTimePrecision": "MICROSECOND"}
        body = {"StreamArn": arn, "EnableKinesisStreamingConfiguration": precision}
        await copy.call("EnableKinesisStreamingDestination", **body)
        await _until_destination(copy, arn, "ACTIVE")
        copy.destination = Stream(arn, "NEW_AND_OLD_IMAGES", Period(run.now))


async def toggle_time_to_live(scene, copy):
    """Switch it off, or on with one of the attributes. Of two Regions, the later one wins."""
    run, region, periods = scene.run, copy.region, copy.table.expiring
    async with copy.table.changing[f"time to live in {region}"]:
        old = await copy.expires_by()
        own = Expiring(old or scene.one_of(items.EXPIRIES), run.now, region=region, answered=inf)
        periods += [] if old else [own]
        wanted = {"Enabled": not old, "AttributeName": own.attribute}
        try:
            body = {"TimeToLiveSpecification": wanted, "done_if": "already"}
            answer = await when_free(copy, "UpdateTimeToLive", **body)
        finally:
            own.answered = run.now
        run.note(f"the time to live of {copy} is {wanted}")
        for each in periods:
            # Without an answer, another Region's change may have been taken for this one.
            is_older = answer and each.answered < own.began - CLOCK_SECONDS
            if each is not own and each.ended == inf and (each.region is region or is_older):
                each.ended, each.ended_in = run.now, region


def any_replica(scene, table):
    return scene.one_of(each for each in table.copies if each.serves)


@operation("expiring items", causes=FILL, weight=2)
async def switch_time_to_live(scene):
    """Once, or several times, each in any Region."""
    copy = scene.copy(lambda it: not it.table.is_strong)
    await toggle_time_to_live(scene, copy)
    for _ in range(scene.one_of((0, 0, 1, 2))):
        await scene.a_while()
        await toggle_time_to_live(scene, any_replica(scene, copy.table))


@operation(causes=("description", "split"), weight=0.5)
async def change_throughput(scene):
    """More units need more partitions."""
    copy, units = scene.copy(), scene.one_of((5_000, 6_000))
    await copy.call("UpdateTable", WarmThroughput={"WriteUnitsPerSecond": units})
    await until_active(copy)


@operation(weight=1.5)
async def check_table(scene):
    """The judge fails the run if any check, also an automatic one, takes lag for damage."""
    copy = scene.copy()
    await copy.call("StatorCheckTable")
    while (shown := (await copy.call("StatorDescribeChecks"))["Tables"]) and shown[0][
        "State"
    ] != "IDLE":
        await scene.client.wait(f"a check goes on: {shown}")


@operation("encryption", causes=CHANGE)
async def change_key(scene):
    copy = scene.copy()
    has_own = "SSEDescription" in await copy.describe()
    await copy.call("UpdateTable", SSESpecification={"Enabled": False} if has_own else OWN_KEY)
    await until_active(copy)


@operation("encryption")
async def rotate_keys(scene):
    scene.region().outside.rotate_keys()
    await asyncio.sleep(1)


async def _write_at_once(scene, copy, keys):
    async def write(key):
        await asyncio.sleep(scene.chance.random() * scene.one_of((0, 0.01, 0.1)))
        request = scene.one_of((("put", key), ("put", key), ("delete", key), ("transact_write",)))
        await Request(scene.run, copy, scene.chance).attempt(*request)

    await asyncio.gather(*map(write, scene.chance.choices(keys, k=20)))


@operation(causes=("prepare", "commit"))
async def burst(scene):
    """Many writes within milliseconds, of all keys or a few, which an aim places in a moment."""
    copy = scene.copy(lambda it: not scene.target or it.region is scene.target.region)
    keys = scene.one_of((copy.table.cold, scene.chance.sample(copy.table.cold, 4)))
    await _write_at_once(scene, copy, keys)


@operation(weight=1.5)
async def scan_slowly(scene):
    """Other steps happen between the pages, which must still have each item once.

    That also holds for a table that is being deleted, for as long as it answers.
    """
    copy, segments, since, found = scene.copy(), scene.one_of((1, 3)), scene.run.now, []
    for segment in range(segments):
        body = {"Segment": segment, "TotalSegments": segments, "ConsistentRead": True}
        while True:
            page = await copy.call("Scan", Limit=len(copy.table.cold) // 8, **body)
            if copy not in copy.table.copies:
                return  # This page may be of another table with its name.
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                break
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]
            await asyncio.sleep(scene.chance.random())
    copy.table.saw_all("a scan", copy, found, since, scene.run.now)


@operation(causes=("prepare", "commit"))
async def widest_transaction(scene):
    copy = scene.copy()
    await Request(scene.run, copy, scene.chance).attempt("transact_write", copy.table.cold[:100])


@operation(causes=("prepare", "commit"), weight=0.5)
async def large_item(scene):
    """Write, update and replace one. If it stayed, reading it would take most of the run."""
    copy, key = scene.copy(lambda it: it.region is it.table.home), scene.one_of(items.HOT)
    payloads = [each for each in items.LARGE if each in scene.run.plan.features]
    has_small_chunks = "snapshot_chunk_bytes" in scene.run.plan.limits  # They would take minutes.
    payload = scene.one_of(payloads) if payloads and not has_small_chunks else "largest"
    local = (await copy.describe()).get("LocalSecondaryIndexes")
    if local and ("ALL" in str(local) or copy.table.schema.has_longest_keys):
        payload = "half of the largest"  # Its entry counts towards the item's size.
    run, request = scene.run, scene.one_of((("put", key), ("transact_write", [key])))
    run.note(f"{request} with the payload {payload!r}")
    with run.harm(payload, copy.region.processes("node")):
        while copy.serves and (
            error := await Request(run, copy, scene.chance, payload).attempt(*request)
        ):
            await scene.client.wait(f"a large item is not written: {error}")
            await asyncio.sleep(LARGE_RETRY_SECONDS)
        await Request(run, copy, scene.chance).attempt("update", key)
        await insist(scene.run, copy, scene.chance, "put", key)
