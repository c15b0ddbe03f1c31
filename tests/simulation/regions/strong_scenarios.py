"""What happens to the Regions of a `strong_run.StrongRun` while clients use all of them."""

from __future__ import annotations

import itertools
from functools import partial

from simulation.cluster_world import CONSOLE
from simulation.regions.region_clients import TABLE
from simulation.regions.region_scenarios import cut, jump_in_a_storm, stormy
from simulation.regions.region_world import Region
from stator_core.model.keys.key_format import HASH_SPACE
from support.table_bodies import attributes, index

RESHAPING = {"split": 3, "transfer": 2, "learner": 2, "change": 3, "roll": 1}

# The index stays empty. Its partitions have the table's description, but no part in its log.
INDEXED = {
    "AttributeDefinitions": attributes(pk="S", unused="S"),
    "GlobalSecondaryIndexes": [index("by-unused", "unused")],
}


def host_of(run, region):
    """The machine that runs the Region's member of the journal."""
    run.need(lambda: "" if region.leaders(0) else f"nobody leads in {region.name}")
    return region.leaders(0)[0]


def cuts(run):
    """One link is cut, or all of a Region's, perhaps one way only. The other two go on."""
    chance = run.world.random
    run.link(**INDEXED)
    with stormy(run):
        cut(run, *chance.sample(run.regions, 2), both=chance.random() < 0.5)
        run.pass_time(3.0)
    lost, *others = chance.sample(run.regions, 3)
    way, both = chance.choice((1, -1)), chance.random() < 0.4
    for other in others:
        cut(run, *(lost, other)[::way], both=both)
    run.serve(others)
    run.pass_time(1.0)
    run.world.network.heal()


def hosts(run):
    """The journal's hosts crash, or wake when others have taken their place."""
    chance = run.world.random
    run.link()
    for region in chance.choices(run.regions, k=4):
        run.pass_time(0.7)
        node, seconds = host_of(run, region), chance.uniform(0.1, 3.0)
        if chance.random() < 0.5:
            node.freeze()
            run.world.after(seconds, node.thaw)
        else:
            node.down_for(seconds, power=chance.random() < 0.5)
    run.pass_time(3.1)


def reshaping(run):
    """The partitions of one Region split and move. They have a stream, so none merges."""
    run.link()
    run.commands.weights, run.commands.haste = RESHAPING, 2
    run.pass_time(3.0)
    with stormy(run):
        run.commands.weights = RESHAPING
        run.pass_time(3.0)


def ended(run):
    """One replica ends the table under load, and keeps all that any Region has answered."""
    run.link()
    run.commands.weights, run.commands.partitions_max = {"split": 1}, 2
    run.pass_time(1.5)
    run.members = [kept := run.world.random.choice(run.members)]
    run.change_others(kept, "Delete")
    with stormy(run):
        run.pass_time(2.0)
    others = [each for each in run.regions if each is not kept]
    run.need(lambda: "a replica stays" * any(TABLE in each.catalog.tables for each in others))


def clocks(run):
    """One Region is minutes off, and single clocks jump."""
    chance = run.world.random
    run.link()
    skew = chance.choice((-200, 3, 200))
    for node in chance.choice(run.regions).nodes:
        node.clock.jump(skew)
    run.pass_time(1.0)
    jump_in_a_storm(run, 6, 30.0, lambda node, seconds: node.clock.jump(seconds))


def outages(run):
    """A Region loses power. It returns as another is lost, so the table needs it at once."""
    run.link(**INDEXED)
    for lost in run.world.random.sample(run.regions, 2):
        for node in lost.nodes:
            node.cut_power()
        run.serve(each for each in run.regions if each is not lost)
        run.pass_time(1.0)
        for node in lost.nodes:
            node.start()
        run.pass_time(0.1)


def blackout(run):
    """Amid slow syncs, all Regions lose power in the moment that a write is answered."""
    run.link()
    stores = [node for region in run.regions for node in region.stores]
    first = run.members[0]
    leader = run.result(first, first.region_logs.state(first.catalog.tables[TABLE])).leader
    writer = next((each for each in run.members if each.name == leader), first)
    for node in stores:
        node.disk.settings.slowness = 1.0 if node in writer.stores else 100.0
    run.pass_time(1.0)
    run.insist(writer, "write", "last")
    for node in stores:
        node.cut_power()
        node.disk.settings.slowness = 1.0
        if node not in writer.stores:
            node.start()
    run.pass_time(0.1)
    for reader in run.members:
        if reader is not writer:
            run.insist(reader, "read", "last")
    for node in writer.stores:
        node.start()
    run.pass_time(0.1)


def usurped(run):
    """A host is cut off from its cluster. It still has the other Regions, and one gateway."""
    region = run.regions[0]
    run.link()
    run.commands.weights, run.commands.partitions_max = {"split": 1}, 2
    run.pass_time(1.0)
    aside = Region(region.name, {}, run.world.nodes[CONSOLE], [])
    aside.router = run.cluster.console.router
    run.admit(aside)
    host = host_of(run, region)
    for one, other in itertools.product((host, aside.front), region.nodes):
        if other is not host:
            run.world.network.cut(one.name, other.name)
    run.pass_time(1.0)
    run.serve(run.regions)
    run.pass_time(1.0)
    run.world.network.heal()


def contend(run):
    """Returns a leader that is no host. Its writes are about to be turned back."""
    region, *others = run.regions
    run.link()
    run.commands.weights, run.commands.partitions_max = {"split": 1, "transfer": 1}, 2
    apart = lambda: [at for at in region.leaders(HASH_SPACE - 1) if at not in region.leaders(0)]
    run.need(lambda: "" if apart() else "one node leads all")
    run.commands.weights, leader = {"nothing": 1}, apart()[0]
    run.serve(run.regions)
    for other, node in itertools.product(others, region.nodes):
        for source in other.nodes:
            run.world.network.clog(source.name, node.name, 0.2)
    for writer in (run.members[-1], region):
        for key in "abcdefgh":
            writer.start(run.clients.do(writer, "add", key))
        run.pass_time(0.05)
    return leader


def overslept(run):
    """A leader asks the journal and freezes. It wakes to answers about its successor's items."""
    sleeper = contend(run)
    sleeper.freeze()
    run.pass_time(2.5)
    sleeper.thaw()
    run.pass_time(0.5)


def deposed(run):
    """Like `overslept`, but it has handed over, and does not hear that it has a successor."""
    node = contend(run)
    for hosted in [each for each in node.product.host.partitions.values() if each.may_write]:
        hosted.step = partial(_step_within, hosted.raft.term, hosted.step)
        node.loop.call_soon(hosted.hand_over, node.product.links.is_up)
        run.pass_time(1.0)
        del hosted.step


def _step_within(term, step, message):
    if message.term <= term:
        step(message)


def given_up(run):
    """A Region ends for good. The replica that gives it up has missed the end, and gets it all."""
    chance = run.world.random
    run.link()
    kept = chance.choice(run.members)
    lost, other = chance.sample([each for each in run.regions if each is not kept], 2)
    for each in (lost, other):
        cut(run, kept, each)
    run.serve((lost, other))
    run.pass_time(1.0)
    for node in lost.nodes:
        node.cut_power()
    run.world.network.heal()
    run.members = [kept]
    run.ask(
        kept, "StatorUpdateReplication", Action="GIVE_UP", RegionName=lost.name, TableName=TABLE
    )
    run.need(lambda: "a replica stays" * (TABLE in other.catalog.tables))


# The zones of each Region, for a plot's seeds in turn.
PLOTS = {hosts: ((3, 3, 3), (3, 1, 1))} | dict.fromkeys(
    (reshaping, ended, deposed, cuts, clocks, outages, blackout, usurped, overslept, given_up),
    ((3, 1, 1), (3, 3, 3)),
)
