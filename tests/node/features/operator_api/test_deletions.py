"""The operator's word of a deleted volume reaches the audit."""

import pytest

from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.features.operator_api.deletions import CHARACTERS_MAX, note_volume
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_volume_needs_a_reason_which_is_bounded():
    deletions, events = DeletionLog(), {}
    deletions.audit = events.__setitem__
    members = {"volume": "data-a-0", "uid": "1", "evidence": "Some"}
    with pytest.raises(Refused, match="reason"):
        await note_volume(deletions, OperatorRequest("POST", ("deletions",), {}, members))

    members["reason"] = "x" * 10_000
    await note_volume(deletions, OperatorRequest("POST", ("deletions",), {}, members))

    event = events["StatorVolumeDropped"]
    assert (event["VolumeName"], len(event["Reason"])) == ("data-a-0", CHARACTERS_MAX)
