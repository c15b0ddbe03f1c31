"""A gateway's stages stand in one order."""

from types import SimpleNamespace

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.usage.deltas import Sources
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from stator_node.processes.features import Features
from stator_node.roles.gateway import STAGES, ControlLink, GatewayRole
from support import virtual_time


def gateway(*flags):
    known = SimpleNamespace(tables={}, with_policies=set(), serving=None)
    link = ControlLink(lambda _: None)
    settings = parse(["gateway", "--cluster-id=c", "--seeds=a:1", *flags])
    return GatewayRole(settings, known, link, {}, Sources(), ManualClock())


def executor(execute):
    return SimpleNamespace(operations=frozenset({"ListTables"}), execute=execute)


def test_a_request_passes_the_stages_in_their_order_whichever_was_added_first():
    role, passed = gateway(), []

    def stage(name):
        return lambda inner: executor(lambda *asked: passed.append(name) or inner.execute(*asked))

    added = sorted(set(STAGES) - {"counting"})
    for name in added:
        role.add_stage(name, stage(name))
    role.assemble(executor(lambda *_: b"{}"))

    assert role.front.execute("ListTables", {}, Caller("key", "1", "here")) == b"{}"
    assert passed == [name for name in STAGES if name in added]
    assert role.answered() == 1
    for name in (added[0], "unknown"):
        with pytest.raises(ValueError, match=name):
            role.add_stage(name, stage(name))


@pytest.mark.parametrize("is_on", [False, True])
def test_where_units_are_not_enforced_nothing_stands_before_the_router(is_on):
    role, router = gateway(*["--enforce-capacity"] * is_on), executor(None)

    links = SimpleNamespace(hello=Hello("cluster", "gateway", "gateway", ""))

    async def story():
        for feature in Features().all:
            if type(feature).__name__ != "Access":
                feature.cluster_gateway(role, SimpleNamespace(view=SimpleNamespace(links=links)))
        role.assemble(router)

    virtual_time.run(story())

    assert (role.stages["fairness"] is router) != is_on
