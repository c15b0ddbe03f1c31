"""Two teams share a pool under the judged load, each with only its own namespace's rights."""

import json
from contextlib import ExitStack, closing

import pytest
import yaml

from cluster_pages import namespace_of_the_pages, run_page_in
from docs.pages import ROOT
from gateways import MORE
from operators import OperatorProcess, define_resources
from pods import pod, pod_spec, restricted_container
from pools import Pool
from second_day.team_namespaces import EXAMPLES, TABLE, TEAMS, Team, archive_in
from service_account_pods import APPLICATION, packed_sdk
from support.backups.s3_server import S3Server
from support.blackbox import Connection, surely, wait_for
from testbed.kubectl import KubectlFailed
from testbed.nodes import GATEWAY

pytestmark = pytest.mark.thorough

MARK = {"pk": {"S": "mark"}}


@pytest.fixture
def pool(own_cluster, stator_image, tmp_path):
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with S3Server(tmp_path / "s3", GATEWAY) as store, namespace_of_the_pages(own_cluster) as home:
        made = Pool(own_cluster, home)
        made.make(archive=archive_in(store, made), enforceCapacity=True)
        with OperatorProcess(kubectl, home, tmp_path, stator_image, all_namespaces=True) as process:
            yield made
            print(process.says()[-8_000:])
            kubectl("delete", "namespace", "shop", "search", "--wait=false", "--ignore-not-found")
            assert "Traceback" not in process.says()
            made.remove()


def read(client, table):
    try:
        return surely(client.get_item, TableName=table, Key=MARK, ConsistentRead=True).get("Item")
    except client.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def check_objects_stay_within_their_team(shop, search):
    for words in (("secrets", "--namespace=stator-system"), ("tables", shop.own)):
        with pytest.raises(KubectlFailed, match="Forbidden"):
            search("get", *words)
    shop.apply("Backup", "one", tableName=shop.table)
    arn = shop.until("backup", "one", "Succeeded", "Completed")["status"]["backupArn"]
    for team in (shop, search):
        copy = {"pool": TABLE["pool"], "tableName": f"{team.name}.Copy"}
        team.apply("Restore", "copy", source={"backupArn": arn}, **copy)
    search.apply("Table", "theirs", **TABLE, deletionPolicy="Delete")
    search.until("restore", "copy", "Feasible", "Refused")
    search.until("table", "theirs", "Accepted", "PrefixMismatch")
    search("delete", "table", "theirs")
    restored = shop.until("restore", "copy", "Succeeded", "Completed")["status"]["table"]
    shop.until("table", restored, "Ready", "Active")
    shop.apply("Table", "third", **TABLE | {"tableName": "shop.Third"})
    shop.until("table", "third", "Accepted", "QuotaExceeded")
    assert "quota.readUnits of shop" in shop("get", "events")


def check_withdrawal_keeps_the_items(pool, search, client):
    pool.change(teams=TEAMS[:1])
    search.until("table", "orders", "Accepted", "NamespaceNotAllowed")
    refused = "UnrecognizedClientException"
    wait_for(lambda: read(client, search.table) == refused or None, "the key is revoked", 60)
    search("delete", "table", "orders")
    pool.change(teams=TEAMS)
    search.apply("Table", "orders", **TABLE | {"tableName": search.table})
    search.until("table", "orders", "Ready", "Active")
    wait_for(lambda: read(client, search.table) == MARK or None, "the same key reads again", 60)


def check_a_tables_status_shows_its_last_check(pool, shop, gateway):
    with closing(Connection(f"http://{gateway.http}", gateway.key)) as administrator:
        assert not administrator.call("StatorCheckTable", {"TableName": shop.table}).error
    pool.kubectl.wait("jsonpath={.status.lastCheck.result}=CONSISTENT", "table/orders", shop.own)


def check_the_example_pod_reads_over_tls(pool, shop, image):
    pool.change(gateway={"tlsSecretName": "default-tls"})
    wait_for(lambda: shop.secret()["ca.crt"] or None, "the Secret has the authority", 60)
    example = yaml.safe_load((EXAMPLES / "pod.yaml").read_text())["spec"]
    members = {it: example["containers"][0][it] for it in ("env", "envFrom", "volumeMounts")}
    members["volumeMounts"].append({"name": "sdk", "mountPath": "/sdk"})
    volumes = [*example["volumes"], {"name": "sdk", "emptyDir": {}}]
    command = ["python3", "-c", "import signal; signal.pause()"]
    container = restricted_container("main", image, command=command, **members)
    shop(
        "apply", "--filename=-", given=json.dumps(pod("app", pod_spec(container, volumes=volumes)))
    )
    pool.kubectl.wait("condition=Ready", "pod/app", shop.own)
    pool.wait_until_well()
    with pool.gateway():
        command = "python3", "-c", APPLICATION, "shop.Copy", json.dumps(MARK)
        assert shop("exec", "--stdin", "app", "--", *command, given=packed_sdk()) == "read\n"


@pytest.mark.timeout(700, func_only=True)
def test_two_teams_share_a_pool_with_only_their_namespaces_rights(pool, stator_image, tmp_path):
    pool.kubectl("create", "namespace", "search")
    search = Team(pool.kubectl, "search")
    search.apply("Table", "orders", **TABLE | {"tableName": search.table}, deletionPolicy="Delete")
    search.until("table", "orders", "Accepted", "NamespaceNotAllowed")
    pool.wait_until_well()
    pods = pool.uids("pods")
    run_page_in(pool, ROOT / "docs" / "production" / "teams.md", tmp_path / "page")
    shop = Team(pool.kubectl, "shop")
    search.until("table", "orders", "Ready", "Active")
    search.until("table", "orders", "CredentialsReady", "KeyIssued")

    with pool.gateway() as gateway, ExitStack() as stack:
        clients = {it: stack.enter_context(it.at(gateway).client()) for it in (shop, search)}
        for team, other in ((shop, search), (search, shop)):
            surely(clients[team].put_item, TableName=team.table, Item=MARK)
            assert read(clients[team], other.table) == "AccessDeniedException"
        with shop.load(gateway, tmp_path) as load:
            with search.load(gateway, tmp_path):
                check_objects_stay_within_their_team(shop, search)
            check_withdrawal_keeps_the_items(pool, search, clients[search])
            check_a_tables_status_shows_its_last_check(pool, shop, gateway)
            load.wait_for_success(count=MORE)
        assert not [each for each in load.errors if "Denied" in each or "Unrecognized" in each]

    assert pool.uids("pods") == pods
    assert pool.kubectl.items("tables", pool.own) == []
    check_the_example_pod_reads_over_tls(pool, shop, stator_image)
