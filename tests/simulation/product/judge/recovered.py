"""The clauses about a table that a recovery has made: it is a restore of the one that was lost.

Its items are the old table's as of the plan's `MissingSince` or later. It also has all that its
survivors had on their disks, and every write that was acknowledged after the loss. A transaction is
whole or in `DoubtfulItems`, unless it began after that time and its survivors stopped at different
moments. Nothing expires, and no trigger or destination sends.
"""

from dataclasses import replace
from math import inf

import orjson

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.judge import copies, history
from simulation.product.judge.kept import settings_are_right
from simulation.product.ledger import CLOCK_SECONDS, Kept, Period, Sighting
from simulation.product.steps import access, tables
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_NAME


def entries(shown, known, outcome):
    """Return those of the copies that have this outcome in a plan or result, with their entries."""
    by_id = {each["TableId"]: each for each in shown["Tables"] if each["Outcome"] == outcome}
    return [(each, by_id[each.table_id]) for each in known if each.table_id in by_id]


def _missing_since(entry):
    return (entry["MissingSince"] or -inf) - EPOCH_SECONDS - CLOCK_SECONDS


def _kept_until(recovery, entry):
    """Return the time before which nothing may be missing: the plan's, or the survivors' own."""
    since = _missing_since(entry)
    return max(since, recovery.whole_until) if since > -inf else since


def records_kept_until(recovery, plan):
    lost = (each for each in plan["Partitions"] if each["Name"] == SYSTEM_NAME)
    return min((_kept_until(recovery, each) for each in lost), default=inf)


class Result:
    """A recovery whose tables serve. It has replaced the copies `taken`, and must have `owed`."""

    def __init__(self, recovery, plan, status, taken, owed):
        self._run, self._recovery, self._status = recovery.pool.run, recovery, status
        self._planned = {each["TableId"]: each for each in plan["Tables"]}
        if lacking := [each for each in owed if each.table_id not in self._planned]:
            raise PromiseBroken(f"a recovery has lost a table: {lacking}")
        for copy in taken + self._run.copies(lambda it: it.region is recovery.pool):
            self._doubt_listed_items(copy.table)

    def _listed(self, table, member):
        """An entry without a Key may be any item, as in a table with its own KMS key."""
        keys = [each["Key"] for each in self._status[member] if each["TableName"] == table.name]
        found = [orjson.loads(each) for each in keys if each]
        return {key for key in table.keys if table.schema.key(key) in found or not all(keys)}

    def _doubt_listed_items(self, table):
        """Each may lack its last transaction, also in a table that was not copied."""
        for key in self._listed(table, "DoubtfulItems"):
            earlier = (each for each in table.writes[key] if each.began <= self._recovery.lost_at)
            for each in [it for it in earlier if it.has_lock and it.ended < inf][-1:]:
                each.ended = inf

    async def judge_heir(self, scene, old, new):
        """Judge a table that is to get clients, and return its items."""
        recovery, began = self._recovery, self._run.now
        found = await self.judge_items(old, new)
        new.table.saw_all("a recovered table", new, found, began, self._run.now)
        known = Kept.of(old)
        if old.region.is_lost:  # The control store's survivor may have missed later changes.
            then = recovery.settings.get(old) or Kept(old, Period(inf), set(), [], False)
            known = replace(then, streams=[each for each in then.streams if each in known.streams])
        await settings_are_right(known, new, is_recovered=True)
        await access.deny_new_stream(scene, known, new)
        senders = [each.uuid for stream in old.streams.values() for each in stream.triggers]
        senders += [old.destination.arn] if old.destination else []
        recovery.silenced |= dict.fromkeys(senders, recovery.sealed_at)
        return found

    async def judge_items(self, old, new):
        """They are those of one of its last moments, with all that was written after the loss."""
        await tables.until_active(new)
        run, table, found = self._run, old.table, await new.scan(ConsistentRead=True)
        values = dict.fromkeys(table.keys, "") | dict(table.schema.read(it)[:2] for it in found)
        damaged = self._listed(table, "DamagedItems") if run.damage else set()
        doubtful, shown = self._listed(table, "DoubtfulItems"), set(values.values())
        since = -inf if table.is_strong else run.now  # Its Region may apply late.
        seen = Sighting("a recovered table", old, {}, since, self._recovery.sealed_at)
        for key, value in values.items():
            if key in damaged or any(each.value == value for each in new.table.writes[key]):
                continue
            committed = set() if key in doubtful else shown
            writes = [self._as_owed(old, each, committed) for each in _writes_of(old, key)]
            if not history.could_show(seen, value, writes, run.faults):
                raise PromiseBroken(
                    f"a recovered table has a wrong item: {key} of {old} is {value!r}, {writes}"
                )
        run.counts["recovered table judged"] += 1
        return found

    def _as_owed(self, copy, write, committed):
        """Return a write as acknowledged if the result must have it, and otherwise as unanswered.

        A transaction is whole if any item shows it, unless the survivors may have no trace of it.
        """
        recovery, entry = self._recovery, self._planned[copy.table_id]
        arrived_at = max(write.ended, copy.opened_at)  # A fill may have brought it.
        if arrived_at < _kept_until(recovery, entry) or write.began > recovery.lost_at:
            return write
        has_trace = write.began < _missing_since(entry) or (
            recovery.is_of_one_instant and entry["MissingSince"]
        )
        is_own = write.has_lock and write.region is copy.region and write.began > copy.opened_at
        is_owed = is_own and write.value and write.value in committed and has_trace
        return replace(write, ended=min(write.ended, recovery.sealed_at) if is_owed else inf)


def _writes_of(copy, key):
    former = [each.copy for each in copy.region.run.kept if each.became is copy]
    return [each for it in (*former, copy) for each in it.table.writes[key]]


def nothing_is_sent_unasked(run):
    for recovery in run.recoveries:
        for sender, since in recovery.silenced.items():
            records = recovery.pool.outside.records[sender]
            if late := [each for each in records if copies.time_of(each) > since + CLOCK_SECONDS]:
                raise PromiseBroken(f"a recovered table sends unasked: {sender}: {late[0]}")
