"""When a table of dead letters takes none, and which key it has."""

import asyncio

import pytest

from stator_core.features.triggers import dead_letters
from stator_core.model.tables.encryption import wanted_name
from stator_core.model.tables.owner import POOL
from stator_node.engine.tables import lifecycle
from support.encryption.any_keys import AnyKeys
from support.triggers.triggering import (
    AWAY,
    backlog,
    in_one_process,
    poisoned,
)

OWN_KEY = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "own"}


async def give_own_key(music):
    music.process.life.keys = AnyKeys()
    music.process.life.keys.selected = lambda table: table.changed(key_name=wanted_name(table))
    await music.call("UpdateTable", TableName="Music", SSESpecification=OWN_KEY)
    await music.until(lambda: music.table.status == "ACTIVE")


async def key_of_letters(music):
    await music.until(lambda: music.status.counts["DeadLetters"])
    await asyncio.sleep(3)
    return music.process.catalog.tables["Music.dead-letters"].key_name


@in_one_process
async def test_a_table_of_that_name_that_somebody_else_made_gets_no_dead_letter(music):
    await music.call("CreateTable", **dead_letters.definition("Music"))
    music.function.handler = poisoned(1)
    await backlog(music, 1, 2, retries=0, batch_size=1)

    await music.has_taken(2)
    assert not (await music.call("Scan", TableName="Music.dead-letters"))["Items"]
    assert len((await music.letters())[0]) == 1


@in_one_process
async def test_a_trigger_waits_while_others_have_both_names(music):
    names = dead_letters.Source.of(music.table).table_names
    for name in names:
        await music.call("CreateTable", **dead_letters.definition("Music") | {"TableName": name})
    music.function.handler = poisoned(1)
    await backlog(music, 1, 2, retries=0, batch_size=1)
    await asyncio.sleep(10)
    assert f"cannot be made: Table already exists: {names[1]}" in music.status.progress.problem

    await music.call("DeleteTable", TableName=names[1])
    await music.has_taken(2)
    assert not (await music.call("Scan", TableName=names[0]))["Items"]
    assert len((await music.letters())[0]) == 1


@in_one_process
async def test_dead_letters_are_the_pools_before_they_hold_the_items_of_two_owners(music):
    life, tables = music.process.life, music.process.catalog.tables
    life.owner_of_new, music.function.handler = lambda _: "red", poisoned(1, 2)
    life.save(music.table.changed(owner="red"))
    await backlog(music, 1, retries=0)
    await music.until(lambda: music.status.counts["DeadLetters"])

    life.save(music.table.changed(owner="blue"))
    await asyncio.sleep(3)
    assert (tables["Music.dead-letters"].owner, len((await music.letters())[0])) == ("red", 1)
    await music.put(2)
    await music.until(lambda: music.status.counts["DeadLetters"] == 2)

    assert tables["Music.dead-letters"].owner == POOL


@in_one_process
async def test_dead_letters_beyond_their_bound_are_dropped_and_counted(music):
    music.function.handler = poisoned(1, 2)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(dead_letters, "TABLE_BYTES_MAX", 100)
        await backlog(music, 1, retries=0)
        await music.until(lambda: music.status.counts["DeadLetters"])
        await asyncio.sleep(2)
        await music.put(2)
        await music.until(lambda: music.status.counts["Dropped"] == 1)
    assert len((await music.letters())[0]) == 1


@in_one_process
async def test_a_table_that_somebody_else_made_after_a_refused_creation_gets_none(music):
    music.function.handler = poisoned(1)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(lifecycle, "TABLES_MAX", 1)
        await backlog(music, 1, retries=0)
        await music.until(lambda: "cannot be made" in str(music.status.progress.problem))
    await music.call("CreateTable", **dead_letters.definition("Music"))
    await asyncio.sleep(10)

    assert not (await music.call("Scan", TableName="Music.dead-letters"))["Items"]
    assert len((await music.letters())[0]) == 1


@in_one_process
async def test_dead_letters_get_the_key_that_their_source_is_given_later(music):
    music.function.handler = poisoned(1)
    await backlog(music, 1, retries=0)
    assert not await key_of_letters(music)

    await give_own_key(music)

    assert await key_of_letters(music) == "own"
    assert music.status.progress.problem is None


@in_one_process
async def test_the_dead_letters_of_a_deleted_table_get_its_key(music):
    await give_own_key(music)
    music.function.handler = lambda _: AWAY
    await backlog(music, 1, retries=0)
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)

    music.function.handler = poisoned(1)

    assert await key_of_letters(music) == "own"


@in_one_process
async def test_a_key_that_was_named_before_encryption_was_on_is_not_asked_for(music):
    await give_own_key(music)
    music.process.life.save(music.table.changed(key_name=""))
    music.function.handler = poisoned(1)

    await backlog(music, 1, retries=0)

    assert not await key_of_letters(music)


@in_one_process
async def test_dead_letters_keep_their_key_when_a_later_table_of_the_name_has_another(music):
    await give_own_key(music)
    music.function.handler = poisoned(1)
    await backlog(music, 1, retries=0)
    assert await key_of_letters(music) == "own"
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)

    await music.make_music(SSESpecification=OWN_KEY | {"KMSMasterKeyId": "other"})

    assert await key_of_letters(music) == "own"
