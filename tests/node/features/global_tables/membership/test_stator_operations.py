"""Stator's own operations, as `stator regions` asks and prints them."""

import asyncio
import json
import re

import pytest

from stator_core.errors import DynamoDBError
from stator_node.cli import commands
from stator_node.cli.endpoint import Refused
from stator_node.cli.global_tables.actions import carry_out
from support.global_tables.virtual_regions import in_regions, linked, strongly_linked, together


async def command(region, capsys, words):
    """The command does not await, so a first run only finds out what it asks."""
    settings, asked = commands.parse(["regions", *words.split()]), []

    def call(operation, members):
        asked.append((operation, {"TableName": None} | members))
        if isinstance(answer, str):
            raise Refused(answer)
        return answer

    answer = ""
    carry_out(settings, call)
    try:
        answer = await region.call(asked[0][0], **asked[0][1])
    except DynamoDBError as error:
        answer = str(error)
    capsys.readouterr()
    return carry_out(settings, call), " ".join("".join(capsys.readouterr()).split())


@in_regions
async def test_any_region_evacuates_any_but_the_last(west, east, capsys):
    await linked(west, east)

    assert (await command(west, capsys, "evacuate west"))[1].endswith("Evacuated: west")
    await asyncio.sleep(2)
    code, text = await command(east, capsys, "status")
    assert (code, text.endswith("Evacuated: west")) == (0, True)
    for region, words in (("east", "no Region left"), ("north", "No table has a replica")):
        code, text = await command(east, capsys, f"evacuate {region}")
        assert (code, words in text) == (1, True)
    with pytest.raises(DynamoDBError, match="as a whole"):
        await east.steer("EVACUATE", "east")

    await command(east, capsys, "readmit west")
    await asyncio.sleep(2)
    assert "Evacuated" not in (await command(west, capsys, "status"))[1]


@in_regions
async def test_a_pause_outlives_a_restart_and_its_conflict_is_listed(west, east, capsys):
    assert await command(west, capsys, "status") == (0, "west has no global table.")
    await linked(west, east)
    await command(west, capsys, "pause east")
    await west.crash()
    for each in (west, east):
        await each.put("a", by=each.name)
        await asyncio.sleep(2)
    code, text = await command(west, capsys, "status")
    assert (code, "Music west ACTIVE here Music east ACTIVE paused 1 " in text) == (0, True)
    code, text = await command(east, capsys, "status --table Music")
    assert (code, "Music in west: PausedThere" in text) == (1, True)

    await command(west, capsys, "resume east --table Music")

    await asyncio.sleep(3)
    assert 'Z east {"pk": {"S": "a"}' in (await command(west, capsys, "conflicts Music"))[1]
    _, text = await command(east, capsys, "conflicts Music --output json")
    assert json.loads(text) == {"Conflicts": []}


@in_regions
async def test_only_another_member_is_given_up_and_it_hears_so(west, east, capsys):
    await linked(west, east)
    assert await command(west, capsys, "give-up moon") == (1, "No table has a replica in moon")
    assert "is this Region" in (await command(west, capsys, "give-up west"))[1]
    assert "Music west PLAIN" in (await command(west, capsys, "give-up east"))[1]
    await together(east)
    assert "Music in east: GivenUp" in (await command(east, capsys, "status"))[1]
    assert await east.held() == "a"


@in_regions
async def test_a_strong_table_shows_its_log_and_is_given_up_by_name(west, east, south, capsys):
    await strongly_linked(west, east, south, witness=south)
    code, text = await command(west, capsys, "status")
    assert code == 0
    assert re.search(r"STRONG LEADER WITNESS KEPT Music (west|east|south) south \d+$", text)
    assert "Name it with --table" in (await command(west, capsys, "give-up east"))[1]
    west.cut = {"east", "south"}
    for messages, code in (("east", 0), ("south", 1), ("south --accept-loss", 0)):
        assert (await command(west, capsys, f"give-up {messages} --table Music"))[0] == code
    await together(west)
