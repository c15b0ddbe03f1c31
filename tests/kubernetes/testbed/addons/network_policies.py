"""Enforces the ingress rules of NetworkPolicies on the nodes of stand_in_images.py.

kindnet does that on kind's own nodes, with a part of nftables that not every kernel has. This knows
`matchLabels`, `In` and numbered TCP ports, and fails at anything else. What a node has refused:

    docker exec NODE nft list set ip policies refused
"""

import contextlib
import json
import threading
from concurrent.futures import ThreadPoolExecutor

PAUSE_SECONDS = 2
KINDS = ("NetworkPolicy", "Pod", "Namespace", "Node")
TABLE = """
table ip policies {{
    set refused {{ type ipv4_addr . ipv4_addr . inet_service; flags dynamic; }}
    chain forward {{ type filter hook forward priority 0; }}
}}
flush chain ip policies forward
table ip policies {{
    chain forward {{
        ct state established,related accept
        {rules}
    }}
}}
"""


def chosen(selector, item):
    labels, rules = item["metadata"].get("labels", {}), selector.get("matchExpressions", [])
    assert all(rule["operator"] == "In" for rule in rules), selector
    has_labels = selector.get("matchLabels", {}).items() <= labels.items()
    return has_labels and all(labels.get(rule["key"]) in rule["values"] for rule in rules)


def addresses(peer, home, pods, namespaces):
    assert "ipBlock" not in peer, peer
    names = {home}
    if "namespaceSelector" in peer:
        names = {n["metadata"]["name"] for n in namespaces if chosen(peer["namespaceSelector"], n)}
    return {
        pod["status"]["podIP"]
        for pod in pods
        if pod["metadata"]["namespace"] in names and chosen(peer.get("podSelector", {}), pod)
    }


def match(field, values):
    return f"{field} {{ {', '.join(map(str, sorted(values)))} }}"


def rules(policies, pods, namespaces):
    guarded = set()
    for policy in policies:
        home, spec = policy["metadata"]["namespace"], policy["spec"]
        targets = addresses(spec, home, pods, namespaces)
        guarded |= targets
        for rule in spec.get("ingress", []) if targets else []:
            words = [match("ip daddr", targets)]
            if "from" in rule:
                sources = set().union(*(addresses(p, home, pods, namespaces) for p in rule["from"]))
                if not sources:
                    continue
                words.append(match("ip saddr", sources))
            if "ports" in rule:
                words.append(match("tcp dport", {port["port"] for port in rule["ports"]}))
            yield " ".join([*words, "accept"])
    if guarded:
        yield match("ip daddr", guarded) + " add @refused { ip saddr . ip daddr . tcp dport } drop"


@contextlib.contextmanager
def enforced(engine, folder):
    """Meanwhile, in each cluster that has a kubeconfig in this folder."""
    stopping, applied = threading.Event(), {}

    def follow():
        while not stopping.wait(PAUSE_SECONDS):
            for kubeconfig in folder.glob("*.kubeconfig"):
                _enforce(engine, kubeconfig, applied)

    with ThreadPoolExecutor(1) as threads:
        following = threads.submit(follow)
        try:
            yield
        finally:
            stopping.set()
            following.result()


def _enforce(engine, kubeconfig, applied):
    asked = ("get", ",".join(KINDS), "--all-namespaces", "--output=json", "--request-timeout=20s")
    listed = engine.attempt("kubectl", f"--kubeconfig={kubeconfig}", *asked)
    if listed.returncode:  # The cluster is being made or removed.
        return
    items = json.loads(listed.stdout)["items"]
    policies, pods, namespaces, nodes = ([i for i in items if i["kind"] == k] for k in KINDS)
    pods = [pod for pod in pods if "podIP" in pod["status"] and not pod["spec"].get("hostNetwork")]
    text = TABLE.format(rules="\n".join(rules(policies, pods, namespaces)))
    for node in (each["metadata"] for each in nodes):
        load = ("docker", "exec", "--interactive", node["name"], "nft", "--file", "-")
        if applied.get(node["uid"]) != text and engine.attempt(*load, given=text).returncode == 0:
            applied[node["uid"]] = text
