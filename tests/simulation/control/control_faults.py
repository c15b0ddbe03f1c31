"""Gray failures of the control role, each with the check of its promise. They begin in a calm pool.

A zone that missed a revocation returns cut off, and nothing that was revoked may come back. Or the
leading supervisor is hurt and still answers, and within 15 seconds clients must be served again.
"""

from __future__ import annotations

import asyncio
import itertools

from simulation.promise import PromiseBroken
from stator_core.errors import DynamoDBError
from stator_core.problems import Cause
from support.access.access_policies import deny, document
from support.api.control_plane import table_body

RESIGN_SECONDS = 15.0
GUARDED, REVOKED = "guarded", "revoked"
DONE_BEFORE = ("EntityAlreadyExists", "ResourceInUse", "NoSuchEntity")


def done(pool, operation, at="c1", **body):
    """As an SDK asks: again after a 503 or a 500. What is so by then was done by this call."""

    async def work(gateway):
        while True:
            try:
                return await gateway.ask(operation, **body)
            except DynamoDBError as error:
                if error.name().startswith(DONE_BEFORE):
                    return None
                if error.name() not in ("ServiceUnavailable", "InternalServerError"):
                    raise
                await asyncio.sleep(0.1)

    return pool.do(at, work, 60.0)


def strike(pool, chance, faults):
    """One of them, by `chance`. Random `faults` go on beside the one that only promises safety."""
    if chance.random() < 0.5:
        zone_returns(pool, chance.choice(("c1", "c2")), chance.random() < 0.5, faults)
    else:
        leader_is_hurt(pool, chance.choice(HURTS))
    heal(pool)
    pool.calm_down(90.0)


def heal(pool):
    pool.world.network.heal()
    for name in pool.supervisors:
        disk = pool.world.nodes[name].disk
        disk.fail_with, disk.settings.hangs = None, False


def zone_returns(pool, name, restarts, faults=None):
    """The nodes in the zone of gateway `name` miss a user's deletion and a table's new Deny."""
    world, gateway = pool.world, pool.world.nodes[name]
    done(pool, "iam:CreateUser", UserName=REVOKED)
    done(pool, "CreateTable", **table_body(TableName=GUARDED))
    _wait(pool, lambda: _is_everywhere(pool), "the table and the user do not reach all replicas")
    pool.run(1.0)
    away = [node for node in pool.machines if node.zone == gateway.zone]
    for node in away:
        node.kill()
    arn, policy = pool.clients[name].view.tables[GUARDED].arn, document(deny(Principal="*"))
    done(pool, "iam:DeleteUser", UserName=REVOKED)
    done(pool, "PutResourcePolicy", ResourceArn=arn, Policy=policy)
    _wait(pool, lambda: not _what_is_back(pool.clients[name]), "the revocations do not spread")

    zone = [each.name for each in (*away, gateway)]
    world.network.partition(zone, [each for each in world.nodes if each not in zone])
    for node in away:
        node.start()
    if restarts:
        gateway.down_for(0.1)
    pool.run(7.0, until=lambda: _what_is_back(pool.clients[name]))
    if faults is not None and not _what_is_back(pool.clients[name]):
        faults.begin()
        pool.run(4.0, until=lambda: _what_is_back(pool.clients[name]))
        faults.end()
    if back := _what_is_back(pool.clients[name]):
        raise PromiseBroken(f"{back} has come back at {name}")


def _is_everywhere(pool):
    views = [each.view for each in pool.clients.values()]
    if not all(GUARDED in view.tables and view.tables[GUARDED].is_served for view in views):
        return False
    held = (pool.system_records(node) for node, _ in pool.system_replicas())
    return all(any(REVOKED.encode() in name for name in each) for each in held)


def _what_is_back(gateway):
    account, table = gateway.directory.newest, gateway.view.tables.get(GUARDED)
    if account is not None and REVOKED in account.users:
        return "a deleted user"
    in_doubt = gateway.view.unconfirmed
    if table is not None and not table.policies and GUARDED not in in_doubt:
        return "a table's old policy"
    return ""


def full_disk(pool, name):
    pool.world.nodes[name].disk.fill()


def hanging_disk(pool, name):
    pool.world.nodes[name].disk.settings.hangs = True


def no_gateway(pool, name):
    for gateway in pool.clients:
        pool.world.network.cut(gateway, name)


def no_majority(pool, name):
    """It reaches only the node that keeps its lease."""
    for node, replica in pool.system_replicas():
        if not replica.raft.leads:
            pool.world.network.cut(name, node.name)


HURTS = (full_disk, hanging_disk, no_gateway, no_majority)


def leader_is_hurt(pool, hurt):
    """Returns why it has resigned. It need not where detours make up for its cut links."""
    done(pool, "iam:CreateUser", UserName="before")
    pool.run(1.0)
    old, began, turns = pool.leader, pool.world.now, len(pool.led)
    pool.world.record("faults", hurt.__name__, old.node.name)
    hurt(pool, old.node.name)
    if hurt is not no_majority:
        pool.run(RESIGN_SECONDS, until=lambda: pool.leader not in (None, old))
        if pool.leader is old:
            raise PromiseBroken(f"{old.node.name} leads in vain, with {hurt.__name__}")
    for number in itertools.count():
        done(pool, "iam:CreateUser", UserName=f"after{number}")
        if (seconds := (pool.world.now - began) / 1e9) > RESIGN_SECONDS:
            raise PromiseBroken(f"{old.node.name} has led in vain for {seconds:.1f} s")
        if seconds > 3.0:  # By now every cut link has been noticed.
            break
        pool.run(1.0)
    pool.run(7.0)
    if len(pool.led) > turns + 1 or (len(pool.led) > turns and pool.led[-1].node is old.node):
        raise PromiseBroken(f"supervisors take turns: {[it.node.name for it in pool.led[turns:]]}")
    said = [it for it in pool.problems[old.node.name] if it.cause is Cause.SUPERVISOR_RESIGNED]
    return said[0].detail if said else ""


def _wait(pool, holds, harm):
    for _ in range(120):
        if holds():
            return
        pool.run(0.25)
    raise PromiseBroken(harm)
