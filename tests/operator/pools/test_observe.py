"""A storage pod's own word reaches the pool's condition while no supervisor leads."""

import asyncio
from dataclasses import replace

from fake_api import FakeApi
from fake_cluster import KEY, FakeSupervisor, Operators, pool_body
from stator_core.problems import Cause
from stator_node.api.http.health_server import HealthServer
from stator_node.health import Health
from stator_node.processes.storage import UNREADY_WITH
from stator_operator.objects.pod import HEALTH_PORT
from stator_operator.pools.supervisor_client import SupervisorClient

POD = "default-zone-2-0"


class WithHealthPort(FakeSupervisor):
    """A real health server on loopback stands for that of every pod."""

    async def ask(self, address, *asked, **options):
        if address.port != HEALTH_PORT:
            return await super().ask(address, *asked, **options)
        health = Health()
        health.unready_with = UNREADY_WITH
        health.problems.set(Cause.VOLUME_REWOUND, "recover, or restore")
        server, client = HealthServer(health), SupervisorClient()
        await server.start("127.0.0.1", 0)
        try:
            return await client.ask(replace(address, host="127.0.0.1", port=server.port), *asked)
        finally:
            await client.close()
            await server.stop()


def test_a_rewound_volume_is_a_condition_and_an_event_and_is_kept():
    async def run():
        async with FakeApi() as server:
            server.put(pool_body())
            operators = Operators(server, WithHealthPort())
            operators.begin()
            await operators.until_rest()
            claims = server.of("PersistentVolumeClaim")
            operators.supervisor.lacking = None
            server.objects["pods", KEY.namespace, POD]["status"] |= {
                "conditions": [{"type": "Ready", "status": "False"}],
                "containerStatuses": [{"started": True, "state": {"running": {}}}],
            }

            await operators.once()
            await operators.end()

            conditions = server.of("StoragePool")[0]["status"]["conditions"]
            healthy = next(each for each in conditions if each["type"] == "Healthy")
            assert (healthy["status"], healthy["reason"]) == ("False", "VolumeRewound")
            assert healthy["message"].endswith(f"{POD}: recover, or restore")
            assert "VolumeRewound" in [each["reason"] for each in server.of("Event")]
            assert server.of("PersistentVolumeClaim") == claims

    asyncio.run(run())
