"""The chart in a cluster whose nodes, pods and Services have IPv6 addresses alone."""

from ipaddress import ip_address

import pytest

from cache_under_load import a_cache_node_is_killed, ask_for_a_cache
from example_trigger import apply_the_example, orders_call_the_handler
from gateways import TABLE, create_table
from installation import POOL
from pools import LIFE_SECONDS, Pool
from resource_changes import an_object
from second_day.team_namespaces import archive_in
from stator_node.http_client import fetch
from stator_operator.objects.pod import HEALTH_PORT
from support.backups.s3_server import S3Server
from support.console.console_visitor import Visitor
from testbed.addresses import IPV6
from testbed.chart import CHART, RELEASE, Helm
from testbed.images import STATOR

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(600, func_only=True)]


@pytest.fixture(scope="module")
def pool(ipv6_cluster, helm, tmp_path_factory):
    kubectl, folder = ipv6_cluster.kubectl, tmp_path_factory.mktemp("ipv6")
    made = Pool(ipv6_cluster, "stator-system")
    with ipv6_cluster.entered(), S3Server(folder / "s3", IPV6.gateway) as store:
        kubectl.create_namespace(made.namespace)
        repository, _, tag = STATOR.rpartition(":")
        values = {
            "image": {"repository": repository, "tag": tag},
            "operator": {"replicas": 1, "volumeGroup": kubectl.volume_group},
            "console": {"enabled": True},
            "pool": {"spec": POOL | {"archive": archive_in(store, made)}},
        }
        install = "install", RELEASE, str(CHART), made.own
        Helm(helm, folder, ipv6_cluster.kubeconfig)(*install, values=values)
        made.wait_until_well()
        with made.client() as client:
            create_table(client)
        yield made


def test_pods_and_services_have_only_ipv6_addresses_and_serve_metrics_there(pool):
    pods, services = (pool.kubectl.items(kind, pool.own) for kind in ("pods", "services"))

    assert {family for it in services for family in it["spec"]["ipFamilies"]} == {"IPv6"}
    assert {ip_address(each["ip"]).version for it in pods for each in it["status"]["podIPs"]} == {6}
    for pod in pool.kubectl.items("pods", "--selector=stator.dev/pool", pool.own):
        url = f"http://[{pod['status']['podIP']}]:{HEALTH_PORT}/metrics"
        assert b"stator_" in fetch("GET", url, 30).body


def test_http_and_grpc_are_served_while_both_leaders_get_new_addresses(pool, tmp_path):
    with pool.gateway() as gateway, gateway.serving_another_process(tmp_path, seed=1):
        leader = pool.leader(TABLE)
        pool.kubectl("delete", "pod", leader, pool.supervisor(), pool.own)
        pool.wait_until_ready(leader)
        pool.wait_until_well()


def test_a_backup_reaches_the_archive(pool):
    pool.kubectl.apply(an_object("Backup", {"tableName": TABLE}, "one"), namespace=pool.namespace)

    pool.kubectl.wait("condition=Succeeded", "backup/one", pool.own, seconds=LIFE_SECONDS)


def test_the_console_shows_the_table(pool):
    name = f"{RELEASE}-console"
    pool.kubectl.wait("condition=Available", f"deployment/{name}", pool.own)

    with pool.gateway() as gateway, pool.cluster.reached(name, [8003], pool.namespace) as [address]:
        assert TABLE in Visitor(f"http://{address}").sign_in(*gateway.key).get("/tables").text


def test_a_trigger_calls_the_examples_handler(pool, tmp_path):
    apply_the_example(pool, STATOR, tmp_path)

    with pool.client() as client:
        orders_call_the_handler(pool, client, tmp_path)


def test_a_dax_client_finds_the_nodes_of_a_cache(pool, tmp_path):
    ask_for_a_cache(pool)

    with pool.client() as client:
        a_cache_node_is_killed(pool, client, TABLE, tmp_path)
