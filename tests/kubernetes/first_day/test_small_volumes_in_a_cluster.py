"""A pool asks for volumes that are smaller than its StorageClass can provide."""

import pytest

from gateways import create_table
from operators import OperatorProcess, define_resources
from pools import ZONES, Pool
from support.blackbox import wait_for
from testbed.volumes import SIZE_MIN

pytestmark = pytest.mark.thorough


def test_too_small_volumes_are_refused_and_a_larger_size_cures_the_pool(
    own_cluster, stator_image, tmp_path, request
):
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with (
        kubectl.namespace("small") as namespace,
        OperatorProcess(kubectl, namespace, tmp_path, stator_image) as operator,
    ):
        request.addfinalizer(lambda: print(operator.says()[-5_000:]))
        pool = Pool(own_cluster, namespace)
        pool.make(volume={"size": "1Gi"})
        # Kubernetes gives the same reason when its own update of a claim meets a conflict.
        refusals = lambda: sum("smaller than" in it for it in pool.events("ProvisioningFailed"))
        wait_for(lambda: refusals() >= len(ZONES) or None, "each claim is refused")
        assert refusals() == len(ZONES)
        assert {each["status"]["phase"] for each in pool.storage("pvc").values()} == {"Pending"}

        pool.change(volume={"size": SIZE_MIN})

        pool.wait_until_well()
        sizes = [each["status"]["capacity"]["storage"] for each in pool.storage("pvc").values()]
        assert sizes == [SIZE_MIN] * len(ZONES)
        with pool.client() as client:
            create_table(client)
        pool.remove()
