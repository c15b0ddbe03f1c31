"""A release that is installed by a chart, its own or today's."""

from __future__ import annotations

import time

from stator_operator.kubernetes.lease import VACANCY
from support.backups.s3_server import BUCKET, REGION
from support.blackbox import wait_for
from testbed.chart import RELEASE, ZONES
from testbed.cluster import STORAGE_CLASS

SMALL = {"requests": {"cpu": "20m", "memory": "64Mi"}}
POOL = {
    "volume": {"size": "4Gi", "storageClassName": STORAGE_CLASS},
    "resources": SMALL,
    "gateway": {"replicas": 1, "resources": SMALL},
}
ROLES = sorted(["gateway", "supervisor", "supervisor", *["storage"] * len(ZONES)])
OPERATOR = f"{RELEASE}-operator"
ROLLED_SECONDS = 400


class Installation:
    """The chart in a namespace of its own."""

    def __init__(self, cluster, helm, namespace):
        self.cluster, self.kubectl, self.helm = cluster, cluster.kubectl, helm
        self.namespace, self.own = namespace, f"--namespace={namespace}"

    def apply(self, verb, chart, image, spec=None, top=None, **operator):
        """`spec` is the pool's, and `top` has further values of the chart."""
        repository, _, tag = image.rpartition(":")
        values = {
            "image": {"repository": repository, "tag": tag},
            "operator": {
                "namespaces": [self.namespace],
                "volumeGroup": self.kubectl.volume_group,
                **operator,
            },
            "pool": {"spec": POOL | (spec or {})},
            **(top or {}),
        }
        # Helm 4 would conflict with the CRDs of an earlier test. The chart's Job applies its own.
        has_crds = self.kubectl("get", "crd", "storagepools.stator.dev", "--ignore-not-found")
        words = ["--skip-crds"] if has_crds else []
        self.helm(verb, RELEASE, str(chart), self.own, *words, values=values)

    def pods(self):
        """Role, image and readiness of each of the pool's. None may have ended and begun again."""
        time.sleep(0.5)
        found = []
        for pod in self.kubectl.items("pods", self.own):
            about, states = pod["metadata"], pod["status"].get("containerStatuses", [])
            if (role := about["labels"].get("app.kubernetes.io/component")) in ROLES:
                assert not any(each["restartCount"] for each in states), self.kubectl(
                    "logs", about["name"], self.own
                )
                ready = any(each["ready"] for each in states) and "deletionTimestamp" not in about
                found.append((role, pod["spec"]["containers"][0]["image"], ready))
        return sorted(found)

    def wait_until_all_run(self, image):
        wanted = [(role, image, True) for role in ROLES]
        wait_for(lambda: self.pods() == wanted or None, f"every pod runs {image}", ROLLED_SECONDS)
        self.kubectl.wait("condition=Ready", "storagepool/default", self.own, seconds=120)

    def volumes(self):
        claims = self.kubectl.items("pvc", self.own)
        return {each["metadata"]["name"]: each["metadata"]["uid"] for each in claims}

    def kill_operator(self):
        """kill -9 for the one that holds the Lease."""
        name = self.kubectl.get("lease", OPERATOR, self.own)["spec"]["holderIdentity"]
        place = self.kubectl.get("pod", name, self.own)["spec"]["nodeName"]
        (machine,) = [each for each in self.cluster.nodes if each.name == place]
        machine.kill_container(name, "operator", self.namespace)

    def operator_log(self):
        return self.kubectl("logs", f"deployment/{OPERATOR}", "--all-pods", "--tail=15", self.own)

    def remove_rollback_protection(self):
        name = f"{self.namespace}-{RELEASE}-rollback"
        self.kubectl("delete", "validatingadmissionpolicy", name)

    def let_older_operator_in(self):
        """Delete the Lease once a rollback's operator has been left waiting for it."""
        self.kubectl("rollout", "status", f"deployment/{OPERATOR}", self.own)
        wait_for(lambda: VACANCY in self.operator_log() or None, "the old operator waits", 120)
        self.kubectl("delete", "lease", OPERATOR, self.own)

    def remove(self):
        self.kubectl.delete_pools(self.own)
        self.helm("uninstall", RELEASE, self.own)


def archive_in(store):
    return {
        "url": f"s3://{BUCKET}/stator",
        "endpoint": store.url,
        "region": REGION,
        "credentialsSecretName": "store",
        "keysSecretName": "keys",
    }


def put_secret(pool, name, entries):
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": entries}
    pool.kubectl.apply(body, namespace=pool.namespace)
