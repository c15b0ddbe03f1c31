"""Single stories of supervisors in the simulated world, with all of the product's own timeouts."""

from __future__ import annotations

import base64
from contextlib import contextmanager

import orjson
import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import Shape
from simulation.control.control_faults import done
from simulation.control.control_run import write_if_let
from simulation.control.control_world import ControlWorld
from stator_core.errors import ServiceUnavailable
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.epochs import with_epoch
from stator_node.engine.transport.frame_format import Status
from support.api.control_plane import table_body
from support.small_cluster import FAST

NODES = ("n1", "n2", "n3")
TAKE_OVER_SECONDS = 10.0


@contextmanager
def pool_of(seed=0, nodes=3, settings=None, **more):
    pool = ControlWorld(
        seed, Shape(nodes, settings=settings or Settings()), **{"gateways": 1} | more
    )
    with ending(pool.world):
        yield pool


def users_at(pool, name="c1"):
    return sorted(each.name for each in pool.clients[name].directory.newest.users.values())


def test_the_first_start_takes_under_a_second_and_ends_with_one_leader():
    with pool_of() as pool:
        assert pool.run(1.0, until=lambda: pool.leader is not None)
        done(pool, "CreateTable", **table_body(TableName="first"))
        pool.calm_down()
        assert [each.leadership.epoch for each in pool.led] == [1]
        assert pool.leader.catalog.tables["first"].identifier == 1
        assert list(pool.clients["c1"].view.tables) == ["first"]


@pytest.mark.long
@pytest.mark.parametrize("fault", ["kill", "freeze", "cut_power", "cut off", "zone"])
def test_another_leads_within_ten_seconds_and_the_old_one_changes_nothing(fault):
    with pool_of() as pool:
        done(pool, "iam:CreateUser", UserName="before")
        old, world = pool.leader, pool.world
        if fault == "zone":  # The worst: the leader of the system partition goes with it.
            (node,) = [node for node, of in pool.system_replicas() if of.raft.leads]
            node.cut_power()
            old.node.cut_power()
        elif fault == "cut off":
            for name in NODES:
                world.network.cut(old.node.name, name)
        else:
            getattr(old.node, fault)()
        began = world.now
        done(pool, "iam:CreateUser", UserName="after")
        seconds = (world.now - began) / 1e9
        print(f"{fault}: a client is served again after {seconds:.1f} s")
        assert seconds < TAKE_OVER_SECONDS

        if old.node.running:  # It wakes up in the middle of a write.
            old.node.loop.call_soon(write_if_let, old)
        world.network.heal()
        for node in world.nodes.values():
            node.thaw()
            node.start()
        pool.calm_down()
        pool.run(2.0)
        assert not pool.why_not_calm()
        assert [each.leadership.epoch for each in pool.led] == [1, 2]
        assert users_at(pool) == ["after", "before"]


@pytest.mark.long
def test_one_whose_disk_is_full_lets_the_next_lead():
    with pool_of(supervisors=3) as pool:
        done(pool, "iam:CreateUser", UserName="before")
        old = pool.leader.node
        full, well = (pool.world.nodes[name] for name in pool.supervisors if name != old.name)
        claim = OperationCode.SYSTEM_CLAIM, "asked"
        pool.on_step = lambda node, what: (node, what) == (full, claim) and full.disk.fill()
        old.kill()
        well.freeze()
        pool.run(6.0)
        well.thaw()
        done(pool, "iam:CreateUser", UserName="after")
        assert pool.leader.node is well
        assert pool.leader.leadership.epoch > 2, "the other had claimed one"


@pytest.mark.long
def test_nodes_refuse_commands_of_an_earlier_epoch_also_after_a_restart():
    with pool_of(supervisors=1) as pool:
        done(pool, "CreateTable", **table_body(TableName="kept"))
        pool.calm_down()
        pool.world.nodes["s1"].down_for(0.1)
        pool.run(0.2)
        pool.calm_down()
        pool.run(1.0)
        for name in ("s1", "n1"):
            pool.world.nodes[name].cut_power()
        pool.world.nodes["n1"].start()
        pool.run(4.0)

        def destroy(epoch):
            code, body = OperationCode.DESTROY_REPLICA, orjson.dumps({"replica_id": 9})
            if epoch is not None:
                code, body = OperationCode.WITH_EPOCH, with_epoch(epoch, code, body)
            return pool.do("c1", lambda at: at.view.links.request("n1.1", 1, code, 0, body, 2))

        assert b"epoch 2 leads; this one has 1" in destroy(1).body
        assert b"this one has none" in destroy(None).body
        assert 1 in pool.world.nodes["n1"].product.host.partitions
        assert destroy(2).status is Status.RESULT
        assert 1 not in pool.world.nodes["n1"].product.host.partitions


@pytest.mark.long
def test_without_a_supervisor_gateways_have_the_account_and_never_an_older_one(tmp_path):
    (tmp_path / "key").write_bytes(base64.b64encode(bytes(32)))
    with pool_of(gateways=2) as pool:
        pool.pool_key, nodes = PoolKey(tmp_path / "key"), pool.world.nodes
        for name in ("stays", "goes"):
            done(pool, "iam:CreateUser", UserName=name)
        secret = done(pool, "iam:CreateAccessKey", UserName="stays")["AccessKey"]["SecretAccessKey"]
        pool.calm_down()
        assert secret.encode() not in b"".join(
            value for _, value in nodes["n1"].disk.content("items")
        )
        for name in ("n2", "n3"):
            pool.world.network.cut("n1", name)  # The replica that c1 asks first stays behind.
        nodes["c2"].kill()
        done(pool, "iam:DeleteUser", UserName="goes")
        for name in pool.supervisors:
            nodes[name].kill()

        nodes["c2"].start()
        pool.run(10.0)
        for name in ("c1", "c2"):
            assert users_at(pool, name) == ["stays"]
            assert pool.clients[name].directory.age() < 2
        assert [key.secret for key in pool.clients["c2"].directory.newest.keys.values()] == [secret]

        for name in ("n2", "n3"):
            nodes[name].kill()
        pool.run(10.0)
        assert users_at(pool) == ["stays"]
        assert pool.clients["c1"].directory.age() > 8


@pytest.mark.long
def test_with_two_zones_away_nothing_is_done_and_all_goes_on_afterwards():
    with pool_of() as pool:
        done(pool, "iam:CreateUser", UserName="before")
        for name in NODES[1:]:
            pool.world.nodes[name].kill()
        pool.run(0.1)

        async def refused(gateway):
            with pytest.raises(ServiceUnavailable):
                await gateway.ask("iam:CreateUser", UserName="refused")
            with pytest.raises(ServiceUnavailable):
                await gateway.ask("CreateTable", **table_body())

        pool.do("c1", refused)
        pool.world.nodes["c1"].down_for(0.1)
        pool.run(8.0)
        assert pool.clients["c1"].directory.newest is None, "one replica may have missed a change"
        for name in NODES:
            pool.world.nodes[name].start()
        done(pool, "iam:CreateUser", UserName="after")
        pool.calm_down()
        assert sorted(each.name for each in pool.leader.account.account.users.values()) == [
            "after",
            "before",
        ]
        assert not pool.leader.catalog.tables


@pytest.mark.long
def test_the_system_partition_is_repaired_and_drained_like_any_other():
    with pool_of(nodes=6) as pool:
        done(pool, "iam:CreateUser", UserName="kept")
        pool.calm_down()
        first, second, _ = (node.name for node, _ in pool.system_replicas())
        pool.world.nodes[first].kill()
        leader = pool.leader
        leader.node.loop.call_soon(leader.supervisor.membership.drain, pool.identities[second])
        pool.run(20.0)
        pool.calm_down()
        assert not {first, second} & {node.name for node, _ in pool.system_replicas()}
        assert len(pool.led) == 1


def kill_the_supervisors(pool):
    for name in pool.supervisors:
        pool.world.at(pool.world.now, pool.world.nodes[name].down_for, 0.05)


def cut_all_power(pool):
    for name in (*pool.supervisors, *NODES):
        node = pool.world.nodes[name]
        pool.world.at(pool.world.now, lambda node=node: node.down_for(0.05, power=True))


@pytest.mark.long
@pytest.mark.parametrize("fault", [kill_the_supervisors, cut_all_power])
@pytest.mark.parametrize("fatal", range(6))
def test_a_birth_is_finished_after_a_kill_at_any_of_its_steps(fatal, fault):
    with pool_of(settings=FAST, supervisors=1, gateways=0) as pool:
        steps = []

        def step(_node, what):
            if what[0] is OperationCode.BIRTH:
                steps.append(what)
                if len(steps) == fatal + 1:
                    fault(pool)

        pool.on_step = step
        pool.calm_down()
        assert len(steps) > fatal


@pytest.mark.long
def test_the_last_copy_is_waited_for_however_late_it_comes():
    with pool_of(gateways=0) as pool:
        nodes = pool.world.nodes
        pool.calm_down()
        for name in (*NODES, *pool.supervisors):
            nodes[name].cut_power()
        for name in pool.supervisors:
            nodes[name].lose_disk()
            nodes[name].start()
        for name in NODES[:2]:
            pool.lose_volume(name)
        pool.run(90.0)
        nodes["n3"].start()
        pool.run(10.0)

        assert [node.name for node, _ in pool.system_replicas()] == ["n3"]
        assert len(pool.led) == 1
