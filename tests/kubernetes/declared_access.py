"""The objects of access in a pool of real pods: steps of `test_tables_in_a_cluster.py`."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from botocore.exceptions import ClientError

from cluster_pages import run_page
from docs.pages import ROOT
from gateways import HTTP_PORT
from pools import Pool, is_serving
from resource_changes import an_object
from service_account_pods import check_pods_without_keys
from stator_core.features.access.manifests.manifest import KEY_ID, SECRET_KEY, entries_of
from stator_operator import naming
from support.blackbox import boto3_client, surely, wait_for

PAGE = ROOT / "docs" / "access" / "declare.md"
CUSTOMER = {"customerId": {"S": "ann"}}
GATEWAYS = 2
STOP_SECONDS = 5.0
TRIES = 3  # other clusters may take the processors for longer than that
SERVED, UNKNOWN = "served", "UnrecognizedClientException"

Answers = list[tuple[float, str]]  # when a request was sent, and what came of it


def access_is_declared(pool: Pool, image: str, folder: Path) -> None:
    pool.change(gateway={"replicas": GATEWAYS}, audit={"table": "audit", "data": ["refusals"]})
    the_page_is_true(pool, folder)
    events = pool.kubectl.items("events.events.k8s.io", pool.own)
    (told,) = {each["note"] for each in events if each["reason"] == "InvalidPolicy"}
    assert "statement 1, Action" in told
    listed = pool.kubectl("get", "apol,agrp,ausr,arol,akey", pool.own)
    assert (listed.count("Active"), listed.count("InvalidPolicy")) == (6, 1)
    a_disabled_key_stops_and_nothing_else_does(pool)
    with pool.client() as client:
        surely(client.put_item, TableName="Customers", Item=CUSTOMER)
    check_pods_without_keys(pool.kubectl, pool.namespace, pool.name, image, "Customers", CUSTOMER)
    the_audit_has_the_change_and_the_refusal(pool)


def the_audit_has_the_change_and_the_refusal(pool: Pool) -> None:
    def records() -> dict[str, Any] | None:
        found = surely(
            client.query,
            TableName="audit",
            KeyConditionExpression="tableName = :table",
            ExpressionAttributeValues={":table": {"S": "Customers"}},
        )
        by_name = {it["eventName"]["S"]: json.loads(it["event"]["S"]) for it in found["Items"]}
        return by_name if "DeleteItem" in by_name else None

    with pool.client() as client:
        expiry = {"AttributeName": "ends", "Enabled": True}
        client.update_time_to_live(TableName="Customers", TimeToLiveSpecification=expiry)
        told = wait_for(records, "the pod's refusal is on record")
    assert told["UpdateTimeToLive"]["userIdentity"]["type"] == "Root"
    assert told["DeleteItem"]["errorCode"] == "AccessDenied"
    assert ":assumed-role/shop/" in told["DeleteItem"]["userIdentity"]["arn"]


def the_page_is_true(pool: Pool, folder: Path) -> None:
    folder.mkdir()
    (folder / "examples").symlink_to(ROOT / "examples")
    environment = {"AWS_ENDPOINT_URL": gateway_urls(pool)[0], "AWS_DEFAULT_REGION": "us-east-1"}
    run_page(PAGE, folder, pool.kubectl, environment=environment, namespace=pool.namespace)


def gateway_urls(pool: Pool) -> list[str]:
    """Of each pod, past the Service."""

    def serving() -> list[str] | None:
        pods = [*filter(is_serving, pool.of_component(naming.GATEWAY).values())]
        if not all("--audit" in str(each["spec"]) for each in pods):
            return None
        urls = [f"http://{each['status']['podIP']}:{HTTP_PORT}" for each in pods]
        return urls if len(urls) == GATEWAYS else None

    return wait_for(serving, "all gateways serve", 120)


def a_disabled_key_stops_and_nothing_else_does(pool: Pool) -> None:
    def key_of(secret: str) -> tuple[str, str]:
        entries = entries_of(pool.kubectl.get("secret", secret, pool.own))
        return entries[KEY_ID], entries[SECRET_KEY]

    def disable(is_so: bool) -> float:
        patch = f'--patch={{"spec": {{"disabled": {str(is_so).lower()}}}}}'
        pool.kubectl("patch", "accesskey", "report", "--type=merge", patch, pool.own)
        return time.monotonic()

    def until_all(loads: list[Answers], said: str) -> None:
        wait_for(lambda: all(each and each[-1][1] == said for each in loads) or None, said, 60)

    pool.kubectl.apply(
        an_object("AccessKey", {"user": "report"}, "other"), namespace=pool.namespace
    )
    pool.kubectl.wait("condition=Ready", "accesskey/other", pool.own)
    urls = gateway_urls(pool)
    with scanning(urls, key_of("other")) as others, scanning(urls, key_of("report-key")) as own:
        until_all(others, SERVED)
        begun, took = time.monotonic(), []
        while len(took) < TRIES and min(took, default=STOP_SECONDS) >= STOP_SECONDS:
            disable(False)
            until_all(own, SERVED)
            disabled = disable(True)
            until_all(own, UNKNOWN)
            took.append(max(at for each in own for at, said in each if said == SERVED) - disabled)
    print(f"the last request of a disabled key was served after {took[-1]:.1f} s")
    assert min(took) < STOP_SECONDS, took
    assert {said for each in others for at, said in each if at > begun} == {SERVED}


@contextmanager
def scanning(urls: list[str], key: tuple[str, str]) -> Iterator[list[Answers]]:
    """A client at each gateway. Their answers grow meanwhile."""
    ending = threading.Event()

    def scan(client, answers: Answers) -> None:
        with closing(client):
            while not ending.wait(0.05):
                at = time.monotonic()
                try:
                    client.scan(TableName="Customers")
                    answers.append((at, SERVED))
                except ClientError as error:
                    # An election on a busy machine is not a matter of access.
                    if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                        answers.append((at, error.response["Error"]["Code"]))

    loads: list[Answers] = [[] for _ in urls]
    with ThreadPoolExecutor(len(urls)) as threads:
        clients = [boto3_client(url, *key) for url in urls]
        running = [threads.submit(scan, *each) for each in zip(clients, loads, strict=True)]
        try:
            yield loads
        finally:
            ending.set()
        for each in running:
            each.result()
