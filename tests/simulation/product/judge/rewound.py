"""What a quorum recovery may take of a table's Denies, triggers, destination and streams.

It may take only what was changed after the times in its plan. The judge demands all the rest.
`since` has the names that a plan lists, each with the time from which writes may be missing.
"""

from math import inf

from simulation.product.ledger import CLOCK_SECONDS, Period, Stream
from stator_core.engine.quorum_recovery.record import OF_DELETED
from stator_core.engine.system_partition.records import SYSTEM_NAME

DOUBTFUL_SECONDS = 5.0  # before the time that is shown, from when on a transaction may be lost


def records_kept_until(since):
    return since.get(SYSTEM_NAME, inf) - CLOCK_SECONDS


def emptied_at(copy, key):
    """Return when a recovery last took this item or a whole range. Their records may stay."""
    own = [each for each in copy.region.run.recoveries if each.pool is copy.region]
    times = [each.began for each in own if each.since.get(copy.table.name) == -inf]
    times += [each.began for each in own if (copy.table_id, key) in each.unreadable]
    return max((it for it in times if it < copy.deleted_at), default=-inf)


def last_missed_split(shards):
    """Return the sequence number of the last split that its partition's survivor had missed, or 0.

    The other half has the writes that came just before it, but nobody has their records. Its first
    shard begins before its parent ends.
    """
    ranges = {each["ShardId"]: each["SequenceNumberRange"] for each in shards}
    missed = [0]
    for each in shards:
        start = int(each["SequenceNumberRange"]["StartingSequenceNumber"])
        if int(ranges.get(each.get("ParentShardId"), {}).get("EndingSequenceNumber", 0)) >= start:
            missed.append(start)
    return max(missed)


def plans_since(region, moment):
    return [it.since for it in region.run.recoveries if it.pool is region and it.ended > moment]


def may_be_forgotten(region, period):
    """Whether a disaster may have taken the record of what was done in this period."""
    plans = plans_since(region, period.began)
    return region.is_lost or any(records_kept_until(it) < period.ended for it in plans)


def closed_at(copy):
    """Return the time after which its streams get no record, even if it is undeleted."""
    may_live = may_be_forgotten(copy.region, Period(copy.deleted_at, copy.gone_at))
    return inf if may_live else copy.gone_at + CLOCK_SECONDS


def accept(run, recovery):
    listed = [it for each in run.recoveries for it in each.copies]
    listed += [each.copy for each in run.kept]
    for copy in [it for table in run.tables for it in table.copies + table.deleted] + listed:
        if copy.region is recovery.pool:
            _forget_later_records(copy, recovery.since)
            if copy in copy.table.deleted:
                _shorten_streams(copy, recovery.since)


def _forget_later_records(copy, since):
    until = records_kept_until(since)
    if copy.denial and copy.denial.made_at > until:
        copy.denial = None
    copy.stream_denials = {arn: it for arn, it in copy.stream_denials.items() if it.made_at < until}
    if copy.destination and copy.destination.period.began > until:
        copy.destination = None
    for stream in copy.streams.values():
        stream.triggers = [each for each in stream.triggers if each.changed_at < until]


def _shorten_streams(deleted, since):
    """A survivor that has missed the deletion is listed under the table's plain name."""
    names = [deleted.table.name]
    for kept in deleted.region.run.kept:  # An undeleted table holds its former streams.
        if kept.target and kept.copy.region is deleted.region and kept.copy.table.name in names:
            names.append(kept.target)
    listed = (since.get(name + ending, inf) for name in names for ending in ("", OF_DELETED))
    until = min(listed) - DOUBTFUL_SECONDS
    for stream in list(deleted.streams.values()):
        stream.period.ended = min(stream.period.ended, until)
        stream.is_rewound |= until < inf
        if until == -inf or stream.period.began > records_kept_until(since):
            del deleted.streams[stream.arn]


def carry_over(old, new):
    """A listed table goes on as `new`. What it has kept must hold for its further writes."""
    run = new.region.run
    new.denial, new.stream_denials = old.denial, old.stream_denials
    run.counts["Deny kept"] += bool(new.denial) + len(new.stream_denials)
    if kept := old.destination:
        new.destination = Stream(kept.arn, kept.view, Period(run.now), is_rewound=True)
        run.counts["destination kept"] += 1
    for stream in [each for each in new.streams.values() if each.arn in old.streams]:
        stream.is_rewound = True
        for each in old.streams[stream.arn].triggers:
            stream.triggers.append(each._replace(created_at=run.now))
            run.counts["trigger kept"] += 1
