"""What the context finds in descriptors, and which errors it lets clients see."""

import pytest

from stator_core.errors import InternalServerError
from stator_core.model.replicas.agreement import Agreement
from stator_node.features.global_tables.membership.context import RegionsContext, answering
from support.global_tables.virtual_regions import in_regions, linked


@in_regions
async def test_a_flag_names_an_endpoint_before_a_descriptor_does_and_a_key_one_replica(west, east):
    await linked(west, east)
    context = RegionsContext("west", {}, west.node.catalog, west.node.life, None, None, west)

    assert (context.endpoint("east"), context.endpoint("south")) == ("east:1", "")
    context.endpoints["east"] = "moved:2"
    assert context.endpoint("east") == "moved:2"
    assert context.replica("Music", Agreement.of(west.table).own)[0] is west.table
    assert context.replica("Music", Agreement.of(east.table).own) is None


def test_a_bug_is_logged_and_its_text_is_kept_from_the_client(caplog):
    with pytest.raises(InternalServerError) as raised, answering():
        raise KeyError("a detail")

    assert raised.value.message == "Internal server error"
    assert "a detail" in caplog.text
    caplog.clear()  # Otherwise this folder's check for logged bugs would fail.
