"""What happens to the Regions of a `region_run.RegionRun` while clients write in all of them."""

from __future__ import annotations

import contextlib
import itertools

from simulation.cluster_world import CONSOLE
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.regions.region_clients import TABLE
from stator_core.model.tables.replication import region_number
from stator_node.interfaces import FAMILIES
from support.table_bodies import attributes, create_body, index, new_index

# Clocks jump in `jump` alone, where the clients' history hears of it.
FAULTS = {kind: weight for kind, weight in EVERYTHING.items() if kind != "clock jump"}
RESHAPING = {"split": 3, "transfer": 2, "roll": 1}


def link(run, regions, *last):
    first, *others = *run.world.random.sample(regions, len(regions)), *last
    run.create(first)
    for region in others:
        run.add(region)
    run.need(run.why_not_active)


def link_in_halves(run):
    """The first Region joins last, and gets two partitions: its transactions take locks."""
    run.commands.weights, run.commands.partitions_max = {"split": 1}, 2
    link(run, run.regions[1:], run.regions[0])
    run.need(lambda: "" if "split" in run.cluster.observer.counts else "no split")


def transact(run, region):
    run.result(region, run.clients.write(region, "TransactWriteItems", *"abcdefghijkl"))


def leave_locks(run, region, seconds):
    """A transaction is answered, and for so long not finished."""
    region.keeps_locks = True
    run.world.after(seconds, setattr, region, "keeps_locks", False)
    transact(run, region)


def cut(run, one, other, both=True):
    for source, target in itertools.product(one.nodes, other.nodes):
        run.world.network.cut(source.name, target.name, both=both)


def jump(run, nodes, seconds):
    run.clients.read_clocks()
    for node in nodes:
        node.clock.jump(seconds)
    run.clients.read_clocks()


@contextlib.contextmanager
def stormy(run):
    """Any two processes fail, Regions are far apart, and the first cluster's partitions split."""
    for one, other in itertools.permutations(run.regions, 2):
        for source, target in itertools.product(one.nodes, other.nodes):
            run.world.network.link(source.name, target.name).delay_seconds_mean = 0.04
    peers = [node.name for region in run.regions for node in region.stores]
    faults = Faults(
        run.world, FAULTS, rhythm=Rhythm(0.25, 0.4), down_max=2, spared={CONSOLE}, peers=peers
    )
    run.commands.weights, run.commands.partitions_max = RESHAPING, 4
    faults.begin()
    yield
    faults.end()
    run.commands.begin_calm()
    run.faults.update(faults.happened)


def cuts(run):
    """During the first, an item that is about to expire is renewed on the other side."""
    chance = run.world.random
    link(run, run.regions)
    first, second = run.regions[:2]
    run.result(first, run.clients.write(first, "expire", "renewed"))
    run.pass_time(0.2)  # It expires only once the other Regions have answered.
    cut(run, first, second)
    run.result(second, run.clients.write(second, "PutItem", "renewed"))
    run.pass_time(0.2)
    with stormy(run):
        for _ in range(2):
            cut(run, *chance.sample(run.regions, 2), both=chance.random() < 0.7)
            run.pass_time(chance.uniform(0.3, 2.0))
            run.world.network.heal()
            run.pass_time(0.3)


def clocks(run):
    """One Region is minutes off, single clocks jump, and an index is filled from such items."""
    chance = run.world.random
    link(run, run.regions)
    jump(run, run.regions[-1].nodes, chance.choice((-200, 3, 200)))
    run.pass_time(1.0)
    run.ask(chance.choice(run.regions), "UpdateTable", TableName=TABLE, **new_index("by-v", "v"))
    jump_in_a_storm(run, 5, 5.0, lambda node, seconds: jump(run, [node], seconds))


def jump_in_a_storm(run, count, reach, move):
    chance, errors = run.world.random, {}
    with stormy(run):
        for _ in range(count):
            node = chance.choice(chance.choice(run.regions).nodes)
            move(node, seconds := chance.uniform(-reach, reach))
            errors[node] = errors.get(node, 0.0) + seconds
            run.pass_time(0.5)
    # One zone stays wrong. If no two agreed, a cluster that has restarted would refuse writes.
    for region in run.regions:
        for node in [each for each in region.stores if each in errors][1:]:
            move(node, -errors[node])


def joining(run):
    *old, new = run.world.random.sample(run.regions, len(run.regions))
    run.stream = None
    link(run, old)
    run.pass_time(1.0)
    run.add(new)
    with stormy(run):
        run.pass_time(2.5)


def copied(run):
    """A replica is filled by files, while clients rewrite and delete what is on its way."""
    chance = run.world.random
    first, *others, new = chance.sample(run.regions, len(run.regions))
    indexed = {"AttributeDefinitions": attributes(pk="S", v="S")}
    indexed["GlobalSecondaryIndexes"] = [index("by-v", "v")]
    run.create(first, **chance.choice(({}, indexed)))
    for region in others:
        run.add(region)
    run.need(run.why_not_active)
    for names in ("abcdefghijkl", "mnopqrstuvwx"):
        run.result(first, run.clients.write(first, "TransactWriteItems", *names))
    run.result(first, run.clients.write(first, "PutItem", "y"))
    run.pass_time(1.0)
    for one, other in itertools.product(new.nodes, (n for it in run.members for n in it.nodes)):
        run.world.network.link(other.name, one.name).delay_seconds_mean = 0.04
    run.add(new)
    if others:  # So the source's files are older than what the third Region sends.
        cut(run, first, *others)
    # A restart brings a repair round, which would cover a mistake up.
    with stormy(run) if chance.random() < 0.6 else contextlib.nullcontext():
        for _ in range(8):
            region = chance.choice(run.members[:-1])
            if region.front.running:
                names = chance.sample("abcdefghijklmnopqrstuvwx", 3)
                region.start(run.clients.write(region, "TransactWriteItems", *names))
            run.pass_time(0.4)
    run.world.network.heal()


def outage(run):
    """A cluster loses power as it answers a transaction. Its clients go on in another Region."""
    lost, other, *_ = run.regions
    link_in_halves(run)
    leave_locks(run, lost, run.world.random.choice((1.0, 4.0)))
    for node in lost.nodes:
        node.down_for(run.world.random.uniform(1.0, 1.2), power=True)
    run.pass_time(0.5)
    transact(run, other)
    run.pass_time(1.0)


def unsynced(run):
    """One process loses power amid slow syncs. Judged at once, since a round would heal it."""
    other, region = run.regions
    node = region.front
    link(run, run.regions)
    node.disk.settings.slowness = 400.0
    for _ in range(3):
        run.pass_time(0.5)
        run.pass_time(1.0, until=lambda: node.product.syncing)
        run.pass_time(0.03)
        node.down_for(0.05, power=True)
        own = {key: each.timestamp for (_, key), each in region.copies()[node.name].items()}
        for (_, key), each in other.copies()[other.stores[0].name].items():
            if each.origin_region == region_number(region.name) and each.timestamp > own.get(
                key, 0
            ):
                raise PromiseBroken(f"{other.name} has what was never durable: {each}")
    node.disk.settings.slowness = 1.0
    run.pass_time(0.1)


def put_back(run):
    """One process gets an older copy of its folder. Of two peers, one has missed the end."""
    _start_from_older_copy(run)
    with stormy(run):
        run.pass_time(1.0)


def put_back_beside_a_full_disk(run):
    """The only peer that has the lost writes cannot save the round that would hand them on."""
    _start_from_older_copy(run)
    run.regions[1].front.disk.fill()
    run.pass_time(3.0)
    run.regions[1].front.disk.fail_with = None


def _start_from_older_copy(run):
    region = run.regions[-1]
    link(run, run.regions)
    run.pass_time(run.world.random.uniform(0.2, 1.5))
    copy = [(family, *each) for family in FAMILIES for each in region.front.disk.content(family)]
    if len(run.regions) > 2:
        cut(run, region, run.regions[0])
    run.pass_time(run.world.random.uniform(0.2, 2.0))
    region.front.lose_disk()
    region.front.disk.write(copy, sync=True)
    run.clients.excuse(region)
    run.world.network.heal()
    region.front.start()


def given_up(run):
    """A Region ends for good, and has told only one of its peers what it wrote last."""
    link(run, run.regions)
    lost, deaf, _ = run.world.random.sample(run.regions, 3)
    cut(run, lost, deaf)
    run.pass_time(2.0)
    for node in lost.nodes:
        node.cut_power()
    run.clients.excuse(lost)
    run.members.remove(lost)
    run.pass_time(0.3)
    asked = run.world.random.choice(run.members)
    run.ask(asked, "StatorUpdateReplication", Action="GIVE_UP", RegionName=lost.name)
    run.pass_time(0.5)


def wanted_again(run):
    """GlobalTables name a Region that was given up, and a new one. The survivor's comes last."""
    survivor, former, new = run.world.random.sample(run.regions, 3)
    link(run, [survivor, former])
    run.pass_time(0.5)
    run.clients.is_open = False
    run.need(run.why_not_calm)
    run.ask(survivor, "StatorUpdateReplication", Action="GIVE_UP", RegionName=former.name)
    run.need(lambda: "it is a replica" * bool(former.catalog.tables[TABLE].replication))
    run.result(survivor, run.clients.write(survivor, "PutItem", "later"))
    ends = {"Enabled": True, "AttributeName": "ends"}
    run.ask(new, "CreateTable", **create_body(StreamSpecification=run.stream))
    run.ask(new, "UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=ends)

    async def want(region):
        region.want({"TableName": TABLE, "Regions": [{"Name": it.name} for it in run.regions]})

    for region in (former, new, survivor):
        run.result(region, want(region))
        run.pass_time(2.0)
    run.members = [survivor, new]


def removed(run):
    """A replica is deleted amid writes and locks. All that it has answered must stay."""
    gone, asked, *_ = run.regions
    link_in_halves(run)
    leave_locks(run, gone, 3.5)
    delete = {"Delete": {"RegionName": gone.name}}
    run.ask(asked, "UpdateTable", TableName=TABLE, ReplicaUpdates=[delete])
    run.members.remove(gone)
    with stormy(run):
        run.pass_time(2.0)
    run.need(lambda: "the replica stays" * (TABLE in gone.catalog.tables))


# The zones of each Region, for a plot's seeds in turn.
PLOTS = {
    cuts: ((3, 1), (3, 3), (3, 1, 1)),
    clocks: ((3, 1), (3, 1, 1), (3, 3)),
    joining: ((3, 1, 1), (3, 1), (3, 3, 1)),
    outage: ((3, 3), (3, 1)),
    unsynced: ((1, 1), (3, 1)),
    put_back: ((3, 1, 1), (3, 1)),
    given_up: ((3, 1, 1), (3, 3, 1)),
    copied: ((3, 3), (3, 1, 1), (1, 1, 1), (3, 1), (3, 3, 1)),
    removed: ((3, 1, 1), (3, 1), (3, 3)),
}
