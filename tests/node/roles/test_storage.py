"""A problem that a feature notes in the storage role reaches the supervisor."""

from stator_core.problems import Cause
from support.engine.lone_pod import on_lone_pod


@on_lone_pod
async def test_the_node_reports_the_roles_problem_for_as_long_as_it_lasts(pod):
    cause = next(iter(Cause))
    pod.role.problems.set(cause, "what the feature saw")
    assert "what the feature saw" in str(pod.node.requests.report()["problems"])

    pod.role.problems.clear(cause)
    assert not pod.node.requests.report()["problems"]
