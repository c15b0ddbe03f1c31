"""A pool is born once, on the nodes that its claims name, and never again by itself."""

from dataclasses import dataclass, field

import pytest

from fake_api import FakeApi
from fake_cluster import FakeSupervisor, pool_body
from model.objects import lose, restore
from pool_scenes import change, condition, events, play, pool_of
from stator_core.engine.system_partition.birth import Birth
from stator_operator import naming
from stator_operator.pools.planning.birth import DISCARD_ANNOTATION
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

CLAIM = "PersistentVolumeClaim"
PODS = [f"default-zone-{number}-0" for number in (1, 2, 3)]


@dataclass
class Supervisors(FakeSupervisor):
    """Each claim's volume is a node. A supervisor's pod remembers the incarnation that it met."""

    server: FakeApi | None = None
    born: dict[str, str] = field(default_factory=dict)  # incarnations, by node id
    have_met: set[str] = field(default_factory=set)  # the uids of supervisors' pods
    silent: set[str] = field(default_factory=set)  # pods without an address
    births: list[str] = field(default_factory=list)
    takes_births: bool = True
    wipes: int = 0

    def nodes(self):
        claims = (claim["metadata"] for claim in self.server.of(CLAIM))
        found = {f"{own['uid']}.{self.wipes}": own["name"].removeprefix("data-") for own in claims}
        return {node_id: pod for node_id, pod in found.items() if pod not in self.silent}

    async def ask(self, address, method, path, members=None, *, seconds=0.0):
        nodes = self.nodes()
        pod_uid = self.server.objects["pods", "music", address.pod]["metadata"]["uid"]
        if incarnations := [self.born[node_id] for node_id in nodes if node_id in self.born]:
            self.have_met |= {pod["metadata"]["uid"] for pod in self.server.of("Pod")}
            answer = await super().ask(address, method, path, members)
            return answer | {"incarnation": max(incarnations)}
        if pod_uid in self.have_met:
            raise SupervisorAway("it does not lead")
        if path != "/v1/birth":
            raise SupervisorRefused(503, "Unborn", "the pool is not born yet")
        if method == "PUT":
            return self._give(Birth(members["incarnation"], tuple(members["nodes"])), nodes)
        waits = None if len(nodes) >= 3 else "too few zones"
        return {
            "cluster_id": self.cluster_id,
            "nodes": [{"node_id": node_id, "pod": pod} for node_id, pod in nodes.items()],
            "first_nodes": None if waits else sorted(nodes)[:3],
            "waits": waits,
        }

    def _give(self, birth, nodes):
        assert records(self.server) == {" ".join((birth.incarnation, *birth.node_ids))}
        assert nodes.keys() >= set(birth.node_ids)
        if not self.takes_births:
            raise SupervisorAway("it was killed")
        self.births.append(birth.incarnation)
        self.born |= dict.fromkeys(birth.node_ids, birth.incarnation)
        return {"incarnation": birth.incarnation}


def records(server):
    claims = server.of(CLAIM)
    return {claim["metadata"]["annotations"].get(naming.BIRTH_ANNOTATION) for claim in claims}


def story(tell):
    """Play a story with the operator, the API server and the supervisors of an unborn pool."""

    async def scene(operators, server):
        await operators.end()
        operators.supervisor = Supervisors(server=server)
        operators.begin()
        await tell(operators, server, operators.supervisor)

    play(scene)


async def rounds(operators, count=5):
    for _ in range(count):
        await operators.once()


def do_as_told(server, message):
    name, _, value = message.split()[-1].partition("=")
    assert name == DISCARD_ANNOTATION
    pool_of(server)["metadata"].setdefault("annotations", {})[name] = value


@pytest.mark.parametrize("after", [False, True])
@pytest.mark.long
def test_a_pool_is_born_once_whatever_write_the_operator_is_killed_at(after):
    killed = []

    async def tell(operators, server, supervisors):
        await operators.once()
        killed.append(await operators.until_rest_killed_at(len(killed) + 1, after=after))

        (incarnation,) = supervisors.births
        assert records(server) == {incarnation} == {pool_of(server)["status"]["incarnation"]}

    while False not in killed:
        story(tell)
    assert len(killed) > 6


def test_a_new_pool_needs_no_further_step_and_warns_of_nothing():
    async def tell(operators, server, supervisors):
        await operators.until_rest()

        assert records(server) == set(supervisors.births) and len(supervisors.births) == 1
        assert condition(server, "Ready")[0] == "True"
        assert ("Warning", "VolumesLost") not in events(server)

    story(tell)


def test_no_pool_is_born_while_a_volume_may_have_data_unless_the_spec_has_no_pod_for_it():
    async def tell(operators, server, supervisors):
        supervisors.silent = {"default-zone-1-1"}
        change(server, podsPerZone=2)
        await rounds(operators)
        assert (supervisors.births, records(server)) == ([], {None})
        assert "deleting claim data-default-zone-1-1" in condition(server, "Progressing")[2]

        change(server, podsPerZone=1)
        await rounds(operators)
        assert len(supervisors.births) == 1

    story(tell)


def test_a_pool_that_is_made_again_or_restored_adopts_its_incarnation():
    async def tell(operators, server, supervisors):
        await operators.until_rest()
        for name in list(server.objects):
            if name[0] not in ("persistentvolumeclaims", "secrets"):
                server.remove(*name)
        for claim in server.of(CLAIM):  # as after a restore of etcd to before the birth
            del claim["metadata"]["annotations"][naming.BIRTH_ANNOTATION]
        server.put(pool_body())
        await operators.until_rest()

        assert records(server) == set(supervisors.births) and len(supervisors.births) == 1

    story(tell)


@pytest.mark.parametrize("loss", ["volumes", "claims", "volumes and objects", "amid the birth"])
def test_empty_volumes_get_a_second_birth_only_when_a_person_discards_the_first(loss):
    async def tell(operators, server, supervisors):
        supervisors.takes_births = loss != "amid the birth"
        await rounds(operators)
        (first,) = records(server)
        supervisors.takes_births, supervisors.births = True, []
        supervisors.wipes += 1
        if loss == "claims":
            lose(server, CLAIM)
        elif loss == "volumes and objects":
            restore(server, lose(server, "StoragePool", "Secret", CLAIM))
        lose(server, "Pod")
        await rounds(operators)
        assert supervisors.births == []
        _, reason, message = condition(server, "Accepted")
        assert reason == "VolumesLost" and ("Warning", reason) in events(server)

        do_as_told(server, message)
        await operators.until_rest()
        (second,) = supervisors.births
        assert records(server) == {second} and second not in first

        supervisors.wipes += 1  # The annotation is still there, and does not fit again.
        lose(server, "Pod")
        await rounds(operators)
        assert (supervisors.births, condition(server, "Accepted")[1]) == ([second], "VolumesLost")

    story(tell)


def test_a_birth_is_later_than_the_discarded_one_though_that_was_dated_ahead():
    ahead = "29990101T000000.000Z-0123456789abcdef"

    async def tell(operators, server, supervisors):
        do_as_told(server, f"annotating the pool {DISCARD_ANNOTATION}={ahead}")
        await operators.until_rest()
        assert supervisors.births[0] > ahead

    story(tell)


def test_supervisors_that_remember_a_discarded_incarnation_start_again():
    async def tell(operators, server, supervisors):
        await operators.until_rest()
        supervisors.wipes += 1
        await rounds(operators)
        assert len(supervisors.births) == 1

        do_as_told(server, condition(server, "StandbyReady")[2])
        await operators.until_rest()
        assert len(supervisors.births) == 2

    story(tell)


def test_an_incarnation_that_leads_is_not_discarded():
    async def tell(operators, server, supervisors):
        await operators.until_rest()
        pods = server.of("Pod")
        do_as_told(server, f"{DISCARD_ANNOTATION}={supervisors.births[0]}")
        await operators.until_rest()

        assert (records(server), server.of("Pod")) == (set(supervisors.births), pods)

    story(tell)


def test_a_discard_is_void_once_its_incarnation_has_led_again():
    async def tell(operators, server, supervisors):
        await operators.until_rest()
        do_as_told(server, f"{DISCARD_ANNOTATION}={supervisors.births[0]}")
        await operators.until_rest()
        pods = server.of("Pod")

        supervisors.silent = set(PODS)  # Nobody leads for a while.
        await rounds(operators)

        assert (records(server), server.of("Pod")) == (set(supervisors.births), pods)

    story(tell)


def test_a_survivor_that_is_late_is_waited_for_without_a_word_of_loss():
    async def tell(operators, server, supervisors):
        await operators.until_rest()
        change(server, podsPerZone=2)
        supervisors.silent = set(PODS)
        lose(server, "Pod")
        await rounds(operators)

        assert (len(supervisors.births), condition(server, "Accepted")[0]) == (1, "True")
        assert condition(server, "Progressing")[1] == "BirthWaits"

    story(tell)
