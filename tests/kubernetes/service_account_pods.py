"""A step for a test that has a pool: pods as docs/how-to/give-pods-access.md shows them.

The cluster has no image with an SDK. So the pods make an SDK's first request themselves, from the
same variables, and read with the project's client. tests/conformance/test_sessions.py has boto3.
"""

from __future__ import annotations

import json

import yaml

from docs.pages import ROOT, blocks
from pods import Object, pod, pod_spec, restricted_container
from stator_operator.kubernetes.token_issuer import audience_of
from stator_operator.naming import gateway_name
from support.blackbox import wait_for
from testbed.kubectl import Kubectl

PAGE = ROOT / "docs" / "how-to" / "give-pods-access.md"
APPLICATION = """
import asyncio, json, os, re, socket, sys, time, urllib.error, urllib.parse, urllib.request

url, form = os.environ["AWS_ENDPOINT_URL"], {
    "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleSessionName": "pod",
    "RoleArn": os.environ["AWS_ROLE_ARN"],
    "WebIdentityToken": open(os.environ["AWS_WEB_IDENTITY_TOKEN_FILE"]).read(),
}
for _ in range(20):  # The gateway may not have the role yet.
    try:
        with urllib.request.urlopen(url, urllib.parse.urlencode(form).encode(), 30) as answer:
            said = answer.read().decode()
        break
    except urllib.error.HTTPError as error:
        said = error.read().decode()
        if "AccessDenied" in said and socket.gethostname() == "stranger":
            break
        time.sleep(0.5)
member = lambda name: re.search(f"<{name}>(.*?)</", said)[1]
if "<Error>" in said:
    print(member("Code"), member("Message"))
    sys.exit()

from stator_core.errors import AccessDeniedException
from stator_node.client import Client

async def main():
    target, key = urllib.parse.urlsplit(url).hostname + ":8001", json.loads(sys.argv[2])
    session = member("AccessKeyId"), member("SecretAccessKey")
    async with Client(target, *session, session_token=member("SessionToken"), tls=False) as client:
        found = await client.get_item(TableName=sys.argv[1], Key=key, ConsistentRead=True)
        print("read" if "Item" in found else "found nothing")
        try:
            await client.delete_item(TableName=sys.argv[1], Key=key)
        except AccessDeniedException:
            print("may not delete")

asyncio.run(main())
"""


def page_values() -> Object:
    """What the page gives the chart under `pool`."""
    return _shown()[0]["pool"]


def check_pods_without_keys(
    kubectl: Kubectl, namespace: str, pool: str, image: str, table: str, key: Object
) -> None:
    """One account's pod reads the item of that key, and another's is refused.

    The pool's gateways speak no TLS. `image` is the project's.
    """
    own, values = f"--namespace={namespace}", page_values()
    document = values["policies"]["read-orders"]
    document["Statement"][0]["Resource"] = f"arn:aws:dynamodb:*:*:table/{table}"
    role = values["roles"]["shop"] | {"serviceAccounts": [f"{namespace}/web"]}
    names = ("web", "stranger")
    kubectl.apply(
        *({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": n}} for n in names),
        _object("AccessPolicy", "read-orders", {"pool": pool, "document": document}),
        _object("AccessRole", "shop", {"pool": pool, **role}),
        namespace=namespace,
    )
    kubectl.wait("condition=Ready", "accessrole/shop", own)
    command = ["python3", "-c", APPLICATION, table, json.dumps(key)]
    kubectl.apply(*(_pod(n, namespace, pool, image, command) for n in names), namespace=namespace)

    def printed(name: str) -> str:
        ended = lambda: kubectl.get("pod", name, own)["status"]["phase"] in ("Succeeded", "Failed")
        wait_for(lambda: ended() or None, f"the end of the pod {name}", 120)
        return kubectl("logs", name, own).strip()

    assert [printed(name) for name in names] == [
        "read\nmay not delete",
        "AccessDenied Not authorized to perform sts:AssumeRoleWithWebIdentity",
    ]
    kubectl("delete", "pod", *names, own, "--wait=false")


def _shown() -> list[Object]:
    return [yaml.safe_load(block.text) for block in blocks(PAGE) if block.language == "yaml"]


def _object(kind: str, name: str, spec: Object) -> Object:
    metadata = {"name": name}
    return {"apiVersion": "stator.dev/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def _pod(account: str, namespace: str, pool: str, image: str, command: list[str]) -> Object:
    text = json.dumps(_shown()[1]["spec"])
    text = text.replace(audience_of("stator-system", "default"), audience_of(namespace, pool))
    text = text.replace("default-gateway.stator-system", f"{gateway_name(pool)}.{namespace}")
    shown = json.loads(text)
    members = {name: shown["containers"][0][name] for name in ("env", "volumeMounts")}
    container = restricted_container("main", image, command=command, **members)
    spec = pod_spec(
        container, serviceAccountName=account, volumes=shown["volumes"], restartPolicy="Never"
    )
    return pod(account, spec)
