"""A machine counts as deleted by the PersistentVolume and the Nodes, never by a message."""

import pytest

from fake_api import refusal
from fake_cluster import FakeSupervisor
from pool_scenes import play
from stator_operator.kubernetes.kinds import new_object
from stator_operator.pools.machines import HOSTNAME_LABEL, SELECTED_NODE_ANNOTATION, machine_of

POD = "default-zone-1-0"


def volume(label, *values, terms=1, operator="In"):
    term = {"matchExpressions": [{"key": label, "operator": operator, "values": values}]}
    spec = {"nodeAffinity": {"required": {"nodeSelectorTerms": [term] * terms}}}
    return new_object("PersistentVolume", {"name": "pv", "namespace": ""}, spec=spec)


@pytest.mark.parametrize(
    "found, machine",
    [
        (volume(HOSTNAME_LABEL, "host"), (HOSTNAME_LABEL, "host")),
        (volume("driver.example/node", "m"), ("driver.example/node", "m")),
        (volume("driver.example/rack", "r"), None),
        (volume("topology.kubernetes.io/zone", "m"), None),
        (volume(HOSTNAME_LABEL, "m", "n"), None),
        (volume(HOSTNAME_LABEL, "m", terms=2), None),
        (volume(HOSTNAME_LABEL, "m", operator="NotIn"), None),
        ({"spec": {}}, None),
    ],
)
def test_only_a_volume_of_one_machine_names_it(found, machine):
    claim = {"metadata": {"annotations": {SELECTED_NODE_ANNOTATION: "m"}}}
    assert machine_of(claim, found) == machine


class FirstNodeSilent(FakeSupervisor):
    async def ask(self, *request, **options):
        answer = await super().ask(*request, **options)
        for node in answer.get("nodes", ())[:1]:
            node["state"] = "DEAD"
        return answer


@pytest.mark.parametrize(
    "name, hostname, may_list, audited",
    [
        ("other", "other", True, ["MachineDeleted"]),
        ("other", "other", False, []),
        ("other", "m", True, []),
        ("m", "other", True, []),
    ],
)
def test_a_volume_with_replicas_goes_only_with_its_node(name, hostname, may_list, audited):
    async def scene(operators, server):
        await operators.until_rest()
        await operators.end()
        operators.supervisor = FirstNodeSilent(lacking=2)
        operators.begin()
        claim = server.objects["persistentvolumeclaims", "music", f"data-{POD}"]
        claim["spec"]["volumeName"] = server.put(volume(HOSTNAME_LABEL, "m"))["metadata"]["name"]
        node = {"name": name, "namespace": "", "labels": {HOSTNAME_LABEL: hostname}}
        server.put(new_object("Node", node))
        if not may_list:
            server.answers = lambda it: refusal(403, "Forbidden") if it.plural == "nodes" else None
        unplaced = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
        unplaced["message"] = "1 node(s) had volume node affinity conflict."
        unplaced["lastTransitionTime"] = "2026-11-20T10:00:00Z"
        server.objects["pods", "music", POD]["status"]["conditions"] = [unplaced]
        await operators.once()
        operators.now += 1_800
        await operators.once()

        assert [each["evidence"] for each in operators.supervisor.audited] == audited
        uids = [each["metadata"]["uid"] for each in server.of("PersistentVolumeClaim")]
        assert (claim["metadata"]["uid"] in uids) == (not audited)

    play(scene)
