"""Each gray failure of `control_faults.py` alone, and each with its mend taken out."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial

import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import Shape
from simulation.control import control_faults as gray
from simulation.control.control_faults import done
from simulation.control.control_world import ControlWorld
from simulation.machines.world import SimulationFailed
from stator_core.engine.system_partition.candidates import Pool
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.problems import Cause
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client import partition_view
from stator_node.engine.cluster_client.newest_descriptions import NewestDescriptions
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.partition_view import PartitionView
from support.api.control_plane import table_body
from support.variants import thorough_but

pytestmark = pytest.mark.long

REASONS = {
    gray.full_disk: "its disk takes no write (IO error: No space left on device)",
    gray.hanging_disk: "its disk hangs",
    gray.no_gateway: "no gateway reaches it",
}


@contextmanager
def pool_of(gateways=1, **more):
    pool = ControlWorld(0, Shape(3, settings=Settings()), gateways=gateways, **more)
    with ending(pool.world):
        pool.calm_down()
        yield pool


@pytest.mark.parametrize("restarts", thorough_but(True, [True, False]))
def test_nothing_that_was_revoked_comes_back_with_a_zone(restarts):
    with pool_of() as pool:
        gray.zone_returns(pool, "c1", restarts)
        assert (pool.clients["c1"].directory.newest is None) == restarts
        gray.heal(pool)
        pool.run(8.0)
        assert pool.clients["c1"].directory.age() < 2
        assert not pool.clients["c1"].view.unconfirmed


@pytest.mark.parametrize("hurt", thorough_but(gray.no_gateway, gray.HURTS))
def test_a_supervisor_that_leads_in_vain_resigns_and_says_why(hurt):
    with pool_of() as pool:
        assert REASONS.get(hurt, "") in gray.leader_is_hurt(pool, hurt)


CHANGES = {
    "iam:CreateUser": {"UserName": "new"},
    "iam:DeleteUser": {"UserName": "before"},
    "CreateTable": table_body(TableName="new"),
    "UpdateTable": {"TableName": "before", "DeletionProtectionEnabled": True},
    "DeleteTable": {"TableName": "before"},
}


@pytest.mark.parametrize("leads", thorough_but(True, [True, False]))
@pytest.mark.parametrize("operation", thorough_but("iam:DeleteUser", CHANGES))
def test_a_hanging_disk_delays_a_change_by_five_seconds_at_most(operation, leads):
    """The disk is that of the system partition's leader, or of a follower."""

    def is_in_force():
        gateway = pool.clients["c1"]
        users, tables = gateway.directory.newest.users, gateway.view.tables
        return {
            "iam:CreateUser": lambda: "new" in users,
            "iam:DeleteUser": lambda: "before" not in users,
            "CreateTable": lambda: "new" in tables and pool.leader.catalog.tables["new"].is_served,
            "UpdateTable": lambda: tables["before"].deletion_protection,
            "DeleteTable": lambda: "before" not in pool.leader.catalog.tables,
        }[operation]()

    with pool_of() as pool:
        done(pool, "iam:CreateUser", UserName="before")
        done(pool, "CreateTable", **table_body(TableName="before"))
        pool.calm_down()
        node = next(node for node, each in pool.system_replicas() if each.raft.leads == leads)
        node.disk.settings.hangs, began = True, pool.world.now
        done(pool, operation, **CHANGES[operation])
        assert pool.run(10.0, until=lambda: pool.leader is not None and is_in_force())
        assert (pool.world.now - began) / 1e9 < 5.0


@pytest.mark.thorough
def test_the_lead_returns_when_the_second_is_hurt_and_the_first_is_well_again():
    with pool_of() as pool:
        first = pool.leader.node
        gray.leader_is_hurt(pool, gray.no_gateway)
        gray.heal(pool)
        pool.run(3.0)
        gray.leader_is_hurt(pool, gray.no_gateway)
        assert pool.leader.node is first
        assert Cause.SUPERVISOR_RESIGNED not in pool.problems[first.name]


@pytest.mark.thorough
@pytest.mark.parametrize("supervisors", [1, 3])
@pytest.mark.parametrize("hurt", [gray.full_disk, gray.hanging_disk, gray.no_gateway])
def test_supervisors_that_are_all_hurt_do_not_take_turns(hurt, supervisors):
    """Only by leading can one find out whether gateways reach it, so each tries once."""
    with pool_of(supervisors=supervisors) as pool:
        done(pool, "iam:CreateUser", UserName="before")
        for name in pool.supervisors:
            hurt(pool, name)
        pool.run(45.0)
        assert len(pool.led) == (supervisors if hurt is gray.no_gateway else 1)
        gray.heal(pool)
        done(pool, "iam:CreateUser", UserName="after")


@pytest.mark.thorough
def test_without_gateways_and_after_a_long_stop_of_all_processes_nobody_resigns():
    with pool_of() as pool:
        pool.run(3.0)
        for node in pool.world.nodes.values():
            node.freeze()
        pool.run(20.0)
        for node in pool.world.nodes.values():
            node.thaw()
        pool.run(10.0)
        pool.world.nodes["c1"].kill()
        turns = len(pool.led)
        pool.run(20.0)
        assert len(pool.led) == turns
        assert not [problem for each in pool.problems.values() for problem in each]


def any_replica_gives_the_account(patch):
    send = PartitionCalls.send

    def eventually(self, identifier, places, operation, body, **more):
        is_of_gateway = operation is OperationCode.SYSTEM_READ and b'"gateway"' in body
        more["eventual"] = identifier == SYSTEM_IDENTIFIER and is_of_gateway
        return send(self, identifier, places, operation, body, **more)

    patch.setattr(PartitionCalls, "send", eventually)
    return partial(gray.zone_returns, name="c1", restarts=True), "a deleted user has come back"


def any_replica_confirms_a_policy(patch):
    patch.setattr(partition_view, "is_of_majority", lambda _: True)
    return partial(gray.zone_returns, name="c1", restarts=True), "old policy has come back"


def without_a_leader_any_report_counts(patch):
    usual = PartitionView._describe

    def describe(view, identifier, replicas):
        return usual(view, identifier, [*filter(view.leads, replicas)] or replicas)

    patch.setattr(PartitionView, "_describe", describe)
    patch.setattr(NewestDescriptions, "choose", lambda _self, replicas, _: replicas[0].table)
    return partial(gray.zone_returns, name="c1", restarts=False), "old policy has come back"


def nobody_resigns(patch):
    patch.setattr(Pool, "better", lambda *_: [])
    return partial(gray.leader_is_hurt, hurt=gray.full_disk), "leads in vain"


def nobody_resigns_for_lack_of_gateways(patch):
    _, harm = nobody_resigns(patch)
    return partial(gray.leader_is_hurt, hurt=gray.no_gateway), harm


MISTAKES = (
    any_replica_gives_the_account,
    any_replica_confirms_a_policy,
    without_a_leader_any_report_counts,
    nobody_resigns,
    nobody_resigns_for_lack_of_gateways,
)


@pytest.mark.thorough
@pytest.mark.parametrize("plant", MISTAKES)
def test_a_mend_that_is_taken_out_is_missed(plant, monkeypatch):
    story, harm = plant(monkeypatch)
    with pytest.raises(SimulationFailed, match=harm), pool_of() as pool:
        story(pool)
