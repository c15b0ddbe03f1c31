"""The clause that a global index is complete from when it is ACTIVE until it is deleted."""

import asyncio
import contextlib
from math import inf

from simulation.product.client import Failed
from simulation.product.judge.entries import fed_until, saw_entries
from simulation.product.judge.history import may_be_locked

LOOK_SECONDS = 0.1
LOOKS_MAX = 200
READ_SECONDS = 0.4  # A longer read may have met a replica that has returned from a crash meanwhile.
BEFORE_THE_RUN = -0.5  # but after the writes with which a restored or imported table begins


async def watch_new_index(run, copy, name, asked_at):
    """Read it as soon as it is ACTIVE. It must have all that was written before `asked_at`."""
    for _ in range(LOOKS_MAX):
        if not copy.serves or await read_index(run, copy, name, asked_at):
            return
        await asyncio.sleep(LOOK_SECONDS)


def watch_first_indexes(run, copy):
    """Those of a restored table or a new replica were filled together with it."""
    for each in copy.described.get("GlobalSecondaryIndexes", ()):
        run.start(watch_new_index(run, copy, each["IndexName"], copy.asked_at))


async def read_all(run, copy):
    for each in copy.described.get("GlobalSecondaryIndexes", ()):
        await read_index(run, copy, each["IndexName"])


async def read_index(run, copy, name, asked_at=BEFORE_THE_RUN):
    """Judge all its entries. Returns False if that is worth another try."""
    body = {"TableName": copy.table.name, "IndexName": name}
    with contextlib.suppress(Failed):
        index, began, found = await _described(run, copy, name), run.now, []
        if not (index and index["IndexStatus"] == "ACTIVE" and _reads_are_current(run, copy, name)):
            return index is None
        while True:
            page = await run.client.once(copy.region, "Scan", body)
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                break
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]
        is_prompt = run.now < began + READ_SECONDS or run.is_calm_since(began)
        if is_prompt and copy.serves and _reads_are_current(run, copy, name):
            filled_at = max(_filled_at(run, copy.table, asked_at), BEFORE_THE_RUN)
            saw_entries(copy, index, found, max(filled_at, fed_until(run, began)))
            run.counts["ACTIVE index read"] += 1
            return True
    return False


def _filled_at(run, table, asked_at):
    """A backfill reads the item behind a lock, and the transaction follows like a later write."""
    writes = (each for some in table.writes.values() for each in some)
    locked = (each.began for each in writes if may_be_locked(each, asked_at, run.faults))
    return -inf if table.is_strong else min([asked_at, *locked])


async def _described(run, copy, name):
    answer = await run.client.once(copy.region, "DescribeTable", {"TableName": copy.table.name})
    indexes = answer["Table"].get("GlobalSecondaryIndexes", ())
    return next((each for each in indexes if each["IndexName"] == name), None)


def _reads_are_current(run, copy, name):
    """Any replica may answer for an index, and a fault may have left one behind its leader."""
    if fed_until(run, run.now) > -inf:
        return True
    groups = {}
    for process in copy.region.processes("node"):
        for it in process.replicas:
            if it.state and it.state.is_of_index and it.state.table.name == copy.table.name:
                groups.setdefault(it.partition_id, []).append(it)
    return all(
        len(group) > 1
        and any(each.may_write for each in group)
        and len({each.raft.commit_index for each in group}) == 1
        for group in groups.values()
    )
