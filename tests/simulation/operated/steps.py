"""What people and their tools do. The judge waits for the pool to converge after each step."""

import asyncio
import contextlib
import json
from collections.abc import Callable
from typing import NamedTuple

from fake_api import copied
from model import objects
from model.served_cluster import CLAIM, has_failed
from simulation.operated import manifests
from simulation.operated.judge import SETTLE_SECONDS, is_done, require
from simulation.operated.manifests import HELD, HOME, OF_A_TABLE, TEAMS, manifest
from simulation.operated.people import Data
from simulation.product.client import Failed
from stator_core.features.operator_api.specs.table_objects import desired_body
from stator_operator import naming
from stator_operator.global_tables.request import replicas_request
from stator_operator.kubernetes.kinds import has_labels, is_ending
from stator_operator.pools.supervisor_client import SupervisorAddress
from stator_operator.resources.custom_resource import API_VERSION

POLICIES = ("Retain", "Delete")
DELAYS = (0, 0, 0.3, 1, 3)
LONG_DELAY = 12  # Each of the operator's periodic cleanups runs in this time.
BUSY_SECONDS = 0.1
KINDS = {}


class Kind(NamedTuple):
    act: Callable
    weight: float


def step(weight):
    return lambda act: KINDS.setdefault(act.__name__, Kind(act, weight)).act


async def install(run, chance):
    """Create the pool, a table for each team, and the objects that the plan's features name."""
    people, features = run.people, run.plan.features
    for each in manifests.installation(run.outside.key_file.read_bytes(), bool(run.abroad)):
        people.create(each)
    _new_table(run, chance, HOME, HELD if "held table" in features else None)
    if "own storage" in features:
        spec = {"storage": manifests.STORAGE, "deletionPolicy": chance.choice(POLICIES)}
        people.create(manifests.table(HOME, "own", "own", **spec))
    await run.judge.settle()
    people.edit(*people.of("StoragePool"), teams=manifests.teams())
    for team in TEAMS:
        _new_table(run, chance, team)
    if "held table" in features:
        people.create(manifests.table("red", "intruder", HELD, deletionPolicy="Delete"))
    for kind, spec in manifests.ACCESS.items() if "access" in features else ():
        people.create(manifest(kind, HOME, "reader", **spec))
    if "Cache" in features:
        people.create(manifest("Cache", HOME, "cache", nodes=1))
    if run.abroad:
        await _join_regions(run, chance)
    await run.judge.settle()
    await write_items(run)
    table = chance.choice(_tables(run))
    for kind in OF_A_TABLE:
        if kind in features:
            _attach(run, chance, kind, table)
    await run.judge.settle()
    await write_items(run)


async def delete_held_table(run):
    """After the last step, delete the table that has a team's prefix, unless an object needs it."""
    people = run.people
    named = [it for it in people.of("Table", *OF_A_TABLE) if it.table_name == HELD]
    if {each.kind for each in named} == {"Table"}:
        for wish in filter(people.is_intruder, named):
            people.prune(wish)
        (held,) = (each for each in named if each.namespace == HOME)
        people.edit(held, deletionPolicy="Delete", deletionProtectionEnabled=False)
        await run.judge.settle()
        people.prune(held)
        await run.judge.settle()


async def _join_regions(run, chance):
    table = _new_table(run, chance, HOME, "global")
    body = manifest("GlobalTable", HOME, "global", tableName="global", regions=manifests.ENDPOINTS)
    run.people.create(body)
    wanted = desired_body(table.spec | {"billingMode": "PAY_PER_REQUEST"})
    await run.client.call(run.abroad, "CreateTable", **wanted)
    wanted = replicas_request(body, manifests.US, leaves=False)
    address = SupervisorAddress(run.abroad.processes("supervisor")[0].host, manifests.US)
    await run.operator.ask(address, "PUT", "/v1/replicas", wanted, seconds=5)


async def write_items(run):
    for name, data in run.people.tables.items():
        if data.table_id:
            await _write_item(run, name, data)


async def _write_item(run, name, data):
    data.sent.add(item := f"item{next(run.numbers)}")
    with contextlib.suppress(Failed):
        await run.ask("PutItem", data.pool, TableName=name, Item={"id": {"S": item}})
        data.items.add(item)
        for trigger in run.people.of("Trigger"):
            if trigger.table_name == name and trigger.result:
                trigger.items.add(item)


async def _pause(run, seconds):
    """Clients go on writing while people wait."""
    if seconds:
        await asyncio.sleep(seconds)
        with contextlib.suppress(Failed):
            await run.judge.check_tables_exist()
        await write_items(run)


async def _until_gone(run, wish):
    deadline = run.now + SETTLE_SECONDS
    while found := run.people.found(wish):
        require(run.now < deadline, "a deletion never ends", f"{wish}: {found['status']}")
        await asyncio.sleep(0.5)


def _name(run, kind):
    return f"{kind.lower()}{next(run.numbers)}"


def _new_table(run, chance, namespace, table_name=None):
    name = _name(run, "Table")
    table_name, policy = table_name or f"{namespace}.{name}", chance.choice(POLICIES)
    return run.people.create(manifests.table(namespace, name, table_name, deletionPolicy=policy))


def _attach(run, chance, kind, table):
    spec = OF_A_TABLE[kind] | {"tableName": table.table_name}
    if kind in ("ScheduledExport", "Rehearsal"):
        run.people.edit(table, pointInTimeRecovery={"enabled": True})
    if kind == "Backup":
        spec["deletionPolicy"] = chance.choice(POLICIES)
    return _create(run, manifest(kind, table.namespace, _name(run, kind), **spec))


def _create(run, body):
    wish = run.people.create(copied(body))
    if wish.kind == "Backup":
        data = run.people.tables[wish.table_name]
        wish.items, wish.sent = set(data.items), set(data.sent)
    return wish


def _tables(run):
    """Return the Tables that hold a table of the shared pool."""
    tables = run.people.of("Table")
    return [it for it in tables if "pool" in it.spec and not run.people.is_intruder(it)]


async def _lone_table(run, chance, namespaces=(HOME, *TEAMS)):
    """Return an unprotected Table that no other object needs. Create one if there is none."""
    needed = {HELD, *(each.table_name for each in run.people.of(*OF_A_TABLE, "GlobalTable"))}
    free = [it for it in _tables(run) if it.table_name not in needed and not it.is_protected]
    if fitting := [each for each in free if each.namespace in namespaces]:
        return chance.choice(fitting)
    table = _new_table(run, chance, chance.choice(namespaces))
    await run.judge.settle()
    await write_items(run)
    return table


async def _any_table(run, chance):
    return chance.choice(_tables(run) or [await _lone_table(run, chance)])


async def _deletable(run, chance, *more_kinds):
    others = run.people.of(*OF_A_TABLE, "Cache", "AccessKey", "AccessRole", *more_kinds)
    if others and chance.random() < 0.6:
        return chance.choice(others)
    return await _lone_table(run, chance)


def _units(run):
    return {"maxReadRequestUnits": 1_000 + next(run.numbers), "maxWriteRequestUnits": 1_000}


@step(2)
async def create(run, chance):
    """A new Table may name a table that was retained or deleted."""
    people, kind = run.people, chance.choice(["Table", "Table", *OF_A_TABLE])
    named = {each.table_name for each in people.of("Table")}
    left = [it for it in people.past if it.kind == "Table" and it.table_name not in named]
    if kind != "Table":
        _attach(run, chance, kind, await _any_table(run, chance))
    elif left:
        _new_table(run, chance, left[-1].namespace, left[-1].table_name)
    else:
        _new_table(run, chance, chance.choice((HOME, *TEAMS)))


@step(2)
async def edit(run, chance):
    table = await _any_table(run, chance)
    for _ in range(chance.randint(1, 3)):
        run.people.edit(
            table,
            onDemandThroughput=_units(run),
            deletionPolicy=chance.choice(POLICIES),
            deletionProtectionEnabled=chance.random() < 0.3,
        )
        await asyncio.sleep(chance.choice((0, 0.3, 1)))


@step(1)
async def add_index(run, chance):
    table = await _lone_table(run, chance)
    run.people.edit(table, globalSecondaryIndexes=[manifests.INDEX])
    await run.judge.settle()
    run.people.tables[table.table_name].has_index = True


@step(1)
async def update_by_client(run, chance):
    """The person then commits the same change, whatever the answer was."""
    table, units = await _any_table(run, chance), {"onDemandThroughput": _units(run)}
    table.spec |= units
    try:
        await run.ask("UpdateTable", TableName=table.table_name, **desired_body(units))
    except Failed:
        run.people.apply(table)


@step(1.5)
async def delete_by_client(run, chance):
    """If the table survives the request, a later prune does what the manifest says."""
    people, table = run.people, await _lone_table(run, chance)
    try:
        await run.ask("DeleteTable", TableName=table.table_name)
    except Failed:
        await asyncio.sleep(LONG_DELAY)
        if await run.judge.describe(table.table_name):
            people.prune(table)
            return
    people.withdraw(table)
    people.give_up_table(table.table_name)


@step(1.5)
async def restore_backup(run, chance):
    """The person commits the Table that the operator creates for the restored table."""
    people = run.people
    if not people.of("Backup"):
        _attach(run, chance, "Backup", await _any_table(run, chance))
        await run.judge.settle()
    backup, name = chance.choice(people.of("Backup")), _name(run, "Restore")
    namespace, table_name = backup.namespace, f"{backup.namespace}.{name}"
    spec = {"source": {"backup": backup.name}, "pool": manifests.pool_for(namespace)}
    restore = people.create(manifest("Restore", namespace, name, tableName=table_name, **spec))
    people.tables[table_name] = Data(namespace, items=set(backup.items), sent=set(backup.sent))
    await run.judge.settle()
    name = people.found(restore)["status"]["table"]
    spec = run.server.objects["tables", namespace, name]["spec"]
    stream = {"streamSpecification": manifests.STREAM}
    people.create(manifest("Table", namespace, name, **spec | stream))


@step(2)
async def prune(run, chance):
    """A person may first change a Backup's policy, to keep its backup."""
    wish = await _deletable(run, chance, "Restore")
    if wish.kind == "Backup" and wish.deletes_data and chance.random() < 0.5:
        run.people.edit(wish, deletionPolicy="Retain")
        await run.judge.settle()
    run.people.prune(wish)


@step(2)
async def replace(run, chance):
    """Delete an object on purpose and create it again, as `kubectl replace --force` does."""
    wish = await _deletable(run, chance)
    run.people.prune(wish)
    await _until_gone(run, wish)
    await _pause(run, chance.choice(DELAYS))
    _create(run, wish.manifest)


@step(0.7)
async def recreate_under_trigger(run, chance):
    """A table is deleted and made again while the function of its Trigger fails."""
    people, table = run.people, await _lone_table(run, chance, (HOME,))
    people.edit(table, deletionPolicy="Delete")
    trigger = _attach(run, chance, "Trigger", table)
    await run.judge.settle()
    run.outside.failing["functions"] = 1
    await write_items(run)
    people.prune(table)
    await _until_gone(run, table)
    await asyncio.sleep(LONG_DELAY)
    run.outside.failing["functions"] = 0
    trigger.former_uuids.append(trigger.result)
    trigger.result = ""
    _new_table(run, chance, HOME, table.table_name)
    await run.judge.settle()
    run.snapshots.clear()  # In those, the Trigger has the mapping of the deleted table.


@step(0.7)
async def change_stream_under_trigger(run, chance):
    """A busy table gets a new stream, and its Trigger to a bucket misses nothing meanwhile."""
    people, table = run.people, await _lone_table(run, chance, (HOME,))
    spec = {"tableName": table.table_name, "target": manifests.LAKE}
    _create(run, manifest("Trigger", HOME, _name(run, "Trigger"), **spec))
    await run.judge.settle()
    await write_items(run)
    streams = manifests.STREAM, manifests.STREAM | {"streamViewType": "NEW_IMAGE"}
    other = next(each for each in streams if each != table.spec["streamSpecification"])
    people.edit(table, streamSpecification=other)
    until = run.now + SETTLE_SECONDS
    while not is_done(people.found(table)) and run.now < until:
        await _write_item(run, table.table_name, people.tables[table.table_name])
        await asyncio.sleep(BUSY_SECONDS)
    await run.judge.settle()
    run.snapshots.clear()  # In those, the Table has the former stream.


@step(2)
async def rename(run, chance):
    """Apply the new name and prune the old one, as Argo CD and Flux do."""
    every = run.people.of("Table", "GlobalTable")
    fitting = [it for it in every if not (it.is_protected or run.people.is_intruder(it))]
    old = chance.choice(fitting or [await _lone_table(run, chance)])
    _create(run, manifest(old.kind, old.namespace, _name(run, old.kind), **old.spec))
    await _pause(run, chance.choice(DELAYS))
    run.people.prune(old)


@step(1.5)
async def reinstall(run, chance):
    """Without the chart, nothing refuses the deletion of a protected Table or of the pool."""
    people, table = run.people, await _lone_table(run, chance)
    people.edit(table, deletionProtectionEnabled=True)
    await run.judge.settle()
    pools = people.of("StoragePool") if chance.random() < 0.4 else []
    with run.operator.down():
        for wish in (table, *pools):
            people.delete_object(wish)
        await _pause(run, 3)
        for wish in pools:
            people.apply(wish)
    await _until_gone(run, table)
    people.apply(table)


@step(0.7)
async def scale_out(run, chance):
    """New tables then go to the new pods, which are the emptiest."""
    run.people.edit(*run.people.of("StoragePool"), podsPerZone=2)
    await run.judge.settle()
    del run.snapshots[-1][1:]  # Those would give the new pods a second volume each.
    _new_table(run, chance, HOME)


@step(0.4)
async def drain(run, chance):
    """A machine with a local volume stays cordoned for longer than the operator waits."""
    machine = chance.choice(list(run.cluster.pods.values())).machine
    run.cluster.drain(machine)
    await _pause(run, manifests.REPLACE_AFTER_SECONDS + 2 * LONG_DELAY)
    machine.is_cordoned = False
    run.snapshots.clear()  # Those would give the spare pod a second volume.


@step(0.4)
async def evict_supervisors(run, chance):
    """Evicted pods go on showing their addresses, and another pool's supervisor gets one."""
    evicted = await _evict_supervisors(run, "default")
    if (other := run.kubelet.pools["own"]).processes("supervisor"):
        for _ in range(2):  # Its epoch is then the greater one.
            await _evict_supervisors(run, "own")
        pod = chance.choice(evicted)
        pod["status"]["podIP"] = other.processes("supervisor")[0].host
        run.server.put(pod)
    _new_table(run, chance, HOME)


async def _evict_supervisors(run, pool):
    labels = naming.selector(pool, naming.SUPERVISOR)
    pods = [copied(it) for it in run.server.of("Pod") if has_labels(it, labels)]
    pods = [each for each in pods if not has_failed(each)]
    for pod in pods:
        pod["status"] = {"phase": "Failed", "reason": "Evicted", "podIP": pod["status"]["podIP"]}
        run.server.put(pod)
    await _pause(run, 1)
    await run.judge.settle()
    return pods


def _recent_snapshot(run, chance):
    """Return that of the start of one of the last two steps, or of any write within it."""
    of_step = chance.choice(run.snapshots[-3:-1] or run.snapshots)
    saved = chance.choice((of_step[0], chance.choice(of_step)))
    run.note(f"the objects go back to {saved.time:.3f}")
    return saved


@step(3)
async def rewind(run, chance):
    saved, present = _recent_snapshot(run, chance), run.snapshot()
    objects.rewind(run.server, saved.objects)
    claims = [it for it in present.objects if it["kind"] == CLAIM and not _is_bound(run, it)]
    await _pause(run, LONG_DELAY if claims else chance.choice((*DELAYS, LONG_DELAY)))
    _bind_again(run, claims)
    for table in _tables(run) if chance.random() < 0.7 else ():
        table.spec["onDemandThroughput"] = _units(run)
    await _sync(run, saved)
    run.snapshots.clear()


def _is_bound(run, claim):
    found = run.server.objects.get(objects.key_of(claim))
    return found and found["spec"].get("volumeName") == claim["spec"].get("volumeName")


def _bind_again(run, claims):
    """Give the volumes that Kubernetes has forgotten their claims back."""
    for _, namespace, name in map(objects.key_of, claims):
        run.server.objects.pop(("persistentvolumeclaims", namespace, name), None)
        run.server.objects.pop(("pods", namespace, name.removeprefix("data-")), None)
    objects.restore(run.server, claims)


async def _sync(run, saved):
    """Bring the objects of a snapshot up to Git. Those that were deleted since go again."""
    people = run.people
    for wish in list(people.wishes.values()):
        found = people.found(wish)
        if found and (is_ending(found) or saved.wishes.get(wish.key, wish) is not wish):
            people.delete_object(wish)
            await _until_gone(run, wish)
            people.withdraw(wish)
            _create(run, wish.manifest).earlier.clear()
        else:
            people.apply(wish)
    for wish in people.past:
        if wish.key not in people.wishes:
            people.delete_object(wish)
    for body in filter(_makes_and_retains_table, saved.objects):
        people.deleted_tables.discard(body["spec"]["tableName"])


def _makes_and_retains_table(body):
    """A Table that has not noted its table yet counts as a manifest that is applied again."""
    if body["kind"] != "Table" or body["spec"].get("deletionPolicy") != "Retain":
        return False
    seen = body["metadata"].get("annotations", {}).get("stator.dev/last-seen", "{}")
    return not json.loads(seen).get("table_id")


def _hold_back_own_table(bodies):
    """A Table with `storage` makes a new pool, with new claims and keys where it finds none.

    So it follows its StoragePool, whose inventory awaits those, or else the claims and Secrets.
    """
    for table in [it for it in bodies if it["kind"] == "Table" and "storage" in it["spec"]]:
        names = [(it["kind"], it["metadata"]["name"].split("-")) for it in bodies]
        last = {kind: at for at, (kind, words) in enumerate(names) if "own" in words}
        if "StoragePool" in last:
            earliest = min(last["StoragePool"], max(last[CLAIM], last["Secret"]))
            place = bodies.index(table)
            bodies.insert(max(place, earliest), bodies.pop(place))


async def _bring_back(run, chance, bodies, create):
    """In any order, except that Velero creates claims and Secrets before what would."""
    bodies = [each for each in bodies if each["kind"] not in ("Pod", "Event", "Lease")]
    chance.shuffle(bodies)
    places = [at for at, it in enumerate(bodies) if it["kind"] in (CLAIM, "StatefulSet")]
    ordered = sorted((bodies[at] for at in places), key=lambda it: it["kind"] != CLAIM)
    for at, body in zip(places, ordered, strict=True):
        bodies[at] = body
    if chance.random() < 0.6:  # The pool then serves while the other objects are still missing.
        bodies.sort(key=lambda it: it["apiVersion"] == API_VERSION and it["kind"] != "StoragePool")
    _hold_back_own_table(bodies)
    late = chance.choice([it for it in bodies if it["kind"] in ("Table", *OF_A_TABLE)] or bodies)
    for body in bodies:
        if body is late:
            await _pause(run, chance.choice((1, 5, 4 + LONG_DELAY)))
        await asyncio.sleep(chance.choice((0, 0, 0, 0.2)))
        run.note(f"{objects.key_of(body)} comes back")
        create(run.server, [body])
    run.snapshots.clear()


@step(2.5)
async def restore_by_velero(run, chance):
    """All objects are lost, and come back from a backup that knows the present volumes."""
    saved = _recent_snapshot(run, chance)
    if sum(each["kind"] == CLAIM for each in saved.objects) != len(run.server.of(CLAIM)):
        saved = run.snapshot()
    with run.operator.down():
        objects.lose(run.server)
    await _bring_back(run, chance, saved.objects, objects.restore)
    await _pause(run, chance.choice(DELAYS))
    await _sync(run, saved)


@step(1)
async def restore_namespace(run, chance):
    """A team's objects are deleted by mistake and without their finalizers. Velero has them."""
    team = chance.choice(TEAMS)
    lost = [it for it in objects.snapshot(run.server) if it["metadata"]["namespace"] == team]
    for body in lost:
        run.server.remove(*objects.key_of(body))
    await _bring_back(run, chance, lost, objects.restore)


@step(1.5)
async def restore_from_git(run, chance):
    """Stator's objects are lost, and only their manifests come back."""
    kinds = {it["kind"] for it in run.server.objects.values() if it["apiVersion"] == API_VERSION}
    with run.operator.down():
        objects.lose(run.server, *kinds)
    lost = [each.manifest for each in run.people.of(*kinds)]
    await _bring_back(run, chance, lost, objects.apply_from_git)
