"""A pool whose spec names what cannot be or is not there, or names no zones."""

from __future__ import annotations

from fake_api import FakeApi
from fake_cluster import Operators
from pool_scenes import change, condition, events, play, pool_of


def test_a_stored_name_that_is_a_path_is_told_and_never_asked_for() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        await operators.until_rest()
        gateway = pool_of(server)["spec"]["gateway"]
        change(server, gateway=gateway | {"tlsSecretName": "../../team-b/secrets/x"})
        server.asked.clear()
        for _ in range(3):
            await operators.once()

        assert "team-b" not in str([(it.namespace, it.name, it.part) for it in server.asked])
        assert not [each for each in server.asked if each.name == ".."]
        status, reason, message = condition(server, "NamesValid")
        assert (status, reason) == ("False", "InvalidName")
        assert message.startswith("spec.gateway.tlsSecretName is")
        assert events(server).count(("Warning", "InvalidName")) == 1

        change(server, gateway=gateway)
        await operators.until_rest()
        assert "NamesValid" not in str(pool_of(server)["status"])

    play(scene)


def test_no_pod_is_stopped_for_a_service_account_that_is_not_there() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        await operators.until_rest()
        change(server, serviceAccountName="backups")
        for _ in range(3):
            await operators.once()
        assert condition(server, "Accepted")[:2] == ("False", "ServiceAccountMissing")
        assert ("Warning", "ServiceAccountMissing") in events(server)
        assert "backups" not in str(server.of("StatefulSet"))

        metadata = {"name": "backups", "namespace": "music"}
        server.put({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata})
        await operators.until_rest()
        pods = [each for each in server.of("Pod") if "-zone-" in each["metadata"]["name"]]
        assert {each["spec"]["serviceAccountName"] for each in pods} == {"backups"}

    play(scene)


def test_a_pool_without_zones_gets_those_of_the_nodes() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        spec = pool_of(server)["spec"]
        zones = spec.pop("zones")
        await operators.once()
        assert condition(server, "Accepted")[:2] == ("False", "ZonesUnknown")
        assert server.of("StatefulSet") == []

        for zone in zones:
            metadata = {"name": zone, "namespace": "", "labels": {spec["zoneKey"]: zone}}
            server.put({"apiVersion": "v1", "kind": "Node", "metadata": metadata})
        await operators.once()
        await operators.until_rest()
        assert pool_of(server)["spec"]["zones"] == zones
        assert condition(server, "Ready")[0] == "True"

    play(scene)
