"""The clauses about kept tables: how long they are listed, and what an undeletion brings back."""

from math import inf

from simulation.histories.serializability import Step, Transaction
from simulation.product.client import Failed
from simulation.product.items import HOT, TWINS
from simulation.product.judge import history
from simulation.product.judge.availability import RETURN_SECONDS
from simulation.product.judge.copies import NotYet
from simulation.product.judge.rewound import DOUBTFUL_SECONDS, may_be_forgotten, plans_since
from simulation.product.ledger import CLOCK_SECONDS, Sighting, indexes_of
from simulation.promise import PromiseBroken
from stator_core.engine.quorum_recovery.record import OF_DELETED


def must_be_kept(kept):
    """Of the documented bounds, a run reaches only that of a short disk."""
    region, began = kept.copy.region, kept.deletion.began
    was_short = any(
        name == "full_disk" and it.ended + RETURN_SECONDS > began and victim.region is region
        for name, it in region.run.faults
        for victim in it.victims
    )
    is_in_period = region.run.now < began + region.kept_seconds - CLOCK_SECONDS
    is_excused = was_short or kept.purge or may_be_forgotten(region, kept.deletion)
    is_excused = is_excused or _has_lost_all_replicas(kept)
    return is_in_period and not is_excused


def _has_lost_all_replicas(kept):
    """A recovery purges such a table, after its plan has listed the loss."""
    own = (each for each in kept.copy.region.run.journal if kept.copy.table_id in each)
    return has_lost_a_range(kept) and any(each.endswith("(NoReplicaLeft)") for each in own)


async def the_list_is_right(run, region):
    own = [each for each in run.kept if each.copy.region is region]
    asked_at, listed = run.now, await region.kept_tables()
    for kept in own:
        end = kept.purge or kept.undeletion
        if kept.copy.table_id not in listed:
            if not end and must_be_kept(kept):
                raise PromiseBroken(f"a deleted table is not kept: {kept.copy}")
        elif end and end.ended < asked_at and not may_be_forgotten(region, end):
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


def _whole_until(kept):
    """Return the time from which recoveries may have lost its writes."""
    name, plans = kept.copy.table.name, plans_since(kept.copy.region, kept.deletion.began)
    times = [it.get(each, inf) for it in plans for each in (name, name + OF_DELETED, kept.target)]
    return min(times, default=inf) - DOUBTFUL_SECONDS


def has_lost_a_range(kept):
    return _whole_until(kept) == -inf


def items_are_back(kept, found):
    """They are those of the deletion's end, so none has expired since."""
    old, table, run = kept.copy, kept.copy.table, kept.copy.region.run
    states = {key: state for key, *state in map(table.schema.read, found)}
    whole_until, gone_at = _whole_until(kept), kept.deletion.ended
    since = -inf if table.is_strong else min(whole_until, gone_at)  # Its Region may apply late.
    # A replica whose deletion a recovery has lost gets further writes until it has left again.
    may_be_fed = old.is_leaving and may_be_forgotten(old.region, kept.deletion)
    until = run.now if may_be_fed else gone_at
    seen, steps = Sighting("an undeleted table", old, {}, since, until), []
    for key in table.keys:
        value, count = states.get(key, ("", 0))
        if not history.could_show(seen, value, table.writes[key], run.faults):
            raise PromiseBroken(
                f"an undeleted table has a wrong item: {key} of {old} is {value!r} "
                f"after {table.writes[key]} and its deletion in {kept.deletion}"
            )
        if key in HOT + TWINS and old in table.deleted and old.region is table.home:
            steps.append(Step("is", run.history_key(table, key), value, count))
    if steps and whole_until == inf:  # The deletion must have torn no transaction.
        read = Transaction(kept.target, tuple(steps), run.world.stamp(), run.world.stamp())
        run.histories[old.region].append(read)


async def settings_are_right(kept, new):
    old, shown, client = kept.copy, new.described, new.region.run.client
    triggers = (await client.call(new.region, "lambda:GET"))["EventSourceMappings"]
    destinations = await new.call("DescribeKinesisStreamingDestination")
    stream = shown["LatestStreamArn"] if "StreamSpecification" in shown else None
    faults = {
        "has a time to live": await new.expires_by(),
        "has replicas": shown.get("Replicas"),
        "has a trigger": any(each["EventSourceArn"] == stream for each in triggers),
        "has a destination": "ACTIVE" in str(destinations),
    }
    recovery = str(await new.call("DescribeContinuousBackups"))
    if not may_be_forgotten(old.region, kept.deletion):
        faults["lacks an index"] = kept.indexes - old.table.dropped_indexes - indexes_of(shown)
        faults["lacks its recovery"] = old.has_recovery and "DISABLED" in recovery
    if wrong := [what for what, is_so in faults.items() if is_so]:
        raise PromiseBroken(f"an undeleted table {' and '.join(wrong)}: {new}, which was {old}")
