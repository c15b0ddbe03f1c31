"""Steps with the archive and with buckets. A restored or imported table gets clients too."""

import asyncio
import contextlib
import gzip
from functools import partial
from math import inf

import orjson

from simulation.histories.serializability import Step, Transaction
from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product import items
from simulation.product.client import Refused
from simulation.product.ledger import CLOCK_SECONDS, Copy, Expiring, Table, Write
from simulation.product.outside import BUCKET
from simulation.product.steps import tables
from simulation.product.steps.kinds import operation
from simulation.promise import PromiseBroken

JOB = ("fill", "files", "election", "record", "upload")
RESTORING = "TableAlreadyExists|TableInUse|BackupInUse"  # answers to a restore that is sent again


async def _set_recovery(copy, is_on):
    copy.has_recovery, copy.restorable_until, copy.export = False, -inf, None
    copy.recovery_switches += 1
    wanted = {"PointInTimeRecoveryEnabled": is_on}
    send = partial(copy.call, "UpdateContinuousBackups", PointInTimeRecoverySpecification=wanted)
    try:
        await send()
    except Refused as error:
        hit = (each.command for _, period in copy.region.run.faults for each in period.victims)
        if not ("TableNotFound" in str(error) and copy.serves and "supervisor" in hit):
            raise
        await tables.until_active(copy)  # Pods may have shown it as ACTIVE without a supervisor.
        await send()
    copy.has_recovery = is_on


async def window_of(copy):
    """Return the earliest and the latest restorable time, if shown. The latest must never fall."""
    before = copy.restorable_until
    answer = await copy.call("DescribeContinuousBackups")
    shown = answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
    if (latest := shown.get("LatestRestorableDateTime")) is None or not copy.has_recovery:
        return None
    if latest < min(before, copy.restorable_until):
        raise PromiseBroken(f"the latest restorable time has fallen: {copy}, {before} to {latest}")
    copy.restorable_until = max(latest, copy.restorable_until)
    return shown["EarliestRestorableDateTime"], latest


async def until_restorable(copy):
    while not (window := await window_of(copy)):
        if not copy.serves:
            raise Refused(f"{copy} has no clients any more")
        await copy.region.run.client.wait(f"{copy} has no restorable time")
    return window


@contextlib.asynccontextmanager
async def with_recovery(scene, copy):
    async with copy.table.changing["recovery"]:
        if not copy.has_recovery:
            await _set_recovery(copy, True)
            await scene.a_while()
            await until_restorable(copy)
        yield


async def _restorable_time(scene, copy):
    earliest, latest = await until_restorable(copy)
    return scene.one_of((earliest, latest, round(scene.chance.uniform(earliest, latest), 3)))


def saw_state(what, source, found, since, until):
    """Note that these items claim to be the table's state at one instant of the period."""
    table = source.table
    since = -inf if table.is_strong else since - CLOCK_SECONDS  # Its Region may apply late.
    values = table.saw_all(what, source, found, since, until + CLOCK_SECONDS)
    has_whole_twins = source.region is table.home and table.has_whole_twins
    if has_whole_twins and len({values[key] for key in items.TWINS}) > 1:
        raise PromiseBroken(f"a transaction is torn in {what}: {source}")


def check_not_replaced(copy, since):
    if copy.region.run.is_replaced(copy.region, copy.table.name, since):
        raise Refused(f"a disaster has taken {copy}")


async def filled(scene, like, region, name):
    """Wait for a new table with the keys of the table `like`. Returns its copy and its items."""
    copy, began = Copy(Table(name, like.schema, region, like.cold), region), scene.run.now
    scene.run.moments.announce("fill", scene.one_of(region.processes()))
    await tables.until_active(copy)
    found = await copy.scan(ConsistentRead=True)
    check_not_replaced(copy, began)
    return copy, found


async def adopt(run, copy, found):
    """Give clients a table that begins with these items."""
    table = copy.table
    if table not in run.tables:
        run.tables.append(table)
    for item in found:
        key, value, count = table.schema.read(item)
        expires_at = (second := items.expiry_of(item)) and second - EPOCH_SECONDS
        write = Write(value, copy.region, -2.0, -1.0, expires_at, body=item["body"]["S"])
        table.writes[key].append(write)
        if key not in table.cold:
            step = Step("put", run.history_key(table, key), value, count)
            deed = Transaction(value, (step,), run.world.stamp(), run.world.stamp())
            run.histories[copy.region].append(deed)
    table.has_whole_twins = (
        len({str([it.value for it in table.writes[key]]) for key in items.TWINS}) == 1
    )
    if attribute := await copy.expires_by():
        table.expiring.append(Expiring(attribute, -inf))
    await tables.open_to_clients(copy)


def must_succeed(what, source):
    """A request about a table may be refused only once that table is gone."""
    return _unless_lost(what, source.region, (), lambda _: not source.serves)


def must_end_well(region, *names, is_excused=lambda _: False):
    """A job that was accepted must succeed, also if its source is deleted meanwhile.

    `names` are those of the tables that it reads and writes.
    """
    return _unless_lost("a job", region, names, is_excused)


@contextlib.contextmanager
def _unless_lost(what, region, names, is_excused):
    began = region.run.now
    try:
        yield
    except Refused as error:
        is_lost = region.is_lost or any(region.run.is_replaced(region, it, began) for it in names)
        if not (is_lost or is_excused(str(error))):
            raise PromiseBroken(f"{what} has failed: in {region}: {error}") from None
        raise


async def _finished(scene, copy, describe, member, is_excused=lambda _: False, **arn):
    """Wait for a table's job, and return its description. Raises Refused for an excused failure."""
    with must_end_well(copy.region, copy.table.name, is_excused=is_excused):
        while True:
            (shown,) = (await scene.client.call(copy.region, describe, **arn)).values()
            status = shown.get("BackupDetails", shown)[member]
            if status in ("COMPLETED", "AVAILABLE"):
                return shown
            if status in ("FAILED", "CANCELLED", "DELETED"):
                raise Refused(str(shown))
            await scene.client.wait(f"{member} is {status}")


@operation(causes=(*tables.CHANGE, "upload"), weight=1.5)
async def switch_recovery(scene):
    copy = scene.copy()
    async with copy.table.changing["recovery"]:
        await _set_recovery(copy, not copy.has_recovery)


def _overrides(scene):
    """A restored table may leave its indexes out."""
    names = "GlobalSecondaryIndexOverride", "LocalSecondaryIndexOverride"
    return {name: [] for name in names if scene.maybe(0.2)}


@operation(causes=JOB, weight=1.5)
async def restore_to_a_time(scene):
    source, name = scene.copy(), scene.run.new_table_name()
    body = {"SourceTableName": source.table.name, "TargetTableName": name, "done_if": RESTORING}
    body, began = body | _overrides(scene), scene.run.now
    with must_succeed("a restore", source):
        async with with_recovery(scene, source):
            if scene.maybe():
                since = until = body["RestoreDateTime"] = await _restorable_time(scene, source)
            else:
                since, until, body["UseLatestRestorableTime"] = source.restorable_until, inf, True
            await scene.client.call(source.region, "RestoreTableToPointInTime", **body)
            check_not_replaced(source, began)  # The name may have meant its next table.
    period = since - EPOCH_SECONDS, min(until - EPOCH_SECONDS, scene.run.now)
    with must_end_well(source.region, source.table.name, name):
        copy, found = await filled(scene, source.table, source.region, name)
    saw_state("a restore", source, found, *period)
    await adopt(scene.run, copy, found)


@operation(causes=JOB)
async def back_up_and_restore(scene):
    source, name, since = scene.copy(), scene.run.new_table_name(), scene.run.now
    made = await source.call("CreateBackup", BackupName=name)
    region, until = source.region, scene.run.now
    arn = {"BackupArn": made["BackupDetails"]["BackupArn"]}
    with must_end_well(region, source.table.name, name):
        await _finished(scene, source, "DescribeBackup", "BackupStatus", **arn)
        body = {"TargetTableName": name, "done_if": RESTORING, **arn, **_overrides(scene)}
        await scene.client.call(region, "RestoreTableFromBackup", **body)
        copy, found = await filled(scene, source.table, region, name)
    saw_state("a backup", source, found, since, until)
    await adopt(scene.run, copy, found)
    if scene.maybe():
        await scene.client.call(region, "DeleteBackup", **arn)


async def exported(scene, copy, **members):
    """Export a table, and return the rows of the files that the manifest lists."""
    return await _rows(scene, copy, await _begin_export(scene, copy, **members))


async def _begin_export(scene, copy, **members):
    region, token = copy.region, f"export{next(scene.run.numbers)}"
    members |= {"TableArn": copy.arn, "S3Bucket": BUCKET, "ClientToken": token}
    made = await scene.client.call(region, "ExportTableToPointInTime", **members)
    return made["ExportDescription"]["ExportArn"]


async def _rows(scene, copy, arn):
    shown = await _finished(scene, copy, "DescribeExport", "ExportStatus", ExportArn=arn)
    if "slice_bytes" in scene.run.plan.limits:
        scene.run.allow_time()  # Tiny objects take half a minute to read, and other exports wait.
    objects = copy.region.outside.store.bucket(BUCKET).objects
    listing = objects[orjson.loads(objects[shown["ExportManifest"]])["manifestFilesS3Key"]]
    files = [objects[orjson.loads(line)["dataFileS3Key"]] for line in listing.splitlines()]
    rows = [orjson.loads(line) for each in files for line in gzip.decompress(each).splitlines()]
    assert len(rows) == shown["ItemCount"], f"an export has {len(rows)} rows, but shows {shown}"
    return rows


@operation(causes=("record", "upload"))
async def export_table(scene):
    copy = scene.copy()
    with must_succeed("an export", copy):
        async with with_recovery(scene, copy):
            at, switches = await _restorable_time(scene, copy), copy.recovery_switches
            arn = await _begin_export(scene, copy, ExportTime=at)
    found = [each["Item"] for each in await _rows(scene, copy, arn)]
    saw_state("an export", copy, found, at - EPOCH_SECONDS, at - EPOCH_SECONDS)
    # A new window that began in the same second shows the same earliest time.
    if (window := await window_of(copy)) and window[0] <= at and switches == copy.recovery_switches:
        copy.export = at, found


def _upload(scene, region, table, keys):
    """Put a file of new items into the bucket. Returns the value, which is its name, and them."""
    value = f"w{next(scene.run.numbers)}."
    bodies = [items.body_of(value + key, scene.one_of(items.EDGES)) for key in keys]
    made = [table.schema.item(key, value, body) for key, body in zip(keys, bodies, strict=True)]
    lines = b"\n".join(orjson.dumps({"Item": each}) for each in made)
    region.outside.store.bucket(BUCKET).objects[f"{value}json"] = lines
    return value, made


async def begin_import(scene, *, is_withheld=False):
    """Return the new table, the import's ARN, and the items of its file."""
    table = tables.new_table(scene, region := scene.region())
    value, made = _upload(scene, region, table, table.cold)
    if is_withheld:
        region.outside.withheld[f"{value}json"] = False
    definition = tables.definition(scene, table, may_have_local_index=False)
    answer = await scene.client.call(
        region,
        "ImportTable",
        done_if="Table already exists",  # A token ends with its import.
        ClientToken=value,
        S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": value},
        InputFormat="DYNAMODB_JSON",
        TableCreationParameters={"TableName": table.name, **definition},
    )
    if answer is not None:
        return table, answer["ImportTableDescription"]["ImportArn"], made
    described = await scene.client.call(region, "DescribeTable", TableName=table.name)
    listed = await scene.client.call(region, "ListImports", TableArn=described["Table"]["TableArn"])
    if not listed.get("ImportSummaryList"):
        raise Refused(f"{table.name} exists without an import")
    return table, listed["ImportSummaryList"][0]["ImportArn"], made


@operation(causes=JOB, weight=0.5)
async def import_table(scene):
    await _end_import(scene, *await begin_import(scene))


@operation(causes=JOB, weight=0.2)
async def import_through_a_restart(scene):
    """An import keeps to the files that it has listed, although the bucket changes meanwhile."""
    table, arn, made = await begin_import(scene, is_withheld=True)
    run, outside = scene.run, table.home.outside
    name, files = f"{table.schema.read(made[0])[1]}json", outside.store.bucket(BUCKET).objects
    try:
        await scene.until(lambda: outside.withheld[name])
        if outside.withheld[name]:
            files[f"{name}.later"] = b"a row that cannot be read"
            await asyncio.wait([run.begin_step("crash_everything", scene.chance.randrange(10_000))])
    finally:
        del outside.withheld[name]
    await _end_import(scene, table, arn, made)


async def _end_import(scene, table, arn, made):
    region = table.home
    scene.run.moments.announce("fill", scene.one_of(region.processes()))
    await _finished(scene, Copy(table, region), "DescribeImport", "ImportStatus", ImportArn=arn)
    with must_end_well(region, table.name):
        copy, found = await filled(scene, table, region, table.name)
    if sorted(map(table.schema.read, found)) != sorted(map(table.schema.read, made)):
        raise PromiseBroken(f"an import differs from its file: {len(found)} of {len(made)} items")
    await adopt(scene.run, copy, found)


@operation(causes=("fill",), weight=0.5)
async def bulk_put(scene):
    copy = await tables.without_replicas(scene)
    keys, region = scene.chance.sample(copy.table.cold, 10), copy.region
    value, made = _upload(scene, region, copy.table, keys)
    writes = [Write(value, region, scene.run.now, body=each["body"]["S"]) for each in made]
    for key, write in zip(keys, writes, strict=True):
        copy.table.writes[key].append(write)
    place = {"S3Bucket": BUCKET, "S3KeyPrefix": value, "InputFormat": "DYNAMODB_JSON"}
    output = {"S3Bucket": BUCKET, "OutputType": ["ERROR"]}
    body = {"InputS3Configuration": place, "OutputS3Configuration": output, "ClientToken": value}
    made = (await copy.call("StartBulkPutItems", **body))["BulkOperationDescription"]
    scene.run.moments.announce("fill", scene.one_of(region.processes()))
    arn = {"BulkOperationArn": made["BulkOperationArn"]}

    def is_excused(text):
        return "KMS key disabled" in text or ("ResourceNotFound" in text and not copy.serves)

    await _finished(scene, copy, "DescribeBulkOperation", "BulkOperationStatus", is_excused, **arn)
    for each in writes:
        each.ended = scene.run.now
