"""The real planner at work on the model. Each action is judged by what the model knows."""

from model.cluster import CLASSES, ELSEWHERE, Kubernetes, Machine, time_of, zone_of
from model.replicas import Replicas
from samples.sample_pool import a_pool
from stator_operator import naming
from stator_operator.kubernetes.kinds import is_ending
from stator_operator.pools.planning import actions
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.reading import observed_pool, with_deleted_machines
from stator_operator.resources.quantity import amount

ZONES = ["zone-1", "zone-2", "zone-3", "zone-4"]
ROUND_SECONDS = 150
ROUNDS_MAX = 400


def size_of(claim):
    return amount(claim["spec"]["resources"]["requests"]["storage"])


class OperatedPool:
    """`keeps_three_copies`: nothing fails or rolls, so every replica must serve at all times."""

    def __init__(self, random, machines_per_zone=1, **spec):
        machines = [Machine(zone) for zone in ZONES for _ in range(machines_per_zone)]
        self.random, self.cluster, self.replicas = random, Kubernetes(machines, random), Replicas()
        self.spec, self.waiting, self.deleted_volumes = {}, (), []
        self.keeps_three_copies = False
        self.sees_machines = True
        self._whole_seconds = 0
        self.change(**spec)

    def say(self, *words):
        print(f"{self.cluster.now:.0f} s:", *words)

    def change(self, **spec):
        self.say(spec)
        self.spec |= spec
        self.pool = a_pool(**self.spec)

    def sound(self):
        """Return the ids of the nodes whose volumes can still serve."""
        volumes, claims = self.cluster.volumes.items(), self.cluster.claims
        return {it.name for name, it in volumes if not (it.fault or is_ending(claims[name]))}

    def run(self, rounds, interruptions=0.0):
        for _ in range(rounds):
            self.round(interruptions)

    def round(self, interruptions=0.0):
        """Let the world and then the operator work once. Return whether that had nothing to do."""
        cluster, random = self.cluster, self.random
        cluster.now += ROUND_SECONDS
        cluster.work()
        self._listen()
        self.replicas.work(random, cluster.now)
        self._listen()
        facts = (
            self.replicas.facts(self.pool.cluster_id) if random.random() >= interruptions else None
        )
        is_whole = facts and not facts["partitions"]["lacking"]
        seen = observed_pool(
            self.pool, cluster.objects(), facts, self._whole_seconds, time_of(cluster.now)
        )
        if self.sees_machines:
            gone = {f"data-{it}": "machine" for it in cluster.volumes if self._lacks_machine(it)}
            seen = with_deleted_machines(seen, gone)
        self._whole_seconds = self._whole_seconds + ROUND_SECONDS if is_whole else 0
        decided = plan(self.pool, seen)
        steps, self.waiting, self.seen = decided.actions, decided.waiting, seen
        if random.random() < interruptions:  # The operator is killed between two writes.
            steps, self._whole_seconds = steps[: -random.randint(1, 6)], 0
        for action in steps:
            self._carry_out(action)
        return not self.waiting and all(isinstance(it, actions.Apply) for it in decided.actions)

    def arrive(self, interruptions=0.0):
        """Work until the pool is healthy and as its spec says, and stays so."""
        rests = 0
        for _ in range(ROUNDS_MAX):
            rests = rests + 1 if self.round(interruptions) and not self._flaws() else 0
            if rests == 3:
                return
        raise AssertionError(f"a dead end: {self._flaws()}, {self.waiting}")

    def _flaws(self):
        pool, cluster, replicas = self.pool, self.cluster, self.replicas
        wanted = {f"default-{zone}-{n}" for zone in pool.zones for n in range(pool.pods_per_zone)}
        unused = {name for name in cluster.claims if name not in wanted}
        found = {
            "pods missing or left": wanted ^ cluster.pods.keys(),
            "sets missing or left": set(pool.zones)
            ^ {zone_of(it["spec"]["template"]) for it in cluster.sets.values()},
            "pods down": [(it.name, it.obstacle) for it in self.seen.pods if not it.serves],
            "pods outdated": [it.name for it in self.seen.pods if not it.is_updated],
            "volumes differ": [it for it in wanted & cluster.claims.keys() if self._differs(it)],
            "claims left": not pool.keeps_volumes and unused,
            "still draining": [it for it in replicas.heard if replicas.nodes[it].is_draining],
            "copies lacking": replicas.fewest_copies(replicas.heard) < 3,
            "drains blocked": not all(map(cluster.may_evict, cluster.pods.values())),
        }
        return {what: which for what, which in found.items() if which}

    def _differs(self, name):
        claim = self.cluster.claims[name]
        wanted = self.pool.storage_class or CLASSES[-1], amount(self.pool.volume_size)
        return (claim["spec"]["storageClassName"], size_of(claim)) != wanted

    def _listen(self):
        cluster, replicas = self.cluster, self.replicas
        replicas.heard = set()
        for name, pod in cluster.pods.items():
            if pod.runs:
                size = int(size_of(cluster.claims[name]))
                replicas.hear(
                    cluster.volumes[name].name, name, zone_of(pod.body), size, cluster.now
                )
        assert replicas.fewest_copies(self.sound()) >= 2, "a needed copy was deleted"
        if self.keeps_three_copies:
            assert replicas.fewest_copies(replicas.heard) == 3, "a partition lacks a copy"

    def _carry_out(self, action):
        cluster, nodes = self.cluster, self.replicas.nodes
        if not isinstance(action, actions.Apply):
            self.say(action)
        match action:
            case actions.Apply(body):
                if naming.ZONE_LABEL in body["spec"].get("selector", {}).get("matchLabels", {}):
                    cluster.apply_set(body)
                elif body["kind"] == "PodDisruptionBudget" and "minAvailable" in body["spec"]:
                    cluster.min_available = body["spec"]["minAvailable"]
            case actions.OrphanSet(name):
                cluster.delete(cluster.sets[name])
            case actions.Delete("StatefulSet", name):
                assert not any(each.startswith(name) for each in cluster.pods)
                del cluster.sets[name]
            case actions.RestartPod(name, _, at_once):
                if name in cluster.pods and (at_once or cluster.may_evict(cluster.pods[name])):
                    self._end_pod(name, at_once)
            case actions.Delete("Pod", name):
                self._end_pod(name, at_once=False)
            case actions.DrainNode(node_id) | actions.KeepNode(node_id):
                nodes[node_id].is_draining = isinstance(action, actions.DrainNode)
            case actions.GiveUpNode(node_id):
                nodes[node_id].is_given_up = True
            case actions.DeleteClaim(evidence):
                self._judge_deletion(name := evidence.claim.removeprefix("data-"))
                cluster.delete(cluster.claims[name])
            case _:
                self._change_claim(action, cluster.claims[action.name.removeprefix("data-")])

    def _change_claim(self, action, claim):
        annotations = claim["metadata"]["annotations"]
        match action:
            case actions.GrowClaim(_, size):
                assert amount(size) > size_of(claim)
                if claim["status"]["phase"] == "Bound":
                    claim["spec"]["resources"]["requests"]["storage"] = size
            case actions.MarkClaim(_, _, departure):
                annotations[naming.DEPARTURE_ANNOTATION] = departure.value
            case actions.AnnotateClaim(_, _, annotation, None):
                del annotations[annotation]
            case actions.AnnotateClaim(_, _, annotation, value):
                annotations[annotation] = value
            case _:
                raise AssertionError(action)

    def _end_pod(self, name, at_once):
        cluster, replicas = self.cluster, self.replicas
        if cluster.pods[name].runs:
            assert replicas.fewest_copies(replicas.heard) == 3, f"{name} is a second copy to stop"
        cluster.delete_pod(cluster.pods[name], at_once)
        self._listen()

    def _lacks_machine(self, name):
        return self.cluster.volumes[name].machine not in (None, *self.cluster.machines)

    def _judge_deletion(self, name):
        """A volume that is gone counts as sound too, unless the operator can know better."""
        cluster = self.cluster
        if (volume := cluster.volumes.get(name)) is None:
            return
        self.deleted_volumes.append(name)
        pod = cluster.pods.get(name)
        is_asked = pod and naming.REPLACE_ANNOTATION in pod.body["metadata"].get("annotations", ())
        if (
            is_asked
            or volume.fault == "damaged"
            or (self.sees_machines and self._lacks_machine(name))
        ):
            return
        copies = self.replicas.fewest_copies(self.replicas.heard - {volume.name})
        assert copies == 3, f"the volume of {name} may be sound, and goes early"
        if not (volume.fault or pod is None or self._differs(name)):
            said = pod.body["status"]["conditions"][0].get("message", "")
            assert ELSEWHERE in said, f"the volume of {name} is not the obstacle: {said}"
