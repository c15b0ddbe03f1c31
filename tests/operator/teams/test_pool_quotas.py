"""Storage quotas reach the supervisor, and the pool says which quotas bite or do nothing."""

from fake_cluster import FakeSupervisor
from pool_scenes import change, events, play


class CountingSupervisor(FakeSupervisor):
    def __init__(self):
        super().__init__()
        self.quotas = {"settings": {}, "exceeded": ["red"]}

    async def ask(self, address, method, path, members=None, *, seconds=0.0):
        if path == "/v1/quotas":
            self.quotas["settings"] = members
            return {}
        return await super().ask(address, method, path, members) | {"quotas": self.quotas}


def test_quotas_are_sent_and_announced():
    async def scene(operators, server):
        quota = {"storage": "1.5Ki", "readUnits": 5}
        change(server, teams=[{"namespace": "red", "tablePrefix": "red.", "quota": quota}])
        await operators.until_rest()
        assert ("Warning", "CapacityNotEnforced") in events(server)

        await operators.end()
        operators.supervisor = CountingSupervisor()
        operators.begin()
        await operators.until_rest()

        assert operators.supervisor.quotas["settings"] == {"bytes": {"red": 1536}, "exempt": []}
        assert ("Warning", "StorageQuotaExceeded") in events(server)

    play(scene)
