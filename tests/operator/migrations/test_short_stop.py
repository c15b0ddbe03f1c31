"""A pool of 0.5.0 under today's operator, on the fake API: it waits, is checked, and stops."""

import asyncio
import copy
import itertools
import os
import subprocess
import sys
from dataclasses import fields, replace
from datetime import timedelta

import pytest

from fake_api import refusal
from fake_cluster import KEY, NOON, pool_body, settle
from pool_scenes import change, condition, events, play, pool_of
from released import releases
from samples.sample_pool import SETTINGS, a_pool
from stator_core.engine.system_partition.birth import incarnation_of_migrated
from stator_operator import naming
from stator_operator.kubernetes.conditions import condition_of, with_cause
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import has_labels
from stator_operator.migrations.checks import CHECK, VALID_SECONDS
from stator_operator.migrations.reconcile import MigratingReconcile
from stator_operator.migrations.short_stop import FORCE_AFTER_SECONDS, GRACE_SECONDS
from stator_operator.objects.stateful_set import stateful_set

OLD, NEW = SETTINGS.image, "stator:new"
(LABEL,) = naming.MIN_RELEASE
ADDED = LABEL, naming.BIRTH_ANNOTATION, "incarnation"
WORKLOADS = ("StatefulSet", "Deployment")
STORAGE_POD = "pods", "music", "default-zone-1-0"
PASSED = {"state": {"terminated": {"exitCode": 0, "finishedAt": NOON.isoformat()}}}


def as_of_0_5_0(value):
    """An object without what 0.6.0 has added."""
    if isinstance(value, list):
        return [as_of_0_5_0(each) for each in value]
    if isinstance(value, dict):
        return {name: as_of_0_5_0(each) for name, each in value.items() if name not in ADDED}
    return value


class OldPool:
    """Pools of 0.5.0, and their kubelets. `result` is the status that each check gets."""

    def __init__(self, operators, server):
        self.operators, self.server = operators, server
        self.result, self.namespaces = PASSED, ["music"]

    def start_operator(self, allowed_stop="0.6.0"):
        self.operators.begin()
        plain = self.operators.reconcile
        given = {each.name: getattr(plain, each.name) for each in fields(plain) if each.init}
        given["settings"] = replace(SETTINGS, image=NEW)
        self.operators.reconcile = MigratingReconcile(**given, allowed_stop=allowed_stop)

    def make_old(self):
        for name, body in self.server.objects.items():
            self.server.objects[name] = as_of_0_5_0(body)
        self.settle()

    def settle(self):
        settle(self.server)
        for pod in self.server.of("Pod"):
            labels = pod["metadata"]["labels"]
            if labels[naming.COMPONENT_LABEL] == CHECK:
                pod["status"] = {"containerStatuses": [{"name": CHECK, **self.result}]}
            else:  # Gateways and supervisors share a machine without a volume.
                pod["spec"].setdefault("nodeName", labels.get(naming.ZONE_LABEL, "other"))

    async def run(self, rounds):
        for _ in range(rounds):
            for namespace in self.namespaces:
                await self.operators.reconcile(replace(KEY, namespace=namespace))
            self.settle()
            self.operators.now += 30

    def checks(self):
        return [
            it for it in self.server.of("Pod") if has_labels(it, {naming.COMPONENT_LABEL: CHECK})
        ]

    def serving(self):
        """All workloads, claims and pods but the checks'."""
        kinds = (*WORKLOADS, "Pod", "PersistentVolumeClaim")
        found = [each for kind in kinds for each in self.server.of(kind)]
        return copy.deepcopy([each for each in found if each not in self.checks()])

    def images(self, namespace="music"):
        pods = (it for it in self.server.of("Pod") if it["metadata"]["namespace"] == namespace)
        return {it["spec"]["containers"][0]["image"] for it in pods if it not in self.checks()}

    def claims(self):
        return {each["metadata"]["uid"] for each in self.server.of("PersistentVolumeClaim")}

    def assert_upgraded(self):
        assert (self.images(), self.checks()) == ({NEW}, [])
        parts = (each for each in self.serving() if each["kind"] not in WORKLOADS)
        assert all(has_labels(each, naming.MIN_RELEASE) for each in parts)
        assert condition(self.server, "Ready")[0] == "True"
        assert not condition_of(pool_of(self.server), "Managed")


def with_old_pool(story, **spec):
    async def scene(operators, server):
        change(server, **spec)
        for _ in range(3):
            await operators.once()
        old = OldPool(operators, server)
        old.make_old()
        old.start_operator()
        await story(old)

    play(scene)


@pytest.mark.parametrize("allowed_stop", ["", "0.7.0"])
def test_without_consent_a_pool_is_left_alone_and_says_what_has_stopped(allowed_stop):
    async def story(old):
        async def ask(*asked, **_):
            raise AssertionError(f"an old pod was asked: {asked}")

        old.operators.supervisor.ask = ask
        change(old.server, podsPerZone=2)
        before = old.serving()
        old.start_operator(allowed_stop)
        await old.run(3)

        assert (old.serving(), old.checks()) == (before, [])
        assert await old.operators.reconcile.observer.supervisor("music", "default") is None
        assert condition(old.server, "Ready")[0] == "True"
        assert "set the chart's value allowStopFor to 0.6.0" in condition(old.server, "Stalled")[2]
        assert "revoked, no scheduled backup" in with_cause("it waits", pool_of(old.server))
        assert events(old.server).count(("Warning", "OldRelease")) == 1
        writes = len(old.server.writes)
        await old.run(1)
        assert len(old.server.writes) == writes

    with_old_pool(story)


def test_a_pool_that_waits_still_gets_its_certificate():
    async def story(old):
        old.server.remove("secrets", "music", "default-tls")
        old.start_operator("")
        await old.run(1)
        assert ("secrets", "music", "default-tls") in old.server.objects

    with_old_pool(story, tls={"issuedBy": "Operator"})


def test_each_volume_is_checked_read_only_with_its_keys_and_the_image_on_each_machine():
    async def story(old):
        old.result, before = {"state": {"running": {}}}, old.serving()
        await old.run(3)

        by_machine = {pod["spec"]["nodeName"]: pod["spec"] for pod in old.checks()}
        assert sorted(by_machine) == ["other", "zone-1", "zone-2", "zone-3"]
        assert {spec["containers"][0]["image"] for spec in by_machine.values()} == {NEW}
        (container,) = by_machine["zone-2"]["containers"]
        keys = "--encryption-key=/etc/stator/encryption-keys/keys"
        assert container["args"] == [
            "upgrade",
            "check",
            "--folder=/data/stator",
            "--may-be-missing",
            "--cluster-id=u-1",
            "--access-keys=/etc/stator/access-keys/access-keys",
            keys,
        ]
        assert {"name": "data", "mountPath": "/data", "readOnly": True} in container["volumeMounts"]
        claim = {"name": "data", "persistentVolumeClaim": {"claimName": "data-default-zone-2-0"}}
        assert claim in by_machine["zone-2"]["volumes"]
        assert old.serving() == before
        assert condition(old.server, "Reconciling")[1] == "UpgradeChecks"

    with_old_pool(story, encryption={"keysSecretName": "keys"})


def test_old_pods_go_at_once_and_past_their_budgets_before_any_new_one_comes():
    async def story(old):
        claims, pods, seen = old.claims(), len(old.server.of("Pod")), []
        old.server.happens = lambda _: seen.append(old.images())
        start = len(old.server.writes)
        await old.run(7)

        old.assert_upgraded()
        assert (old.claims(), {OLD, NEW} in seen) == (claims, False)
        of_pods = [it for it in old.server.writes[start:] if it.plural == "pods" and it.name]
        stops = [
            (it.method, it.sent["gracePeriodSeconds"]) for it in of_pods if CHECK not in it.name
        ]
        assert stops == [("DELETE", GRACE_SECONDS)] * pods
        assert not condition_of(pool_of(old.server), "Upgrading")

    with_old_pool(story)


FAILED = {"exitCode": 1, "message": "INFO opening\nstator: a key is missing\nstator: so is a file"}
UNKNOWN = {"exitCode": 2, "message": "usage: stator\nstator upgrade: invalid choice: 'check'"}


@pytest.mark.parametrize(
    "result, said",
    [
        ({"state": {"terminated": FAILED}}, "fails: a key is missing; so is a file"),
        ({"state": {"running": {}}, "lastState": {"terminated": UNKNOWN}}, "invalid choice"),
        ({"state": {"waiting": {"reason": "ErrImagePull"}}}, "ErrImagePull"),
    ],
)
def test_a_check_that_fails_stops_nothing_until_it_passes(result, said):
    async def story(old):
        old.result, before = result, old.serving()
        await old.run(3)
        assert old.serving() == before
        assert condition(old.server, "Accepted")[:2] == ("False", "UpgradeRefused")
        assert said in condition(old.server, "Upgrading")[2]

        old.result = PASSED
        await old.run(7)
        old.assert_upgraded()

    with_old_pool(story)


def annotate(name, annotation):
    def hurt(server):
        server.objects[name]["metadata"]["annotations"] = {annotation: "true"}

    return hurt


def add_claim_of_0_1(server):
    claim = copy.deepcopy(server.of("PersistentVolumeClaim")[0])
    labels = naming.selector("default", naming.SUPERVISOR)
    claim["metadata"] |= {"name": "data-default-supervisor-0", "uid": "s", "labels": labels}
    server.put(claim)


def delete_claims(server):
    """Kubernetes keeps each only until its pod has ended."""
    for claim in server.of("PersistentVolumeClaim"):
        claim["metadata"]["deletionTimestamp"] = NOON.isoformat()
        claim["metadata"]["finalizers"] = ["kubernetes.io/pvc-protection"]


OBSTACLES = {
    "is being deleted": delete_claims,
    "disk=new": lambda server: change(server, nodeSelector={"disk": "new"}),
    "is fenced": annotate(STORAGE_POD, naming.FENCED_ANNOTATION),
    "-0 has the annotation": annotate(STORAGE_POD, naming.MAINTENANCE_ANNOTATION),
    "the pool has": annotate(("storagepools", "music", "default"), naming.MAINTENANCE_ANNOTATION),
    "does not serve": lambda server: server.objects[STORAGE_POD].pop("status"),
    "lacks a pod": lambda server: server.remove(*STORAGE_POD),
    "is suspended": lambda server: change(server, suspend=True),
    "spec.image keeps": lambda server: change(server, image=OLD),
    "control store of 0.1": add_claim_of_0_1,
    "no ServiceAccount": lambda server: change(server, serviceAccountName="missing"),
    "default-pool-key": lambda server: server.remove("secrets", "music", "default-pool-key"),
}


@pytest.mark.parametrize("said", OBSTACLES)
def test_a_pool_that_is_not_fit_is_not_stopped_though_its_checks_have_passed(said):
    async def story(old):
        await old.run(1)
        OBSTACLES[said](old.server)
        before = [each for each in old.serving() if each["kind"] != "PersistentVolumeClaim"]
        await old.operators.reconcile(KEY)

        assert [each for each in old.serving() if each["kind"] != "PersistentVolumeClaim"] == before
        assert not any(has_labels(each, naming.MIN_RELEASE) for each in old.serving())
        assert old.checks() == [], "they would hold a claim that a person deletes"
        status, reason, message = condition(old.server, "Upgrading")
        assert (status, reason) == ("False", "UpgradeRefused")
        assert said in message

    with_old_pool(story)


@pytest.mark.parametrize("why", ["age", "image", "machine"])
def test_a_result_counts_only_while_it_is_fresh_and_for_its_image_and_machine(why):
    async def story(old):
        await old.run(1)
        if why == "age":
            old.operators.reconcile.wall = lambda: NOON + timedelta(seconds=VALID_SECONDS)
        elif why == "image":
            change(old.server, image="stator:other")
        else:
            old.server.objects[STORAGE_POD]["spec"]["nodeName"] = "elsewhere"
        await old.run(1)
        assert condition(old.server, "Upgrading")[:2] == ("False", "UpgradeChecks")

    with_old_pool(story)


def test_a_pool_is_upgraded_with_a_node_selector_that_all_its_storage_pods_have():
    async def story(old):
        change(old.server, nodeSelector={"disk": "fast"})
        await old.run(7)
        old.assert_upgraded()

    with_old_pool(story, nodeSelector={"disk": "fast", "rack": "1"})


def test_the_checks_of_a_wrong_image_leave_their_quota_to_those_of_the_right_one():
    async def story(old):
        def quota(asked):
            is_full = (asked.method, asked.plural) == ("POST", "pods") and len(old.checks()) >= 4
            return refusal(403, "Forbidden", "exceeded quota") if is_full else None

        old.server.answers = quota
        old.result = {"state": {"waiting": {"reason": "ErrImagePull"}}}
        change(old.server, image="stator:mistyped")
        await old.run(2)
        assert len(old.checks()) == 4

        old.result = PASSED
        change(old.server, image=NEW)
        await old.run(8)
        old.assert_upgraded()

    with_old_pool(story)


def test_a_pod_on_a_dead_machine_holds_the_start_up_only_briefly():
    async def story(old):
        await old.run(2)
        pod = old.server.objects[STORAGE_POD]
        deadline = (NOON + timedelta(seconds=60)).isoformat()
        pod["metadata"] |= {"deletionTimestamp": deadline, "deletionGracePeriodSeconds": 60}
        await old.run(3)
        assert (old.server.of("Pod"), old.server.of("StatefulSet")) == ([pod], [])
        assert "default-zone-1-0 has not ended" in condition(old.server, "Upgrading")[2]
        assert condition(old.server, "Finalized")[2] == "the data has format level 4"

        old.operators.reconcile.wall = lambda: NOON + timedelta(seconds=FORCE_AFTER_SECONDS)
        await old.run(4)
        old.assert_upgraded()

    with_old_pool(story)


@pytest.mark.parametrize("allowed_stop", ["", "0.6.0"])
def test_old_volumes_under_a_new_pool_get_pods_only_with_consent_and_after_checks(allowed_stop):
    async def story(old):
        for name in list(old.server.objects):
            if name[0] in ("pods", "statefulsets", "deployments", "storagepools"):
                old.server.remove(*name)
        body = pool_body()
        old.server.put(body | {"metadata": body["metadata"] | {"uid": "again"}})
        old.start_operator(allowed_stop)
        await old.run(1)
        assert (old.images(), len(old.checks())) == (set(), 3 if allowed_stop else 0)
        assert pool_of(old.server)["status"]["hasTables"]
        await old.run(6)
        assert old.images() == ({NEW} if allowed_stop else set())
        assert pool_of(old.server)["status"]["clusterId"] == "u-1"

    with_old_pool(story)


def test_pools_stop_one_at_a_time():
    async def story(old):
        for (_, namespace, _), body in list(old.server.objects.items()):
            own = body["metadata"] | {"namespace": "films"}
            if namespace == "music":
                old.server.put(body | {"metadata": own})
        old.namespaces = ["music", "films"]
        old.operators.supervisor.lacking = 1
        await old.run(7)
        assert (old.images(), old.images("films")) == ({NEW}, {OLD})
        queued = condition_of(old.server.objects["storagepools", "films", "default"], "Upgrading")
        assert "the turn of pool music/default" in queued["message"]
        old.operators.supervisor.lacking = 0
        await old.run(7)
        assert old.images("films") == {NEW}

    with_old_pool(story)


def test_a_storage_class_that_was_changed_meanwhile_is_not_forgotten():
    async def story(old):
        volume = pool_of(old.server)["spec"]["volume"]
        change(old.server, volume=volume | {"storageClassName": "other"})
        await old.run(2)
        for claim in old.server.of("PersistentVolumeClaim"):
            assert naming.FORMER_TEMPLATE_ANNOTATION in claim["metadata"]["annotations"]

    with_old_pool(story)


def test_old_volumes_count_as_born_before_any_new_pod_starts():
    async def story(old):
        await old.run(2)
        assert NEW not in old.images()
        claims = (claim["metadata"] for claim in old.server.of("PersistentVolumeClaim"))
        births = {own["annotations"].get(naming.BIRTH_ANNOTATION) for own in claims}
        assert births == {incarnation_of_migrated("u-1")}

    with_old_pool(story)


def test_a_pod_that_a_person_has_made_does_not_make_a_pool_old():
    async def story(old):
        await old.run(7)
        labels = naming.selector("default", naming.GATEWAY)
        own = {"name": "debug", "namespace": "music", "labels": labels}
        old.server.put({"apiVersion": "v1", "kind": "Pod", "metadata": own, "spec": {}})
        await old.operators.reconcile(KEY)
        assert ("pods", "music", "debug") in old.server.objects

    with_old_pool(story)


@pytest.mark.long
def test_an_operator_that_is_killed_at_any_write_leaves_a_pool_that_serves_or_goes_on():
    """Its successor has no consent, so it may finish a stop that was decided, and begin none."""

    async def story(old):
        await old.run(1)  # The checks have passed.
        start, claims, ends = copy.deepcopy(old.server.objects), old.claims(), []
        for number in itertools.count(1):
            old.server.objects = copy.deepcopy(start)
            old.start_operator()
            last = len(old.server.writes) + number
            task = asyncio.ensure_future(old.run(2))

            def kill(_, last=last, task=task):
                if len(old.server.writes) >= last:
                    task.cancel()
                    return refusal(503, "Killed")
                return None

            old.server.answers = kill
            (ending,) = await asyncio.gather(task, return_exceptions=True)
            old.server.answers = lambda _: None
            if ending is None:
                break
            assert isinstance(ending, asyncio.CancelledError | ApiError)
            old.settle()
            before = old.serving()
            old.start_operator("")
            await old.run(4)
            ends.append(any(has_labels(each, naming.MIN_RELEASE) for each in before))
            if ends[-1]:
                old.assert_upgraded()
            else:
                assert (old.serving(), old.images(), old.checks()) == (before, {OLD}, [])
            assert old.claims() == claims
        assert (ends[0], ends.count(True) > 15) == (False, True)

    with_old_pool(story)


@pytest.mark.long
def test_a_new_pool_with_the_image_of_0_5_0_gets_no_data():
    (container,) = stateful_set(a_pool(), "zone-1", 1)["spec"]["template"]["spec"]["containers"]
    code = "import sys; from stator_node.cli.commands import parse; parse(sys.argv[1:])"
    variables = os.environ | releases.environment(releases.LATEST)
    words = [sys.executable, "-c", code, *container["args"]]

    done = subprocess.run(words, env=variables, capture_output=True, text=True, check=False)

    assert "unrecognized arguments: --needs-format-level" in done.stderr
