"""StatorUpdateLogLevel's members, and the naming of processes that a round does not reach."""

import asyncio
import json
from types import SimpleNamespace

import pytest

from stator_core.errors import DynamoDBError
from stator_node.engine.cluster_client.node_report import LogRound, NodeReport
from stator_node.features.log_level import operations
from stator_node.features.log_level.operations import LogLevels, change_of
from support import virtual_time


def test_a_change_lasts_a_quarter_of_an_hour_unless_it_says_otherwise():
    assert change_of({"Level": "debug"}) == ("debug", 900)
    assert change_of({"Level": "error", "Minutes": 2}) == ("error", 120)


@pytest.mark.parametrize(
    "level, minutes", [(None, 1), ("loud", 1), (1, 1), ("info", 0), ("info", 1441)]
)
def test_wrong_members_are_refused(level, minutes):
    with pytest.raises(DynamoDBError):
        change_of({"Level": level, "Minutes": minutes})


def test_silent_processes_are_named_in_time_and_rounds_only_grow():
    later = NodeReport(log_round=LogRound(10**15))
    reports, asked = {"well": later, "silent": later, "unheard": NodeReport()}, {}

    async def ask(node_id, _code, body, _seconds):
        asked[node_id] = json.loads(body)["round"]
        answer = {"states": [{"Name": "well", "Host": "h"}], "linked": ["own", "gateway-1"]}
        return answer if node_id == "well" else None

    async def run():
        time = asyncio.get_running_loop().time
        nodes = {
            it: SimpleNamespace(
                node_id=it, pod="", report=reports[it], has_reported=it != "unheard"
            )
            for it in reports
        }
        links = SimpleNamespace(hello=SimpleNamespace(sender_id="own"))
        view, began = SimpleNamespace(nodes=nodes, links=links, ask=ask), time()
        answer = await LogLevels(SimpleNamespace(now=time, monotonic=time), view).ask_all(None)
        assert time() - began < 3
        return json.loads(answer)

    assert {it["Name"]: it["Reason"] for it in virtual_time.run(run())["NotReached"]} == {
        "silent": operations.SILENT,
        "unheard": operations.SILENT,
        "gateway-1": operations.SILENT,
    }
    assert asked == {"well": 10**15 + 1, "silent": 10**15 + 1}
