"""A released operator that a rollback has brought back does nothing while a pool is too new."""

from __future__ import annotations

import json
import signal
import time

import pytest

from operators import OperatorProcess, define_resources
from released.releases import LATEST, RELEASES, latest_in_ci
from resource_changes import pool
from stator_core.format_level import NEWEST, OLDEST
from stator_operator.kubernetes.conditions import merged
from stator_operator.kubernetes.lease import LEASE_SECONDS, ROUND_SECONDS, VACANCY, level_of
from stator_operator.operator_settings import LEASE_NAME
from stator_operator.pools.finalizing import level_condition
from support.blackbox import wait_for

IMAGE = "localhost/stator:test"
HOLDS = "holds the Lease"


@pytest.fixture(scope="module")
def kubectl(api_server):
    define_resources(api_server.kubectl)
    return api_server.kubectl


@pytest.fixture
def newer(kubectl, tmp_path):
    with (
        kubectl.namespace("rollback") as namespace,
        OperatorProcess(kubectl, namespace, tmp_path, IMAGE, name="newer") as running,
    ):
        running.wait_until_says(HOLDS)
        yield running


def older(newer, release):
    place = newer.kubectl, newer.namespace, newer.log.parent
    return OperatorProcess(*place, IMAGE, name="older", release=release)


def add_pool(operator, level):
    """Make a pool with the status that its supervisor's answer would give it."""
    kubectl, own = operator.kubectl, f"--namespace={operator.namespace}"
    kubectl.apply(pool(), namespace=operator.namespace)
    conditions = merged([level_condition(level, level)], [], 1, "2026-01-01T00:00:00Z")
    status = json.dumps({"status": {"conditions": conditions}})
    kubectl("patch", "storagepool/one", "--subresource=status", "--type=merge", "-p", status, own)


def wait_until_reserved(operator):
    def is_reserved():
        lease = operator.kubectl.get("lease", LEASE_NAME, f"--namespace={operator.namespace}")
        return level_of(lease) == NEWEST or None

    wait_for(is_reserved, "the Lease is reserved", 30)


@pytest.mark.parametrize("release", latest_in_ci(RELEASES))
def test_it_waits_for_the_newer_one_to_come_back(newer, release):
    add_pool(newer, NEWEST)
    wait_until_reserved(newer)
    newer.signal(signal.SIGTERM)
    newer.ended()

    with older(newer, release) as old:
        old.wait_until_says(VACANCY)
        newer.start()
        newer.wait_until_says(HOLDS, count=2)
        newer.kill()
        time.sleep(LEASE_SECONDS + 3 * ROUND_SECONDS)

        assert HOLDS not in old.says()


def test_it_works_while_no_pool_is_upgraded(newer):
    add_pool(newer, OLDEST - 1)
    time.sleep(3 * ROUND_SECONDS)
    newer.signal(signal.SIGTERM)
    newer.ended()

    with older(newer, LATEST) as old:
        old.wait_until_says(HOLDS)
