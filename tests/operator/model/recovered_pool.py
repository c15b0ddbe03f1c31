"""A pool that loses its system partition: volumes, seals, supervisors, and the real reconcile.

The model knows what each volume holds, and judges every deletion of a claim by that. Supervisors
give birth on whichever pods are empty, and any empty pod joins a pool that has a leader.
"""

from dataclasses import dataclass
from datetime import timedelta

import fake_cluster
from fake_api import FakeApi, refusal
from fake_cluster import NOON, Operators, pool_body, settle
from model.objects import delete, key_of
from stator_core.engine.system_partition.birth import new_incarnation, successor_of
from stator_operator import naming
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import is_ending
from stator_operator.objects.pod import HEALTH_PORT
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from support import virtual_hosts

FIRST = new_incarnation(0, "0" * 16)
CLAIM = "PersistentVolumeClaim"
DECIDING = "statefulsets", "persistentvolumeclaims", "pods", "storagepools"
STEPS_MAX = 25
PATIENCE_STEPS = 3  # of a supervisor that finds empty pods in fewer than three zones


@dataclass
class Volume:
    node_id: str
    incarnation: str = ""
    seal: str = ""
    replicas: int = 0
    is_rewound: bool = False
    is_draining: bool = False
    is_accepted: bool = False


def name_of(body):
    return body["metadata"]["name"]


def label_of(body, label):
    return body["metadata"]["labels"].get(label)


def play(story, **spec):
    """Run a story on a pool that serves, and return what it returns."""

    async def played():
        pool = RecoveredPool(**spec)
        try:
            await pool.until(lambda: pool.reason("Ready") == "AllPodsServe")
            return await story(pool)
        finally:
            await pool.operators.end()

    return virtual_hosts.run(played())


class RecoveredPool:
    def __init__(self, **spec):
        self.server = FakeApi(answers=self._before_write, page=500)
        self.server.put(pool_body(**spec))
        self.volumes = {}  # by the UID of the claim
        self.lost_zones = set()
        self.served, self.provisional = FIRST, ""
        self.has_majority = True
        self.plan_id, self.states = "", {}  # of the recoveries, by their plans
        self.followed = {}  # the incarnation of each supervisor's pod, by its UID
        self.holds_copy = False
        self.audited = []
        self.writes, self.killed_at, self.downtime = 0, None, 0
        self._absence = self._waited = 0
        self._copied_plans = {}  # by the incarnation that was born for each
        self._replaced_by = {}  # the plan, by the incarnation of its sources
        self._has_led = {}  # `followed`, when a supervisor last led
        self.operators = Operators(self.server, self)
        self.operators.begin()

    # What a story does and asks.

    def lose(self, *zones):
        self.lost_zones |= set(zones)
        self.has_majority = False
        self._report()

    def wipe(self, *zones):
        for claim in self.server.of(CLAIM):
            if label_of(claim, naming.ZONE_LABEL) in zones:
                uid = claim["metadata"]["uid"]
                self.volumes[uid] = Volume(f"empty-{uid}")
        self.has_majority = False

    def rewind(self):
        for volume in self.volumes.values():
            volume.is_rewound = True
        self.has_majority = False

    def confirm(self, plan_id):
        self.plan_id, self.states[plan_id] = plan_id, "COPYING"
        self._replaced_by[self.served] = plan_id
        for volume in self._running().values():
            if volume.incarnation == self.served:
                volume.seal = plan_id
        self._report()

    def cancel(self):
        assert self.states[self.plan_id] == "COPYING"
        self.states[self.plan_id] = "CANCELLED"
        for volume in self.volumes.values():
            if volume.seal == self.plan_id:
                volume.seal = ""

    def accept(self, *, tells_nodes=True):
        assert self.states[self.plan_id] == "RECOVERED"
        self.states[self.plan_id] = "ACCEPTED"
        if tells_nodes:
            self.tell_nodes()

    def tell_nodes(self):
        """Accept the recoveries whose sources answer, which the command has compared."""
        for volume in self._running().values():
            if volume.seal:
                volume.is_accepted, self.states[volume.seal] = True, "ACCEPTED"

    def change(self, **spec):
        self.server.put(self.body | {"spec": self.body["spec"] | spec})

    @property
    def body(self):
        return self.server.objects["storagepools", "music", "default"]

    def condition(self, type_):
        conditions = self.body.get("status", {}).get("conditions", ())
        return next((found for found in conditions if found["type"] == type_), {})

    def reason(self, type_="Recovering"):
        return self.condition(type_).get("reason")

    def uids(self, kind, component=naming.STORAGE):
        """Return the UIDs of a component's objects, by name."""
        return {name_of(body): body["metadata"]["uid"] for body in self._all(kind, component)}

    async def until(self, is_so):
        for _ in range(STEPS_MAX):
            await self.step()
            if is_so():
                return
        raise AssertionError(f"a dead end: {self.body['status']['conditions']}")

    async def run(self, steps):
        for _ in range(steps):
            await self.step()

    async def step(self):
        if self._absence:
            self._absence -= 1
        else:
            await self._reconcile()
        self._control()
        self._supervise()
        self._report()

    # The operator, which dies instead of its write number `killed_at`.

    async def _reconcile(self):
        try:
            await self.operators.reconcile(fake_cluster.KEY)
        except ApiError:
            assert self._is_dead
        self.operators.now += 30
        if self._is_dead:
            self.killed_at, self._absence = None, self.downtime
            await self.operators.end()
            self.operators.begin()

    @property
    def _is_dead(self):
        return self.killed_at is not None and self.writes >= self.killed_at

    def _before_write(self, asked):
        self.writes += asked.is_write and asked.plural in DECIDING
        if asked.is_write and self._is_dead:
            return refusal(503, "Killed")
        if (asked.method, asked.plural) == ("DELETE", "persistentvolumeclaims"):
            self._judge(asked.name, self.volumes.get(asked.sent["preconditions"]["uid"]))
        return None

    def _judge(self, name, volume):
        if volume is None or not volume.incarnation:
            return
        state = self.states[self.plan_id]
        if volume.incarnation == self.served:
            assert not volume.replicas, f"{name} has replicas of the pool"
        elif volume.incarnation < self.served:
            assert state == "ACCEPTED", f"{name} goes before the result is accepted"
            own = self.states[self._replaced_by[volume.incarnation]]
            assert own == "ACCEPTED", f"{name} goes though nobody has looked at its pool's tables"
        else:
            is_cancelled = state == "CANCELLED" or volume.incarnation != self.provisional
            assert is_cancelled, f"{name} has a part of the copy"

    # Kubernetes.

    def _all(self, kind, component=naming.STORAGE):
        found = self.server.of(kind)
        return [body for body in found if label_of(body, naming.COMPONENT_LABEL) == component]

    def _control(self):
        server, sets = self.server, set(self.uids("StatefulSet"))
        for pod in self._all("Pod"):
            if name_of(pod).rpartition("-")[0] not in sets:
                self._end(pod)
        for claim in filter(is_ending, server.of(CLAIM)):
            if name_of(claim).removeprefix("data-") not in self.uids("Pod"):
                server.remove(*key_of(claim))
                self.volumes.pop(claim["metadata"]["uid"], None)
        settle(server)
        for claim in server.of(CLAIM):
            own = claim["metadata"]
            own["finalizers"] = ["kubernetes.io/pvc-protection"]
            if label_of(claim, naming.ZONE_LABEL) not in self.lost_zones:
                self.volumes.setdefault(own["uid"], Volume(f"node-{own['uid']}"))
            claim["status"] = {"phase": "Bound" if own["uid"] in self.volumes else "Pending"}

    def _end(self, pod):
        """End a pod whose set is gone. On a lost machine it stays until it is deleted again."""
        if label_of(pod, naming.ZONE_LABEL) in self.lost_zones and self._volume_of(pod):
            pod["metadata"]["deletionTimestamp"] = (NOON - timedelta(seconds=1)).isoformat()
        else:
            delete(self.server, pod)

    def _volume_of(self, pod):
        claim = self.server.objects.get(("persistentvolumeclaims", "music", f"data-{name_of(pod)}"))
        return claim and self.volumes.get(claim["metadata"]["uid"])

    def _running(self):
        return {
            name_of(pod): volume
            for pod in self._all("Pod")
            if label_of(pod, naming.ZONE_LABEL) not in self.lost_zones
            if (volume := self._volume_of(pod))
        }

    def _report(self):
        running = self._running()
        for pod in self._all("Pod"):
            volume = running.get(name_of(pod))
            is_ready = volume is not None and not self._problems(volume)
            conditions = [{"type": "Ready", "status": str(is_ready)}]
            pod["status"] = {"conditions": conditions, "podIP": name_of(pod)}
            if self._volume_of(pod):
                pod["status"]["containerStatuses"] = [{"started": True, "state": {"running": {}}}]
            else:
                why = {"reason": "Unschedulable", "message": "0/3 nodes: 3 had untolerated taint"}
                conditions.append({"type": "PodScheduled", "status": "False", **why})

    # Storage nodes and supervisors.

    def _problems(self, volume):
        problems = [{"cause": "VolumeRewound", "detail": "it is old"}] * volume.is_rewound
        if volume.seal:
            problems.append({"cause": "VolumeSealed", "detail": "a recovery reads it"})
        return problems

    def _leading(self):
        """Return the incarnation of the supervisor that leads."""
        followed = max(self.followed.values(), default="")
        if not any(volume.incarnation == followed for volume in self._running().values()):
            return ""
        return followed if followed != self.served or self.has_majority else ""

    def _supervise(self):
        running = self._running()
        if self.served == FIRST and self.has_majority and not self.plan_id:
            for volume in running.values():
                volume.incarnation, volume.replicas = FIRST, 2
        latest = max((volume.incarnation for volume in running.values()), default="")
        self.followed = {
            uid: max(latest, self.followed.get(uid, ""))
            for uid in self.uids("Pod", naming.SUPERVISOR).values()
        }
        empty = [volume for volume in running.values() if not volume.incarnation]
        is_copying = self.states.get(self.plan_id) == "COPYING"
        has_sources = any(volume.seal == self.plan_id for volume in running.values())
        if leading := self._leading():
            self._has_led = self.followed
            for volume in empty:
                volume.incarnation, volume.replicas = leading, 1
            self._drain([volume for volume in running.values() if volume.incarnation == leading])
            if is_copying and leading == self.provisional and has_sources and not self.holds_copy:
                self.served, self.provisional, self.has_majority = leading, "", True
                self.states[self.plan_id] = "RECOVERED"
        elif is_copying and has_sources and empty and set(self.followed.values()) == {self.served}:
            self._waited += 1
            if len(empty) >= 3 or self._waited >= PATIENCE_STEPS:
                self._waited = 0
                self.provisional = successor_of(self.served, self.operators.now, "1" * 16)
                self._copied_plans[self.provisional] = self.plan_id
                for volume in empty:
                    volume.incarnation, volume.replicas = self.provisional, 2

    def _drain(self, members):
        if any(not volume.is_draining for volume in members):
            for volume in members:
                volume.replicas = max(0, volume.replicas - volume.is_draining)

    async def ask(self, address, method, path, members=None, *, seconds=0.0):
        running = self._running()
        if address.port == HEALTH_PORT:
            if (volume := running.get(address.host)) is None:
                raise SupervisorAway(address.host)
            return {
                "cluster_id": "u-1",
                "pod": address.host,
                "incarnation": volume.incarnation,
                "is_provisional": volume.incarnation > self.served,
                "seal": volume.seal,
                "is_accepted": volume.is_accepted,
                "problems": self._problems(volume),
            }
        self.writes += path.startswith(("/v1/nodes/", "/v1/deletions"))
        if not self._leading() and self.followed == self._has_led:
            # A leader that has lost its majority still tells what it sees.
            if method == "GET":
                return self._facts(running, max(self.followed.values())) | {"is_store_away": True}
            raise SupervisorRefused(503, "StoreAway", "the control store has no majority")
        if not self._leading() or (method != "GET" and self._is_dead):
            raise SupervisorAway(address.name)
        if method == "GET":
            return self._facts(running, self._leading())
        if path == "/v1/deletions":
            self.audited.append(members["evidence"])
        elif path.startswith("/v1/nodes/"):
            (volume,) = (found for found in running.values() if path.endswith(f"/{found.node_id}"))
            volume.is_draining = members["drain"]
        return {}

    def _facts(self, running, leading):
        pods = {name_of(pod): pod for pod in self._all("Pod")}
        nodes = [
            fake_cluster.node_line(name, label_of(pods[name], naming.ZONE_LABEL), volume.replicas)
            | {"node_id": volume.node_id, "draining": volume.is_draining}
            for name, volume in running.items()
            if volume.incarnation in (leading, "")
        ]
        own = self._copied_plans.get(leading)
        states = {own: self.states[own]} if own else {}
        return fake_cluster.pool_facts(
            "u-1",
            nodes,
            incarnation=leading,
            is_provisional=leading != self.served,
            partitions={
                "total": int(leading == self.served),
                "leaderless": 0,
                "lacking": len(self.lost_zones),
            },
            problems=[
                {"part": "storage", "pod": name, "zone": "", "node_id": volume.node_id} | problem
                for name, volume in running.items()
                if volume.incarnation == leading
                for problem in self._problems(volume)[:1]
            ],
            recoveries=[{"PlanId": plan_id, "State": state} for plan_id, state in states.items()],
        )
