"""The bound on a member's requests, and its silence while its host's lead is in doubt."""

import asyncio

from stator_node.features.global_tables.replication.receiver import BatchReceiver
from stator_node.features.global_tables.strong import hosted_member
from support.global_tables.virtual_regions import in_regions, refusal, strongly_linked


@in_regions
async def test_a_write_beyond_the_bound_is_not_begun(west, east, south, monkeypatch):
    await strongly_linked(west, east, south)
    monkeypatch.setattr(hosted_member, "REQUESTS_MAX", 1)

    _, said = await asyncio.gather(west.put("b"), refusal(west.put("c")))

    assert said == f"ServiceUnavailable: {hosted_member.TOO_MANY}"
    await west.put("d")
    assert await east.held() == "abd"


@in_regions
async def test_nothing_leaves_a_host_whose_lead_is_not_confirmed(west, east, south, monkeypatch):
    await strongly_linked(west, east, south)

    async def confirm(source):
        if source.table().replication.region == "west":
            await asyncio.Event().wait()

    monkeypatch.setattr(type(west.node.streams.source(west.table.identifier)), "confirm", confirm)

    await asyncio.sleep(1)
    heard, take = set(), BatchReceiver.take

    def noted(receiver, sender, body):
        heard.add(sender)
        return take(receiver, sender, body)

    monkeypatch.setattr(BatchReceiver, "take", noted)
    await asyncio.sleep(10)

    assert heard == {"east", "south"}
