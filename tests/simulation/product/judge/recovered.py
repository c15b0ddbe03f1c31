"""The clauses about a table that a recovery has made: it is a restore of the one that was lost.

`status` is the recovery's result, and `entry` what that says of one table.
"""

from dataclasses import replace
from math import inf

import orjson

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.items import TWINS
from simulation.product.judge import history
from simulation.product.ledger import CLOCK_SECONDS, Sighting
from simulation.promise import PromiseBroken


def missing_since(entry):
    return (entry["MissingSince"] or -inf) - EPOCH_SECONDS - CLOCK_SECONDS


def kept_until(recovery, entry):
    """Return the time before which nothing may be missing: the plan's, or else the survivors'."""
    since = missing_since(entry)
    return max(since, recovery.whole_until) if since > -inf else since


def _listed_keys(table, items):
    """An entry without a Key may be any item, as in a table with its own KMS key."""
    keys = [each["Key"] for each in items if each["TableName"] == table.name]
    found = [orjson.loads(each) for each in keys if each]
    return {key for key in table.keys if table.schema.key(key) in found or not all(keys)}


def _last_transaction(writes, lost_at):
    return [it for it in writes if it.has_lock and it.began <= lost_at and it.ended < inf][-1:]


def doubt_listed_items(run, recovery, status, copies):
    """A listed item may lack its last transaction, also in a table that was not copied."""
    for copy in [*copies, *run.copies(lambda it: it.region is recovery.pool)]:
        for key in _listed_keys(copy.table, status["DoubtfulItems"]):
            for each in _last_transaction(copy.table.writes[key], recovery.lost_at):
                each.ended = inf


def items_are_back(recovery, status, entry, old, new, found):
    """They are those of one of the last moments, and have all that was written after the loss."""
    run, table = old.region.run, old.table
    damaged = _listed_keys(table, status["DamagedItems"]) if run.damage else set()
    values = dict.fromkeys(table.keys, "") | dict(table.schema.read(it)[:2] for it in found)
    since = -inf if table.is_strong else run.now  # Its Region may apply late.
    seen = Sighting("a recovered table", old, {}, since, recovery.sealed_at)
    for key, value in values.items():
        writes = _writes_of(old, key, kept_until(recovery, entry), recovery.lost_at)
        is_new = any(each.value == value for each in new.table.writes[key])
        if not (is_new or key in damaged or history.could_show(seen, value, writes, run.faults)):
            raise PromiseBroken(
                f"a recovered table has a wrong item: {key} of {old} is {value!r} after {writes}"
            )
    listed = damaged | _listed_keys(table, status["DoubtfulItems"])
    if old.region is table.home and table.has_whole_twins and listed.isdisjoint(TWINS):
        _twins_are_whole(old, values, missing_since(entry))
    run.counts["recovered table judged"] += 1


def _writes_of(copy, key, kept_until, lost_at):
    """Return a key's writes. Those between the two times count as unanswered."""

    def is_owed(write):
        arrived_at = max(write.ended, copy.opened_at)  # A fill may have brought it.
        return arrived_at < kept_until or write.began > lost_at

    former = [each.copy for each in copy.region.run.kept if each.became is copy]
    writes = [each for it in (*former, copy) for each in it.table.writes[key]]
    return [each if is_owed(each) else replace(each, ended=inf) for each in writes]


def _twins_are_whole(old, values, since):
    """Only of a transaction that ran after the plan's time may the survivors have no trace."""
    shown = [it for key in TWINS for it in old.table.writes[key] if it.value == values[key]]
    if len({values[key] for key in TWINS}) > 1 and all(each.began < since for each in shown):
        raise PromiseBroken(f"a transaction is torn in a recovered table, and not listed: {old}")
