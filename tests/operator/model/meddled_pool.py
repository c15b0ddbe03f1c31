"""A model pool whose pods stall, and in which people annotate, drain and evict.

Its storage class and zones must not change, and its volumes must not shrink. Each action is judged
more strictly for that.
"""

from model.cluster import name_of
from model.operated_pool import OperatedPool, size_of
from stator_operator import naming
from stator_operator.kubernetes.kinds import is_ending
from stator_operator.pools.planning import actions
from stator_operator.resources.quantity import amount

LEFT_ALONE = naming.MAINTENANCE_ANNOTATION, naming.FENCED_ANNOTATION


def annotations_of(pod):
    return pod.body["metadata"].setdefault("annotations", {})


def uid_of(pod):
    return pod.body["metadata"]["uid"]


class MeddledPool(OperatedPool):
    def __init__(self, *arguments, **spec):
        self._stalled, self._unready = set(), set()  # UIDs of pods
        self._drained_by_people = set()
        super().__init__(*arguments, **spec)

    def meddle(self):
        """Do one thing to a running pod."""
        if not (running := [pod for pod in self.cluster.pods.values() if pod.runs]):
            return
        pod = self.random.choice(running)
        name = name_of(pod.body)
        what = self.random.choice(
            ("stall", "delete", "drain", naming.REPLACE_ANNOTATION, *LEFT_ALONE)
        )
        self.say(what, name)
        if what == "stall":
            self._stalled.add(uid_of(pod))
        elif what == "delete":
            self.cluster.delete_pod(pod)
        elif what != "drain":
            annotations_of(pod)[what] = "true"
        elif name.endswith("-0") and (node_id := self._node_id(name)) in self.replicas.nodes:
            self.replicas.nodes[node_id].is_draining = True
            self._drained_by_people.add(node_id)

    def stop_meddling(self):
        for pod in self.cluster.pods.values():
            for annotation in LEFT_ALONE:
                annotations_of(pod).pop(annotation, None)
        while self._drained_by_people:
            self.replicas.nodes[self._drained_by_people.pop()].is_draining = False

    def evict(self):
        """Evict a pod if the budget lets it. The operator must just have had a whole look."""
        if self._evictions_allowed() > 0 and self.replicas.has_leader:
            pod = self.random.choice(self._ready())
            self._assert_spared(name_of(pod.body))
            self.cluster.delete_pod(pod)

    def round(self, interruptions=0.0):
        self._stalled = {uid for uid in sorted(self._stalled) if self.random.random() < 0.7}
        self._unready = {uid for uid in sorted(self._unready) if self.random.random() < 0.5}
        starting = (pod for pod in self.cluster.pods.values() if not pod.runs)
        self._unready |= {uid_of(pod) for pod in starting if self.random.random() < 0.5}
        return super().round(interruptions)

    def _listen(self):
        """A stalled or fenced pod is silent. One that catches up answers, but is not ready."""
        for pod in [pod for pod in self.cluster.pods.values() if pod.runs]:
            if uid_of(pod) in self._stalled or naming.FENCED_ANNOTATION in annotations_of(pod):
                pod.runs = False
            self.cluster._report(pod, "Ready", str(pod.runs and uid_of(pod) not in self._unready))
            pod.body["status"]["containerStatuses"] = [
                {"started": pod.runs, "state": {"running": {}}}
            ]
        super()._listen()

    def _ready(self):
        pods = self.cluster.pods.values()
        return [pod for pod in pods if pod.runs and uid_of(pod) not in self._unready]

    def _evictions_allowed(self):
        return len(self._ready()) - self.cluster.min_available

    def _node_id(self, name):
        return (volume := self.cluster.volumes.get(name)) and volume.name

    def _assert_spared(self, name):
        others = self.replicas.heard - {self._node_id(name)}
        for members in self.replicas.held_by(self._node_id(name)):
            assert len(members & others) >= 2, f"a partition has no majority without {name}"

    def _carry_out(self, action):
        cluster, replicas = self.cluster, self.replicas
        match action:
            case actions.Apply({"kind": "StatefulSet"} as body) if not self.pool.is_suspended:
                self._judge_size(name_of(body), body["spec"]["replicas"])
            case actions.OrphanSet(name):
                for pod, claim in cluster.claims.items():
                    if pod.startswith(name) and pod in cluster.volumes and not is_ending(claim):
                        assert size_of(claim) >= amount(self.pool.volume_size), "claims grow first"
            case actions.RestartPod(name) if name in cluster.pods:
                self._judge_restart(cluster.pods[name])
            case actions.DeleteClaim(evidence):
                self._assert_spared(evidence.claim.removeprefix("data-"))
            case actions.DrainNode(node_id):
                node = replicas.nodes[node_id]
                assert int(node.pod[-1]) >= self.pool.pods_in(node.zone), "its pod stays"
            case actions.KeepNode(node_id):
                assert node_id not in self._drained_by_people, "a person's drain is ended"
            case actions.GiveUpNode(node_id):
                assert node_id not in replicas.heard, "a node that answers is given up"
        super()._carry_out(action)

    def _judge_size(self, name, count):
        found = self.cluster.sets.get(name)
        for pod, claim in self.cluster.claims.items():
            prefix, _, ordinal = pod.rpartition("-")
            was_there = found is None or int(ordinal) < found["spec"]["replicas"]
            if prefix == name and was_there and int(ordinal) >= count and not is_ending(claim):
                assert not self.replicas.held_by(self._node_id(pod)), f"{pod} goes with its data"

    def _judge_restart(self, pod):
        if pod in (ready := self._ready()):
            sets = self.cluster.sets.items()
            due = {f"{name}-{n}" for name, body in sets for n in range(body["spec"]["replicas"])}
            away = (due | self.cluster.pods.keys()) - {name_of(other.body) for other in ready}
            assert not away, f"{away} are away too"
            assert self.seen.whole_seconds >= self.pool.settings.settled_seconds
            assert self._evictions_allowed() == 1, "the operator's own budget must let it"
            assert annotations_of(pod).keys().isdisjoint(LEFT_ALONE), "it is to be left alone"
        if pod.runs:
            self._assert_spared(name_of(pod.body))
