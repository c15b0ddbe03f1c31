"""The clauses about what clients saw: every value was written, and was still current."""

from dataclasses import replace
from math import inf

from simulation.histories import serializability
from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.items import expiry_attribute
from simulation.product.ledger import CLOCK_SECONDS, Write
from simulation.promise import PromiseBroken

SETTING_SECONDS = 4.0  # without a fault, until every partition and Region follows a new setting
LOCK_SECONDS = 0.1  # without a fault, from a transaction's answer until its locks have ended
NEVER_WRITTEN = Write("", None, -inf, -inf)


def histories_are_serializable(run, moves_max=serializability.MOVES_MAX):
    """Strictly so, which for requests on one key is linearizability. Undecided is not enough."""
    for region, history in run.histories.items():
        verdict = serializability.check(history, moves_max=moves_max)
        run.counts[f"history {verdict.answer}"] += 1
        if verdict.answer != "linearizable":
            raise PromiseBroken(f"{verdict.explanation} in {region}")


def sightings_are_current(run):
    for table in run.tables:
        for seen in table.sightings:
            for key, value in seen.values.items():
                # A gateway that is cut off may know only a former table of the name.
                tables = [table, *table.former] if seen.since == -inf else [table]
                if not any(could_show(seen, value, it.writes[key], run.faults) for it in tables):
                    raise PromiseBroken(
                        f"{seen.what} shows a wrong item: {key} of {seen.copy} is {value!r} "
                        f"between {seen.since:.3f} and {seen.until:.3f}, after {table.writes[key]}"
                    )


def _settled_after(faults, moment):
    for _, period in faults:
        if period.began < moment + SETTING_SECONDS:
            moment = max(moment, period.ended + SETTING_SECONDS)
    return moment + SETTING_SECONDS


def _expiries(write, copy, faults):
    """Yield the deletions that time to live may have made of a write.

    A single process that switches it off obeys at once, and overrules other Regions.
    """
    due = max(write.began, write.expires_at - CLOCK_SECONDS)
    attribute = expiry_attribute(EPOCH_SECONDS + write.expires_at)
    for period in copy.table.expiring:
        is_prompt = copy.region is write.region is period.ended_in and copy.region.size == 1
        if period.attribute == attribute and due < (
            period.ended + CLOCK_SECONDS if is_prompt else _settled_after(faults, period.ended)
        ):
            yield replace(write, began=max(due, period.began))


def could_show(seen, value, writes, faults):
    """Whether some write of this value may have been the latest during the sighting."""
    causes = [each for each in (NEVER_WRITTEN, *writes) if each.value == value]
    for each in writes:
        if not value and each.expires_at is not None:
            causes += _expiries(each, seen.copy, faults)
    arrived = [each for each in writes if _has_arrived(each, seen.copy, seen.since, faults)]
    return any(
        cause.began <= seen.until and not any(each.replaces(cause) for each in arrived)
        for cause in causes
    )


def _has_arrived(write, copy, moment, faults):
    """At an infinite moment, replication has ended."""
    if write.ended >= moment:
        return False
    if copy.table.is_strong or (write.region is copy.region and write.began > copy.asked_at):
        return True
    was_copied = write.region is copy.source and write.ended < copy.asked_at
    was_copied &= not may_be_locked(write, copy.asked_at, faults)
    return not write.may_be_lost and (was_copied or moment == inf)


def may_be_locked(write, moment, faults):
    """Whether a fault may have kept an answered transaction's lock until a fill began."""
    return write.has_lock and any(
        it.began < write.ended + LOCK_SECONDS and moment < it.ended + SETTING_SECONDS
        for _, it in faults
    )
