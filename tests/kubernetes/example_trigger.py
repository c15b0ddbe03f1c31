"""The steps of docs/triggers/kubernetes.md, in a pool that serves."""

import base64
import json
import re
import shutil

from cluster_pages import run_page_in
from docs.pages import ROOT
from support.blackbox import surely, wait_for
from support.service_clients import client_of

PAGE = ROOT / "docs" / "triggers" / "kubernetes.md"
SECONDS = 120


def apply_the_example(pool, image, folder):
    """The handler runs in the product's image, which has Python and is on the nodes."""
    for name in ("manifests", "triggers"):
        shutil.copytree(ROOT / "examples" / name, folder / "examples" / name)
    deployment = folder / "examples" / "triggers" / "deployment.yaml"
    text = re.sub(r".*# Leave it out on OpenShift.*\n", "", deployment.read_text())
    deployment.write_text(text.replace("python:3.14-slim", image))
    run_page_in(pool, PAGE, folder, only="apply")


def orders_call_the_handler(pool, client, folder):
    kubectl, own = pool.kubectl, pool.own

    def order(number, **more):
        item = {"customerId": "ann", "orderId": number, **more}
        surely(client.put_item, TableName="Orders", Item={k: {"S": v} for k, v in item.items()})

    def log():
        return kubectl("logs", own, "deployment/order-handler")

    def with_dead_letters():
        status = kubectl.get("trigger", "new-orders", own)["status"]
        return status if status.get("deadLetters") else None

    assert "order 0: jam" in run_page_in(pool, PAGE, folder, only="an order")
    order("1")  # without a product
    order("2", productId="tea")
    wait_for(lambda: "order 2: tea" in log() or None, "the order arrives", SECONDS)
    status = wait_for(with_dead_letters, "the dead letter is counted", SECONDS)
    assert status["lastError"].startswith("A call has failed")
    (letter,) = surely(client.scan, TableName="Orders.dead-letters", ConsistentRead=True)["Items"]
    assert letter["trigger"]["S"] == status["uuid"]
    assert letter["error"]["S"] == "KeyError: 'productId'"
    token = base64.b64decode(kubectl.get("secret", "order-handler", own)["data"]["authorization"])
    assert token.decode() not in json.dumps(kubectl.items("triggers,events", own))

    kubectl("delete", own, "trigger", "new-orders")
    with pool.gateway() as gateway:
        key, secret = gateway.key
        mappings = client_of(
            "lambda", f"http://{gateway.http}", "rest-json", key=key, secret=secret
        )

        def is_gone():
            return not surely(mappings.list_event_source_mappings)["EventSourceMappings"] or None

        wait_for(is_gone, "its mapping is gone", SECONDS)
        mappings.close()
    kubectl("delete", own, "deployment,service", "order-handler", "--wait=false")
    client.delete_table(TableName="Orders.dead-letters")
    kubectl("delete", own, "table", "orders")
