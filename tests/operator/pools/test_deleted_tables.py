"""The period and the teams reach the supervisor without a restart, and early purges get Events."""

from fake_cluster import FakeSupervisor
from pool_scenes import change, events, play
from stator_operator.pools.supervisor_client import SupervisorAway


class KeepingSupervisor(FakeSupervisor):
    def __init__(self, **purges):
        super().__init__()
        self.said = {"seconds": None, "bytes_by_node": {}, "early_purges": purges}
        self.puts, self.teams = 0, {}

    async def ask(self, address, method, path, members=None, *, seconds=0.0):
        if path == "/v1/teams":
            self.teams = members
            return {}
        if path != "/v1/deleted-tables":
            return await super().ask(address, method, path) | {
                "deleted_tables": self.said,
                "teams": self.teams,
            }
        self.puts += 1
        if self.puts == 1:
            raise SupervisorAway("the first request is lost")
        self.said |= {"seconds": members.get("seconds")}
        for each in members["announced"]:
            del self.said["early_purges"][each]
        return {}


async def switch_to(operators, supervisor):
    await operators.end()
    operators.supervisor = supervisor
    operators.begin()
    await operators.until_rest()


def test_the_period_changes_no_pod_and_reaches_only_a_supervisor_that_knows_it():
    async def scene(operators, server):
        def specs():
            return str(
                [each["spec"] for each in server.of("Deployment") + server.of("StatefulSet")]
            )

        await operators.until_rest()
        before = specs()
        change(server, keepDeletedSeconds=0, teams=[{"namespace": "red", "tablePrefix": "red."}])
        await operators.until_rest()  # This supervisor fails the test for any but GET /v1/pool.
        await switch_to(operators, newer := KeepingSupervisor())
        await operators.once()
        assert (newer.said["seconds"], newer.puts) == (0, 2)
        assert newer.teams == {"red.": "red"}
        assert specs() == before

    play(scene)


def test_each_early_purge_gets_one_event():
    async def scene(operators, server):
        purge = {"table": "Music", "reason": "a disk was short"}
        await switch_to(operators, newer := KeepingSupervisor(one=purge, two=purge))
        assert events(server).count(("Warning", "PurgedEarly")) == 2
        assert not newer.said["early_purges"]

    play(scene)
