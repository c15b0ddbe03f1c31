"""The runbook for a deleted table, in an encrypted pool that loses a zone after the accident."""

import os
from contextlib import suppress

import pytest

from cluster_pages import run_page_in
from docs.pages import ROOT
from operators import OperatorProcess, define_resources
from pools import Pool
from stator_operator import naming
from support.blackbox import surely, wait_for

PAGE = ROOT / "docs/deleted-tables/undelete.md"

pytestmark = pytest.mark.timeout(600, func_only=True)


@pytest.fixture
def pool(own_cluster, stator_image, tmp_path):
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with (
        kubectl.namespace("undelete") as namespace,
        OperatorProcess(kubectl, namespace, tmp_path, stator_image) as operator,
    ):
        made, keys = Pool(own_cluster, namespace), f"--from-literal=keys={os.urandom(32).hex()}"
        kubectl("create", "secret", "generic", "encryption-keys", keys, made.own)
        made.make(encryption={"keysSecretName": "encryption-keys"})
        made.wait_until_well()
        made.wait_until("Encrypted")
        yield made
        print(operator.says()[-3_000:], kubectl("get", "pods", "--output=wide", made.own))
        kubectl("delete", "tables", "--all", made.own)
        made.remove()


def machine_to_lose(pool):
    """It has neither the pool's only gateway nor its leading supervisor."""
    leader = pool.supervisor()
    pods = pool.of_component(naming.SUPERVISOR)[leader], *pool.of_component(naming.GATEWAY).values()
    spared = {each["spec"]["nodeName"] for each in pods}
    return next(each for each in pool.cluster.nodes if each.name not in spared)


def test_a_pruned_table_comes_back_in_place_of_its_empty_namesake(pool, tmp_path):
    run_page_in(pool, PAGE, tmp_path / "page", only="accident")
    lost = machine_to_lose(pool)

    lost.cut()
    try:
        # A new user is recorded in the control store, so that has a leader again.
        with (
            pool.gateway() as gateway,
            gateway.iam() as iam,
            suppress(iam.exceptions.EntityAlreadyExistsException),
        ):
            surely(iam.create_user, UserName="meanwhile")
        printed = run_page_in(pool, PAGE, tmp_path / "page", only="repair")
    finally:
        lost.mend()
        pool.cluster.wait_until_ready(lost)

    assert "Table Invoices is undeleted, and ACTIVE" in printed
    pool.wait_until_ready(pool.pod(lost.zone))
    pool.wait_until_well()
    with pool.client() as client:
        indexed = lambda: surely(client.scan, TableName="Invoices", IndexName="ByCustomer")["Count"]
        assert wait_for(lambda: indexed() or None, "the item's entry in the index") == 1
    assert len(pool.kubectl.items("tables", pool.own)) == 1
