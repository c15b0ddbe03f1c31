"""A second pool is restored from the archive, while a team has its key for that pool already."""

import asyncio
import contextlib

from model import objects
from simulation.operated import manifests
from simulation.operated.judge import LOOK_SECONDS, SETTLE_SECONDS, key_in, require
from simulation.operated.manifests import HELD, HOME, manifest
from simulation.product.client import Failed
from stator_operator import naming

POOL = "own"
SECRET = "secrets", "red", naming.team_secret_name((HOME, POOL))


async def restore_pool(run):
    """The team must get its own tables back, and at no moment the held one."""
    (spec,) = (each.spec for each in run.people.of("StoragePool"))
    key = run.server.objects["secrets", HOME, naming.pool_key_secret_name("default")]
    name = {"namespace": HOME, "name": naming.pool_key_secret_name(POOL)}
    pool = manifest("StoragePool", HOME, POOL, **spec)
    # A team gets its key with its first Table. This one waits, and makes no table.
    first = manifests.table("red", "first", "red.first", pool=f"{HOME}/{POOL}")
    first["spec"]["adoptionPolicy"] = "Adopt"
    objects.apply_from_git(run.server, [key | {"metadata": name}, pool, first])
    await _until(run, "the team gets no key", lambda: _has_key(run))
    await _until(run, "a pool is not restored", lambda: _is_restored(run))
    own = next(name for name, it in run.people.tables.items() if it.namespace == "red")
    await _until(run, "a team lacks its restored table", lambda: _reads(run, own))


async def _until(run, promise, is_so):
    deadline = run.now + SETTLE_SECONDS
    while True:
        is_done = await is_so()
        require(not await _reads(run, HELD), "a table changes hands", f"red reads {HELD}")
        if is_done:
            return
        require(run.now < deadline, promise, POOL)
        await asyncio.sleep(LOOK_SECONDS)


async def _reads(run, table_name):
    if secret := run.server.objects.get(SECRET):
        with contextlib.suppress(Failed):
            await run.ask("Scan", POOL, key_in(secret), TableName=table_name)
            return True
    return False


async def _has_key(run):
    if secret := run.server.objects.get(SECRET):
        with contextlib.suppress(Failed):
            await run.ask("ListTables", POOL, key_in(secret))
            return True
    return False


async def _is_restored(run):
    try:
        answer = await run.ask("StatorRestoreAll", POOL, ClientToken="all", AllowEmpty=True)
    except Failed:
        return False
    return answer["Restore"]["Status"] == "COMPLETED"
