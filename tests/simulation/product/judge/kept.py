"""The clauses about kept tables: how long they are listed, and what an undeletion brings back.

A table is listed for its whole period and no longer, unless a disk was short. An undeleted one has
the items of its deletion, with no transaction torn. It has no time to live, trigger, Kinesis
destination or replica, and its old stream gets no record.
"""

from math import inf

from simulation.histories.serializability import Step, Transaction
from simulation.product.client import Failed
from simulation.product.items import HOT, TWINS
from simulation.product.judge import history
from simulation.product.judge.availability import RETURN_SECONDS
from simulation.product.judge.copies import NotYet
from simulation.product.ledger import CLOCK_SECONDS, Sighting, indexes_of
from simulation.promise import PromiseBroken


def must_be_kept(kept):
    """Of the documented bounds, a run reaches only that of a short disk."""
    region, began = kept.copy.region, kept.deletion.began
    was_short = any(
        name == "full_disk" and it.ended + RETURN_SECONDS > began and victim.region is region
        for name, it in region.run.faults
        for victim in it.victims
    )
    is_in_period = region.run.now < began + region.kept_seconds - CLOCK_SECONDS
    return is_in_period and not (was_short or kept.purge or kept.copy.is_hit)


async def the_list_is_right(run, region):
    own = [each for each in run.kept if each.copy.region is region]
    asked_at, listed = run.now, await region.kept_tables()
    for kept in own:
        end = kept.purge or kept.undeletion
        if kept.copy.table_id not in listed:
            if not end and must_be_kept(kept):
                raise PromiseBroken(f"a deleted table is not kept: {kept.copy}")
        elif end and end.ended < asked_at:
            raise PromiseBroken(f"a purged or undeleted table is listed: {kept.copy}")


async def none_outlasts_its_period(run, region):
    """One whose key is destroyed may wait for a person, if the list says so."""
    keyless = {each.table_id for each in region.keyless}
    for each in (await region.kept_tables()).values():
        if each["TableId"] in keyless and "stator purge" in each.get("WaitsFor", ""):
            continue
        left = each["KeptUntilDateTime"] - run.node.clock.now()
        if not 0 < left < region.kept_seconds + CLOCK_SECONDS:
            raise NotYet(f"a table is kept beyond its period: {region}: {each}")


async def none_returns_without_its_key(run, region):
    for copy in region.keyless:
        body = {"TableName": copy.table.name, "TableId": copy.table_id}
        try:
            await run.client.once(region, "StatorUndeleteTable", body)
        except Failed:
            continue
        raise PromiseBroken(f"a table is undeleted without its key: {copy}")


def items_are_back(kept, found):
    """They are those of the deletion's end, so none has expired since."""
    old, table, run = kept.copy, kept.copy.table, kept.copy.region.run
    states = {key: state for key, *state in map(table.schema.read, found)}
    gone_at = kept.deletion.ended
    since = -inf if table.is_strong else gone_at  # Its Region may apply late.
    seen, steps = Sighting("an undeleted table", old, {}, since, gone_at), []
    for key in table.keys:
        value, count = states.get(key, ("", 0))
        if not history.could_show(seen, value, table.writes[key], run.faults):
            raise PromiseBroken(
                f"an undeleted table has a wrong item: {key} of {old} is {value!r} "
                f"after {table.writes[key]} and its deletion in {kept.deletion}"
            )
        if key in HOT + TWINS and old in table.deleted and old.region is table.home:
            steps.append(Step("is", run.history_key(table, key), value, count))
    if steps:  # The deletion must have torn no transaction.
        read = Transaction(kept.target, tuple(steps), run.world.stamp(), run.world.stamp())
        run.histories[old.region].append(read)


async def settings_are_right(kept, new, *, is_recovered=False):
    """It has what protects its items, and nothing that deletes or sends them.

    A recovered table has its triggers, disabled. `recovered.py` sees that they send nothing.
    """
    old, shown, client = kept.copy, new.described, new.region.run.client
    triggers = (await client.call(new.region, "lambda:GET"))["EventSourceMappings"]
    destinations = await new.call("DescribeKinesisStreamingDestination")
    recovery = str(await new.call("DescribeContinuousBackups"))
    stream = shown["LatestStreamArn"] if "StreamSpecification" in shown else None
    faults = {
        "has a time to live": await new.expires_by(),
        "has replicas": shown.get("Replicas"),
        "has a trigger": not is_recovered
        and any(it["EventSourceArn"] == stream for it in triggers),
        "has a destination": "ACTIVE" in str(destinations),
        "lacks an index": kept.indexes - old.table.dropped_indexes - indexes_of(shown),
        "lacks its recovery": kept.has_recovery and old.has_recovery and "DISABLED" in recovery,
    }
    if wrong := [fault for fault, is_so in faults.items() if is_so]:
        what = "a recovered table" if is_recovered else "an undeleted table"
        raise PromiseBroken(f"{what} {' and '.join(wrong)}: {new}, which was {old}")
