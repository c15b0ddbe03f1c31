"""The judge, who is called when faults, steps and clients have ended.

A new clause is one function in the `CLAUSES` of `copies.py` or `endings.py`.

`availability.py` has the excuses for unserved requests. The other clauses excuse these things:

- Times of restores, and of concurrent writes in two Regions, are judged to 1.2 seconds.
- For ten seconds after a fault, an eventual read may show an item of a former table of its name.
- For 15 seconds after a fault, a global index need only have what its backfill covers.
- A replica that a disaster has parted from its source need not have that source's items, if it
  reports `Incomplete`.
- After overlapping disasters, only a strong table's history until its end is judged.
- A step or job may fail if a recovery replaces its table, and that table's old streams are not
  compared. A setting that was changed after the control store's time in the plan is not judged.
  Otherwise an accepted job must succeed, but a bulk put may fail with its table or key.
- An entry of `DoubtfulItems` or `DamagedItems` without a key stands for any item of its table.
- Planted damage with a valid checksum may stay once snapshots have copied it to all replicas.
- An undeleted replica need only have its own Region's writes and the items of its first fill. If it
  is of a strong table, each value need only have been written once.
- Vector indexes, triggers and Kinesis destinations that are removed before the end are not
  compared.
- A deleted table's stream may get one late record of an item whose lock a fault has held.
- A deleted table without its key may wait for `stator purge`.
- The archive is not searched for leftovers after the loss of a pool or a table.

It does not check whether a throttle or a failed condition was right.
"""

import asyncio
import itertools
import re
from math import inf

from simulation.product.items import HOT, TWINS
from simulation.product.judge import (
    audit,
    availability,
    copies,
    deleted,
    endings,
    history,
    kept,
    recovered,
    teardown,
    windows,
)
from simulation.product.steps import backups
from simulation.product.steps.cluster import HOUR, skip_time
from simulation.product.steps.kept import bring_back_the_rest
from simulation.product.workload import insist
from simulation.promise import PromiseBroken

EXPORT_SECONDS_MIN = 15 * 60
SPLIT_SECONDS = 1.0  # until every replica has applied one
STEP_SECONDS = 8  # after a step of the clocks, in which earlier times may be refused


async def pass_judgement(scene):
    run = scene.run
    run.note("the judge begins")
    run.allow_time()
    history.sightings_are_current(run)
    recovered.nothing_is_sent_unasked(run)
    for region in run.regions:
        await endings.resume_forgotten_triggers(run, region)
        await _eventually(run, endings.tables_are_active, region)
        await kept.the_list_is_right(run, region)
    await bring_back_the_rest(scene)
    for region in run.regions:
        await _eventually(run, endings.tables_are_active, region)
        await _eventually(run, kept.none_outlasts_its_period, region)
    for copy in run.copies():
        items = await _eventually(run, _copies_are_equal, copy)
        copy.table.saw_all("the final state", copy, items, inf, inf)
        for key in HOT + TWINS:
            await insist(run, copy, scene.chance, "get", key)
    history.sightings_are_current(run)
    history.histories_are_serializable(run)
    for copy in run.copies():
        await _each_key_takes_a_write(copy)
        if copy.table.is_strong:
            run.allow_time()  # Each of the judge's own requests has crossed Regions.
    await deleted.streams_outlive_their_tables(scene, _eventually)
    await deleted.lost_keys_do_no_harm(run, _eventually)
    await deleted.streams_without_a_majority_expire(run, _eventually)
    for region in run.regions:
        if region.differences:
            skip_time(region, 2 * HOUR)
        for clause in endings.CLAUSES:
            await _eventually(run, clause, region)
            if region.differences and clause is endings.no_problem_is_reported:
                run.allow_time()  # Damage stays reported for a minute after its repair.
    _only_damage_is_repaired(run)
    await _exports_add_up(scene)
    await deleted.the_latest_state_is_restored(scene)
    audit.changes_are_on_record(run)
    if "teardown" in run.plan.features:
        run.note("the teardown begins")
        run.allow_time()
        await _eventually(run, teardown.everything_is_deleted, run.regions)
        for clause, region in itertools.product(teardown.CLAUSES, run.regions):
            await _eventually(run, clause, region)
        await teardown.windows_without_backups_end(run, _eventually)
    else:
        await windows.the_oldest_second_is_exact(scene)
    availability.requests_are_served(run)


async def _eventually(run, clause, subject):
    """The run's deadline ends the wait, and reports the last reason."""
    pause = 0.0
    while True:
        try:
            return await clause(run, subject)
        except copies.NotYet as reason:
            await run.client.wait(reason)
            await asyncio.sleep(pause := min(8.0, 1.5 * pause + 0.2))


async def _copies_are_equal(run, copy):
    items = await copy.scan(ConsistentRead=True, Limit=53)
    for clause in copies.CLAUSES:
        await clause(run, copy, items)
    return items


async def _each_key_takes_a_write(copy):
    """It deletes half of the items, and rewrites the rest."""
    table, client = copy.table, copy.region.run.client
    left = [
        {"PutRequest": {"Item": key}} if number % 2 else {"DeleteRequest": {"Key": key}}
        for number, key in enumerate(map(table.schema.key, table.keys))
    ]
    while left:
        answer = await client.call(
            copy.region, "BatchWriteItem", RequestItems={table.name: left[:25]}
        )
        left[:25] = unprocessed = answer["UnprocessedItems"].get(table.name, [])
        if unprocessed:
            await client.wait(f"a key takes no write: {copy}: {unprocessed[0]}")


def _only_damage_is_repaired(run):
    """A repair would hide a fault from the other clauses, and one difference needs only one."""
    found, damaged, is_spreading, cut_at = [], 0, False, -inf
    for line in run.journal:
        if line.endswith("has damaged items"):
            is_amid_split = float(line.split()[0]) < cut_at + SPLIT_SECONDS
            damaged, is_spreading = damaged + 1 + is_amid_split, True
        elif re.search(r"partition \d+ is cut ", line):  # A split may divide the damage.
            damaged, cut_at = damaged + is_spreading, float(line.split()[0])
        elif is_spreading and "gets a replica" in line:
            damaged += 1  # A snapshot may copy it.
        elif line.endswith("differs from its other replicas"):
            found.append(line)
            is_spreading = False
        elif line.endswith(" starts") and damaged:
            # A power cut may have undone the beginning of that node's repair.
            found = [each for each in found if f" {line.split()[1]}:" not in each]
    if len(found) > damaged:
        raise PromiseBroken(f"more is repaired than was damaged: {found}")
    found = [line for line in run.journal if "check of table" in line]
    if found := [line for line in found if "CheckUndecided" not in line]:  # It must be over by now.
        raise PromiseBroken(f"a check has found damage: {found}")


async def _exports_add_up(scene):
    """A full export and an incremental one give the table. This moves all clocks, so it is late."""
    run = scene.run
    if not (exported := run.copies(lambda it: it.export)):
        return
    run.allow_time()
    for _ in range(2):  # A signature is valid for less than the whole step.
        for node in run.world.nodes.values():
            node.clock.jump(EXPORT_SECONDS_MIN / 2)
        await asyncio.sleep(2)
    await asyncio.sleep(STEP_SECONDS)
    for copy in exported:
        (since, items), names = copy.export, copy.table.schema.key_types
        while (until := (await backups.until_restorable(copy))[1]) < since + EXPORT_SECONDS_MIN:
            await run.client.wait(f"the latest restorable time stands still: {copy}")
        period = {"ExportFromTime": since, "ExportToTime": until}
        body = {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period}
        # A node may follow the step before the supervisor, which then looks for misdated writes.
        rows = await backups.exported(scene, copy, retry_if="' before '", **body)
        state = {str([each[name] for name in names]): each for each in items}
        state |= {str([it["Keys"][name] for name in names]): it.get("NewImage") for it in rows}
        if wrong := copies.difference(await copy.scan(), filter(None, state.values())):
            raise PromiseBroken(f"exports do not add up to their table: {copy}: {wrong}")
