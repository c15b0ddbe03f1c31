"""A namespace is lost with its volumes, and its pool comes back from a real S3 server."""

import io
import json
import secrets
import time
from dataclasses import replace

import pytest

from cluster_pages import namespace_of_the_pages, run_page_in
from docs.pages import ROOT
from gateways import MORE, PAUSE_SECONDS, TABLE, create_table
from installation import SMALL, Installation, archive_in, put_secret
from operators import OperatorProcess, define_resources
from pools import LIFE_SECONDS, POOL, Pool
from resource_changes import an_object
from stator_node.cli.kubectl.__main__ import run
from stator_node.cli.kubectl.command_line import parse
from support.backups.s3_server import BUCKET, CREDENTIALS, S3Server
from support.blackbox import surely, wait_for
from support.history_load import Load, judged_with_copy
from testbed.chart import CHART, RELEASE, Helm
from testbed.nodes import GATEWAY

KEYS = secrets.token_hex(32)
POOL_KEY = secrets.token_hex(32)
ROUNDING_SECONDS = 0.01
READ_ONLY = "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess"


@pytest.fixture
def pools(own_cluster, stator_image, tmp_path):
    """Two pools with one store, each in its namespace. The second has no keys yet."""
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with (
        S3Server(tmp_path / "s3", GATEWAY) as store,
        kubectl.namespace("lost") as lost,
        namespace_of_the_pages(own_cluster) as new,
    ):
        made = Pool(own_cluster, lost), Pool(own_cluster, new)
        put_secret(made[0], "keys", {"keys": KEYS})
        for pool in made:
            put_secret(pool, "store", CREDENTIALS)
            put_secret(pool, "default-pool-key", {"keys": POOL_KEY})
            pool.make(archive=archive_in(store), allowedTargets=[f"s3://{BUCKET}"])
        with (
            OperatorProcess(kubectl, lost, tmp_path, stator_image, name="lost") as first,
            OperatorProcess(kubectl, new, tmp_path, stator_image, name="new") as second,
        ):
            yield made
            print(first.says()[-5_000:], second.says()[-5_000:])
            assert "the reconcile failed" not in first.says() + second.says()
            made[1].remove()


def apply(pool, kind, name, /, **spec):
    pool.kubectl.apply(an_object(kind, spec, name), namespace=pool.namespace)


def until_all(pool, kind, condition):
    pool.kubectl.wait(f"condition={condition}", kind, "--all", pool.own, seconds=LIFE_SECONDS)


def items(client, table):
    pages = client.get_paginator("scan").paginate(TableName=table, ConsistentRead=True)
    return {item["pk"]["S"]: item for item in surely(pages.build_full_result)["Items"]}


def put_mark(client, key):
    surely(client.put_item, TableName=TABLE, Item={"pk": {"S": key}})


def until_all_is_archived(client):
    """The latest restorable time, once it is past now."""
    now = time.time()

    def is_archived():
        said = surely(client.describe_continuous_backups, TableName=TABLE)
        recovery = said["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        latest = recovery["LatestRestorableDateTime"]
        return latest.timestamp() if latest.timestamp() > now + 1 else None

    return wait_for(is_archived, "the last write is in the store", 60)


def listed(pool, command):
    out = io.StringIO()
    words = [command, pool.own, f"--kubeconfig={pool.cluster.kubeconfig}", "--output=json"]
    assert run(parse(words), out) == 0
    return json.loads(out.getvalue())


def an_export_is_scheduled(pool, schedule):
    """It fails in the archive's own prefix, and succeeds when that is corrected."""
    spec = {"tableName": TABLE, "s3Bucket": BUCKET, **schedule}
    apply(pool, "ScheduledExport", "rare", s3Prefix="stator/exports", **spec)
    until_all(pool, "sexp", "Succeeded=False")
    apply(pool, "ScheduledExport", "rare", s3Prefix="exports", **spec)
    until_all(pool, "sexp", "Succeeded")
    (export,) = pool.kubectl.items("scheduledexports", pool.own)
    assert export["status"]["chain"]["fullExportManifest"].startswith("exports/AWSDynamoDB/")


@pytest.mark.thorough
@pytest.mark.timeout(600, func_only=True)
def test_a_deleted_namespace_is_restored_into_another(pools, tmp_path, monkeypatch, request):
    lost, new = pools
    monkeypatch.setenv("KUBECTL", lost.kubectl.command()[0])
    lost.wait_until("Ready")
    lost.wait_until("Archiving")
    new.wait_until("Ready")
    new.wait_until("Archiving", "False", "KeyMissing")
    put_secret(new, "keys", {"keys": KEYS})
    new.kubectl("annotate", "pods", "--all", "keys=made", new.own)  # Kubelets look at once.

    with lost.gateway() as gateway, gateway.client() as client:
        create_table(client)
        with gateway.iam() as iam:
            iam.create_user(UserName="shop")
            iam.attach_user_policy(UserName="shop", PolicyArn=READ_ONLY)
            key = iam.create_access_key(UserName="shop")["AccessKey"]
        (table,) = lost.kubectl.items("tables", lost.own)
        patch = '--patch={"spec": {"pointInTimeRecovery": {}}}'
        lost.kubectl("patch", "table", table["metadata"]["name"], "--type=merge", patch, lost.own)
        load = Load(gateway.endpoints(), tmp_path, 1, table=TABLE, pause_seconds=PAUSE_SECONDS)
        load.start()
        request.addfinalizer(load.abandon)
        load.wait_for_success(60, MORE)
        put_mark(client, "before")
        leap_days = {"schedule": "0 3 29 2 *", "timeZone": "Europe/Berlin", "immediate": True}
        apply(lost, "ScheduledBackup", "rare", tableName=TABLE, **leap_days)
        until_all(lost, "sbak", "Succeeded")
        an_export_is_scheduled(lost, leap_days)
        put_mark(client, "after")
        load.wait_for_success(60, MORE)
        restorable = until_all_is_archived(client)
        load.wait_for_success(60)
        load.raise_failure()
        lost.kubectl("delete", "namespace", lost.namespace, seconds=LIFE_SECONDS)
        load.stopping.set()

    new.wait_until("Archiving")
    (backup,) = listed(new, "backups")["Backups"]
    apply(new, "Restore", "all", all=True, allowEmpty=True, pool=POOL)
    until_all(new, "rst", "Succeeded")
    source = {"backupArn": backup["BackupArn"]}
    apply(new, "Restore", "backup", source=source, tableName="Earlier", pool=POOL)
    until_all(new, "rst", "Succeeded")
    until_all(new, "tables", "Ready")
    assert len(new.kubectl.items("tables", new.own)) == 2
    user = key["AccessKeyId"], key["SecretAccessKey"]
    with new.gateway() as gateway, replace(gateway, key=user).client() as client:
        restored = items(client, TABLE)
        assert items(client, "Earlier").keys() & {"before", "after"} == {"before"}
    load.abandon()
    assert restored.keys() - {*load.registers, *load.counters} == {"before", "after"}
    judged_with_copy(load, restored, restorable - ROUNDING_SECONDS)

    said = run_page_in(new, ROOT / "docs" / "backups" / "kubernetes.md", tmp_path / "page")
    assert "undo-migration condition met" in said


@pytest.mark.thorough
@pytest.mark.timeout(600, func_only=True)
def test_helm_test_restores_its_table_and_leaves_nothing(
    own_cluster, stator_image, helm, tmp_path, monkeypatch
):
    kubectl = own_cluster.kubectl
    monkeypatch.setenv("KUBECTL", kubectl.command()[0])
    with (
        S3Server(tmp_path / "s3", GATEWAY) as store,
        kubectl.namespace("tested") as namespace,
        kubectl.namespace("team") as team,
    ):
        release = Installation(own_cluster, Helm(helm, tmp_path, own_cluster.kubeconfig), namespace)
        put_secret(release, "keys", {"keys": KEYS})
        put_secret(release, "store", CREDENTIALS)
        spec = {
            "archive": archive_in(store),
            "encryption": {"keysSecretName": "keys"},
            "gateway": {"replicas": 1, "resources": SMALL, "tlsSecretName": "default-tls"},
            "teams": [{"namespace": team, "tablePrefix": "stator"}],
        }
        release.apply(
            "install", CHART, stator_image, spec, replicas=1, namespaces=[namespace, team]
        )
        kubectl("apply", f"--filename={ROOT}/examples/access/account-policy.yaml", release.own)
        until_all(release, "storagepools,accesspolicies", "Ready")

        try:
            said = release.helm("test", RELEASE, "--logs", release.own)
        finally:
            print(kubectl("get", "pods,tables", release.own))
            print(kubectl("logs", "deployment/stator-operator", "--tail=30", release.own))
            print(kubectl("logs", "stator-test", release.own))

        assert "restored all 10 items" in said and said.count("round trip to zone-") == 6
        wait_for(lambda: not kubectl.items("tables", release.own) or None, "no Table is left", 30)
        assert listed(release, "undelete")["DeletedTables"] == []
        wait_for(lambda: not listed(release, "backups")["Backups"] or None, "no backup is left", 60)
        kubectl.delete_pools(release.own)
        release.helm("uninstall", RELEASE, release.own)
