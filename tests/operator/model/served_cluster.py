"""The model of Kubernetes behind a `FakeApi`, so that the whole operator can work on it."""

import asyncio

from fake_api import FakeApi, copied
from model.cluster import Kubernetes, Pod, name_of
from model.objects import collect_garbage, key_of
from stator_operator.kubernetes.kinds import has_labels, is_ending, new_object
from stator_operator.resources.custom_resources import RESOURCES

CLAIM = "PersistentVolumeClaim"
CLAIM_FINALIZER = "kubernetes.io/pvc-protection"
SCHEMAS = {
    each.kind: each.definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    for each in RESOURCES
}


def with_defaults(value, schema):
    if isinstance(value, list):
        return [with_defaults(each, schema.get("items", {})) for each in value]
    if not (isinstance(value, dict) and (members := schema.get("properties"))):
        return value
    filled = {name: it["default"] for name, it in members.items() if "default" in it} | value
    return {name: with_defaults(each, members.get(name, {})) for name, each in filled.items()}


class DefaultingApi(FakeApi):
    """Also fills in creation times and the defaults of the CRDs. Each change sets `changed`."""

    def __init__(self, **settings):
        super().__init__(**settings)
        self.changed = asyncio.Event()

    def remove(self, plural, namespace, name):
        self.changed.set()
        super().remove(plural, namespace, name)

    def cut_watches(self):
        self.changed.set()
        super().cut_watches()

    def defaulted(self, body):
        return with_defaults(body, SCHEMAS.get(body["kind"], {}))

    def put(self, body):
        self.changed.set()
        body = self.defaulted(body)
        metadata = {"creationTimestamp": self.timestamp()} | body["metadata"]
        return super().put(body | {"metadata": metadata})


class ServedKubernetes(Kubernetes):
    """Each round reads the objects, lets the controllers work, and writes what they have changed.

    A volume is destroyed when its claim is deleted, but not when Kubernetes forgets that claim.
    `kubelet` runs the pods' processes, and is told of each destroyed volume.
    """

    def __init__(self, server, namespace, machines, random, kubelet):
        super().__init__(machines, random)
        self.server, self.namespace, self.kubelet = server, namespace, kubelet
        self.all_volumes = {}  # by their own names

    def _uid(self):
        return f"uid-{next(self.server.versions)}"

    def work(self):
        collect_garbage(self.server)
        before = self._read()
        volumes = dict(self.volumes)
        super().work()
        for name, volume in volumes.items():
            if self.volumes.get(name) is not volume and not volume.fault:
                volume.fault = "gone"
                self.kubelet.destroy(volume)
        self.all_volumes |= {each.name: each for each in self.volumes.values()}
        running = [(it.body, self.volumes[name]) for name, it in self.pods.items() if it.runs]
        deployed = [pod for each in self.server.of("Deployment") for pod in self._deploy(each)]
        running += [(each, None) for each in deployed]
        for body, address, is_ready in self.kubelet.run(running):
            self._report(Pod(body), "Ready", str(is_ready))
            container = {"started": True, "state": {"running": {}}}
            body["status"] |= {"podIP": address, "containerStatuses": [container]}
        self._write(before, deployed)

    def _read(self):
        """Return the objects that the controllers may remove."""
        sets, claims, pods = (copied(self.server.of(it)) for it in ("StatefulSet", CLAIM, "Pod"))
        pods = [each for each in pods if not has_failed(each)]  # These stay for people to read.
        self.sets = {name_of(each): each for each in sets}
        self.claims = {name_of(each).removeprefix("data-"): each for each in claims}
        self.volumes = {}
        for name, claim in self.claims.items():
            if volume := self.all_volumes.get(claim["spec"].get("volumeName")):
                self.volumes[name] = volume
                capacity = claim["spec"]["resources"]["requests"]
                claim["status"] = {"phase": "Bound", "capacity": capacity}
        known = {each.body["metadata"]["uid"]: each for each in self.pods.values()}
        self.pods, self.events = {}, {}
        for body in pods:
            if body["metadata"]["ownerReferences"][0]["kind"] == "StatefulSet":
                pod = name_of(body) in self.volumes and known.get(body["metadata"]["uid"])
                self.pods[name_of(body)] = Pod(body, pod.machine, pod.runs) if pod else Pod(body)
        return [*sets, *claims, *pods]

    def _deploy(self, deployment):
        """Return its pods. They need no machine, and a new template replaces all at once."""
        spec, metadata = deployment["spec"], deployment["metadata"]
        count, template = spec["replicas"], spec["template"]
        counts = dict.fromkeys(("replicas", "updatedReplicas"), count)
        self._put(deployment | {"status": counts | {"observedGeneration": metadata["generation"]}})
        pods = [
            copied(each)
            for each in self.server.of("Pod")
            if has_labels(each, spec["selector"]["matchLabels"])
            and each["spec"] == template["spec"]
            and not has_failed(each)
        ]
        while len(pods) < count:
            uid = self._uid()
            own = {"name": f"{metadata['name']}-{uid}", "uid": uid, **_owned_by(deployment)}
            pods.append(new_object("Pod", template["metadata"] | own, spec=template["spec"]))
        return pods[:count]

    def _write(self, before, deployed):
        for name, pod in self.pods.items():
            if owner := self.sets.get(name.rpartition("-")[0]):
                pod.body["metadata"] |= _owned_by(owner)
        for claim in self.claims.values():
            claim["metadata"]["finalizers"] = [CLAIM_FINALIZER]
        after = [*self.objects(), *deployed]
        uids = {each["metadata"].get("uid") for each in after}
        for body in before:
            if body["metadata"]["uid"] not in uids:
                self.server.remove(*key_of(body))
        for body in after:
            body["metadata"]["namespace"] = self.namespace
            if body["kind"] != "Event" or key_of(body) not in self.server.objects:
                self._put(new_object(body["kind"], {}) | body)

    def _put(self, body):
        if body != self.server.objects.get(key_of(body)):
            self.server.put(body)

    def delete_pod(self, pod, at_once=False):
        """A drain comes between two rounds, so its deletion must reach the API by itself."""
        super().delete_pod(pod, at_once)
        found = self.server.objects.get(("pods", self.namespace, name_of(pod.body)))
        if found and not is_ending(found):
            self.server.put(pod.body)


def has_failed(pod):
    return pod.get("status", {}).get("phase") == "Failed"


def _owned_by(owner):
    reference = {name: owner["metadata"][name] for name in ("name", "uid")}
    return {"ownerReferences": [reference | {"kind": owner["kind"], "controller": True}]}
