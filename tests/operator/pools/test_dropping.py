"""A claim is audited and then deleted, and the log has the reason."""

import logging

import pytest

from fake_cluster import FakeSupervisor
from pool_scenes import condition, play
from stator_operator import naming
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused


@pytest.mark.parametrize(
    "error, is_deleted",
    [
        (None, True),
        (SupervisorRefused(503, "StoreAway", "it does not lead"), False),
        (SupervisorAway(), False),
    ],
)
def test_a_volume_goes_only_once_the_supervisor_has_audited_that(error, is_deleted, caplog):
    class Auditing(FakeSupervisor):
        async def ask(self, address, method, *request, **options):
            answer = await super().ask(address, method, *request, **options)
            if method == "POST" and error:
                raise error
            return answer

    async def scene(operators, server):
        await operators.end()
        operators.supervisor = Auditing()
        operators.begin()
        await operators.until_rest()
        pod = server.objects["pods", "music", "default-zone-1-0"]
        pod["metadata"]["annotations"] = {naming.REPLACE_ANNOTATION: "true"}
        server.asked.clear()
        await operators.once()

        (record,) = operators.supervisor.audited
        text = f"{record['volume']} is deleted, because {record['reason']}"
        assert text.startswith("data-default-zone-1-0 is deleted, because a person asked")
        assert (f"claim music/{text}" in caplog.text) == is_deleted
        assert (text in condition(server, "Progressing")[2]) == is_deleted
        touched = {each.plural for each in server.writes} & {"pods", "persistentvolumeclaims"}
        assert len(touched) == 2 * is_deleted

    caplog.set_level(logging.INFO)
    play(scene)
