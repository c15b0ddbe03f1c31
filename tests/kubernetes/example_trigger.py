"""The steps of docs/triggers/kubernetes.md, in a pool that serves."""

import json

import yaml

from docs.pages import ROOT
from support.blackbox import surely, wait_for
from support.service_clients import client_of

EXAMPLE = ROOT / "examples" / "triggers"
TOKEN = "Bearer of-this-test"
SECONDS = 120


def apply_the_example(pool, image):
    """The product's image has Python, and is on the nodes."""
    kubectl, own = pool.kubectl, pool.own
    kubectl("apply", own, f"--filename={ROOT / 'examples/manifests/table-with-indexes.yaml'}")
    kubectl("create", own, "configmap", "order-handler", f"--from-file={EXAMPLE / 'handler.py'}")
    token = f"--from-literal=authorization={TOKEN}"
    kubectl("create", own, "secret", "generic", "order-handler", token)
    deployment, service = yaml.safe_load_all((EXAMPLE / "deployment.yaml").read_text())
    deployment["spec"]["template"]["spec"]["containers"][0]["image"] = image
    for each in (deployment, service):
        kubectl.apply(each, namespace=pool.namespace)
    kubectl("apply", own, f"--filename={EXAMPLE / 'trigger.yaml'}")


def orders_call_the_handler(pool, client):
    kubectl, own = pool.kubectl, pool.own

    def order(number, **more):
        item = {"customerId": "ann", "orderId": number, **more}
        surely(client.put_item, TableName="Orders", Item={k: {"S": v} for k, v in item.items()})

    def log():
        return kubectl("logs", own, "deployment/order-handler")

    def with_dead_letters():
        status = kubectl.get("trigger", "new-orders", own)["status"]
        return status if status.get("deadLetters") else None

    kubectl.wait("condition=Available", "deployment/order-handler", own, seconds=SECONDS)
    kubectl.wait("condition=Ready", "table/orders", "trigger/new-orders", own, seconds=SECONDS)
    order("1")  # without a product
    order("2", productId="tea")
    wait_for(lambda: "order 2: tea" in log() or None, "the order arrives", SECONDS)
    status = wait_for(with_dead_letters, "the dead letter is counted", SECONDS)
    assert status["lastError"] == "KeyError: 'productId'"
    (letter,) = surely(client.scan, TableName="Orders.dead-letters", ConsistentRead=True)["Items"]
    assert letter["trigger"]["S"] == status["uuid"]
    assert TOKEN not in json.dumps(kubectl.items("triggers,events", own))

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
