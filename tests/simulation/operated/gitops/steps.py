"""What people, clients, tools and faults do. Only `rest` waits for the Regions to converge.

A fault lasts for its drawn time, so it meets the next steps. A step that does not fit the present
files, such as a removal from a strong table, does nothing.
"""

import asyncio

from simulation.operated.gitops import clients, settings
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.gitops.ledger import SERVING
from simulation.operated.manifests import HOME, manifest
from simulation.operated.steps import POLICIES, Kind
from simulation.product.deployment import REGIONS

BACKLOG = 25  # items, of which a link takes three at a time
MOMENT_SECONDS = 6  # for which a step waits for the moment that it aims at
LOSS_SECONDS = 3  # until people know that a Region is lost
KINDS = {}


def step(weight):
    return lambda act: KINDS.setdefault(act.__name__, Kind(act, weight)).act


async def install(run, chance):
    """Make a strong table, or else an eventual one whose first Region has items."""
    people, names = run.people, chance.sample(list(REGIONS), 3)
    if "strong" in run.plan.features:
        _add_strong_table(run, chance, names)
        people.commit("a strong table", (0,))
    else:
        people.add_table(names[0], chance.choice(POLICIES))
        people.commit("a table", (0,))
        await run.judge.rest()
        await clients.write(run, *run.ledger.copies(), BACKLOG)
        for name in names[: 3 if "three replicas" in run.plan.features else 2]:
            people.add_table(name, chance.choice(POLICIES))
            people.add_region(name)
        people.commit("a global table", (0, 0.3))
    await run.judge.rest()
    await clients.write_everywhere(run)


async def restart_everything(run):
    """After the last rest, this must change nothing."""
    for cluster in run.clusters():
        cluster.pool.process.crash()
        cluster.operator.restart(0.5)
    await asyncio.sleep(2)


def _add_strong_table(run, chance, names):
    people = run.people
    people.global_table["consistency"] = "Strong"
    if "witness" in run.plan.features:
        people.global_table.setdefault("witness", {"region": names[-1]})
    for name in names:
        people.add_region(name)
        if name != people.witness:
            people.add_table(name, chance.choice(POLICIES))


async def until(run, is_so, seconds=MOMENT_SECONDS):
    """Return whether it has come to be so. People follow the conditions meanwhile."""
    deadline = run.now + seconds
    while not is_so() and run.now < deadline:
        await asyncio.sleep(0.5)
        await run.follow()
        await run.ledger.look()
    return is_so()


def _any_copy(run, chance, fits=lambda _: True):
    copies = [each for each in run.ledger.copies() if fits(each)]
    return chance.choice(copies) if copies else None


def _some(chance, names):
    """Return all of them, or one."""
    names = list(names)
    return names if chance.random() < 0.6 or not names else [chance.choice(names)]


def _members(run):
    """Return the clusters whose tables are replicas, and meant to be."""
    people = run.people
    return [
        each.cluster
        for each in run.ledger.copies()
        if each.replicas and people.entry(each.cluster.name) and not each.is_given_up
    ]


# Tools and faults.


@step(3)
async def rest(run, _chance):
    await run.judge.rest()


@step(1.5)
async def late_cluster(run, chance):
    run.hold_commits(chance.choice(run.clusters()), chance.choice((5, 15, 30)))


@step(1.5)
async def late_operator(run, chance):
    chance.choice(run.clusters()).operator.restart(chance.choice((1, 4, 10)))


@step(1.5)
async def restart_supervisor(run, chance):
    for name in _some(chance, (each.name for each in run.clusters())):
        run.note(f"the supervisor of {name} is killed")
        run.cluster(name).pool.process.crash()


@step(1.5)
async def reapply(run, chance):
    await chance.choice(run.clusters()).sync()


@step(1)
async def rebuild(run, chance):
    await chance.choice(run.clusters()).rebuild()


@step(2)
async def backlog(run, chance):
    """With the limit `backlog_seconds`, the longest cut counts as more than a day."""
    run.cut_off(chance.choice(run.clusters()), chance.choice((2, 6, 14)))
    await clients.write_everywhere(run, BACKLOG)


# Settings.


@step(3)
async def edit_table(run, chance):
    names, setting = _some(chance, run.people.tables), chance.choice(settings.SETTINGS)
    for _ in range(chance.randint(1, 2) if names else 0):
        is_on = not settings.of_spec(run.people.tables[names[0]])[setting]
        for name in names:
            settings.edit(run.people.tables[name], setting, is_on)
        run.people.commit(f"the {setting} is {is_on} in {names}")
        await asyncio.sleep(chance.choice((0, 1, 2)))
        await run.ledger.look()


@step(3)
async def change_by_client(run, chance):
    """It may change its mind, while another Region's operator is late. A person may commit it."""
    setting = chance.choice((settings.TIME_TO_LIVE, *settings.SETTINGS))
    if (copy := _any_copy(run, chance, lambda it: it.settings)) is None:
        return
    others = [each for each in run.clusters() if each is not copy.cluster]
    for number in range(chance.randint(1, 2)):
        is_on = not copy.settings[setting]
        if number == 0 and chance.random() < 0.5:
            for each in others:
                each.operator.kill_after(chance.randint(1, 2), [chance.choice((3, 8))])
        if await clients.change(run, copy, setting, is_on) and chance.random() < 0.3:
            for spec in run.people.tables.values():
                settings.edit(spec, setting, is_on)
            run.people.commit(f"the {setting} is {is_on}, as a client has set it")
        await asyncio.sleep(chance.choice((0.3, 1, 3)))
        await run.ledger.look()


@step(0.7)
async def delete_by_client(run, chance):
    if copy := _any_copy(run, chance):
        if await clients.delete_table(run, copy) and chance.random() < 0.7:
            run.people.tables.pop(copy.cluster.name, None)
            run.people.commit(f"no Table in {copy.cluster}, since a client has deleted it")


@step(1.5)
async def refused_spec(run, chance):
    """Clients ask for changes while a Table has a tag that the pool refuses."""
    tables = [run.people.tables[each] for each in _some(chance, run.people.tables)]
    for is_spoilt in (True, False):
        for spec in tables:
            settings.set_tag(spec, settings.REFUSED_TAG, is_spoilt)
        run.people.commit(f"the refused tag is {is_spoilt}", (0, 0.3))
        if is_spoilt:
            await asyncio.sleep(1)
            await chance.choice((change_by_client, delete_by_client, edit_table))(run, chance)


# Regions.


@step(2.5)
async def add_region(run, chance):
    """A former replica is mostly deleted first. The new one's fill may be stopped half-way."""
    people = run.people
    free = [each for each in run.clusters() if each not in _members(run)]
    if people.is_strong or not free:
        return
    cluster = chance.choice(free)
    if (old := run.ledger.copy_in(cluster)) and old.items and chance.random() < 0.8:
        if any(each.items for each in run.ledger.copies() if each is not old):
            await _delete_table(run, chance, cluster)
    people.forget_giving_up(cluster.name)
    for each in (cluster, *(it.cluster for it in run.ledger.copies() if it.must_stay)):
        people.add_table(each.name, chance.choice(POLICIES))
        people.add_region(each.name)
    people.commit(f"{cluster} is added")
    await _meet_fill(run, chance, cluster)


async def _delete_table(run, chance, cluster):
    people = run.people
    people.add_table(cluster.name, "Delete")
    people.tables[cluster.name]["deletionPolicy"] = "Delete"
    people.commit(f"the policy is Delete in {cluster}", (0,))
    await asyncio.sleep(1)
    del people.tables[cluster.name]
    people.commit(f"no Table in {cluster}", (0, 0.3))
    await until(run, lambda: not cluster.found("Table"), chance.choice((2, 10, 10)))


async def _meet_fill(run, chance, cluster):
    def is_joining():
        return any(it.replicas.get(cluster.name) == "CREATING" for it in run.ledger.copies())

    if chance.random() < 0.7 and await until(run, is_joining):
        await asyncio.sleep(chance.choice((0, 0.5, 1)))
        run.cut_off(cluster, chance.choice((3, 8)))
        await run.ledger.look()
        if (copy := run.ledger.copy_in(cluster)) and chance.random() < 0.6:
            create_backup(run, copy)


@step(2.5)
async def remove_region(run, chance):
    """It is taken off the list, or loses its GlobalTable. Its Table may go in the same commit."""
    people = run.people
    if people.is_strong or len(people.global_table.get("regions", ())) < 2:
        return
    name = chance.choice(people.global_table["regions"])["name"]
    people.global_table["regions"].remove(people.entry(name))
    if name in people.with_global_table and chance.random() < 0.5:
        people.with_global_table.remove(name)
    if chance.random() < 0.3:
        people.tables.pop(name, None)
    people.commit(f"{name} is removed")


@step(1.5)
async def remove_global_table(run, chance):
    """All Regions leave at once, often amid a backlog. Some or all Tables may go with it."""
    people = run.people
    if chance.random() < 0.7:
        run.cut_off(chance.choice(run.clusters()), chance.choice((2, 6)))
        await clients.write_everywhere(run, BACKLOG)
    people.with_global_table.clear()
    for name in _some(chance, people.tables) if chance.random() < 0.3 else ():
        del people.tables[name]
    people.commit("no GlobalTable")


@step(2)
async def prune_table(run, chance):
    people = run.people
    if names := _some(chance, people.tables)[: chance.choice((1, 1, 3))]:
        for name in names:
            people.tables[name]["deletionPolicy"] = chance.choice(("Delete", *POLICIES))
        people.commit(f"another policy in {names}", (0, 0, 1))
        await asyncio.sleep(0.5)
        for name in names:
            del people.tables[name]
        people.commit(f"no Table in {names}")


@step(2.5)
async def lose_region(run, chance):
    """People give it up, and then make it again. An object may be deleted before they know."""
    people, ledger = run.people, run.ledger
    clusters = [each for each in run.clusters() if people.entry(each.name)]
    if len(clusters) < 2 or run.has_lost_region() or not people.with_global_table:
        return
    if people.is_strong and ("keepOnly" in people.global_table or len(ledger.copies()) < 2):
        return
    cluster = chance.choice(clusters)
    await ledger.look()
    cluster.lose()
    if chance.random() < 0.4:
        await prune_table(run, chance)
    await asyncio.sleep(LOSS_SECONDS)
    await ledger.look()
    people.give_up(cluster.name, ledger.copy_in(cluster))
    if people.is_strong:
        people.keep_only(_any_copy(run, chance))
    people.commit(f"{cluster} is given up")
    await until(run, lambda: all(cluster.name not in it.replicas for it in ledger.copies()), 40)
    await until(run, lambda: not any(each.needs_heir for each in ledger.copies()))
    if not any(cluster.name in each.replicas for each in ledger.copies()):
        await _replace(run, chance, cluster)


async def _replace(run, chance, lost):
    """The fields that gave it up stay in Git, or only in a cluster that is late."""
    people = run.people
    if chance.random() < 0.6:
        run.hold_commits(chance.choice(run.clusters()), chance.choice((10, 20)))
    cluster = run.replace_cluster(lost)
    people.end_giving_up(cluster.name)
    if people.is_strong:
        people.tables.pop(cluster.name, None)
    else:
        people.add_table(cluster.name, chance.choice(POLICIES))
        if chance.random() < 0.7:
            people.forget_giving_up(cluster.name)
    people.commit(f"{cluster} replaces {lost}")
    if not people.is_strong:
        await _meet_fill(run, chance, cluster)
        await until(run, lambda: (it := run.ledger.copy_in(cluster)) and it.partners)


@step(0.7)
async def give_up_cut_region(run, chance):
    """People take it for lost, but it returns."""
    if run.people.is_strong or not (members := _members(run)):
        return
    run.cut_off(cluster := chance.choice(members), chance.choice((4, 10)))
    run.people.give_up(cluster.name, run.ledger.copy_in(cluster))
    run.people.commit(f"{cluster} is given up")
    await until(run, lambda: False, 3)


@step(3)
async def keep_only(run, chance):
    """People end a strong table. They may make a new one, with keepOnly left in Git."""
    people = run.people
    kept = _any_copy(run, chance, lambda it: it.is_strong and it.status in SERVING)
    if kept is None or "keepOnly" in people.global_table or not people.with_global_table:
        return
    people.keep_only(kept)
    people.commit(f"only {kept} is kept")
    has_ended = await until(run, lambda: not any(it.is_strong for it in run.ledger.copies()), 20)
    if has_ended and chance.random() < 0.5:
        await _renew_strong_table(run, chance, kept)


async def _renew_strong_table(run, chance, kept):
    people = run.people
    await _delete_table(run, chance, kept.cluster)
    if chance.random() < 0.5:
        run.hold_commits(chance.choice(run.clusters()), 15)
        people.global_table.pop("keepOnlyTableId", None)
        del people.global_table["keepOnly"]
    _add_strong_table(run, chance, list(REGIONS))
    people.commit("a new strong table")


# Backups.


@step(2)
async def back_up(run, chance):
    await run.ledger.look()
    if copy := _any_copy(run, chance):
        create_backup(run, copy)


def create_backup(run, copy, also_owed=()):
    name = f"backup{next(run.numbers)}"
    run.note(f"a person creates {name} of {copy}")
    run.judge.note_backup(copy, name, also_owed)
    copy.cluster.server.put(manifest("Backup", HOME, name, tableName=TABLE))
