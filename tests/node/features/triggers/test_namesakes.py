"""Dead letters stay with their own table when a name changes hands, in virtual time."""

import asyncio

import pytest

from stator_core.features.access.authorization.copies import on_sources
from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.access.authorization.lookups import completed
from stator_core.features.access.authorization.triggers import READERS
from stator_core.model.tables.table import ResourcePolicy
from stator_node.features.deleted_tables.operations import KeptTableOperations
from support.access.access_policies import allow, deny, document, user
from support.access.required import lookup_of
from support.deleted_tables.replacing import replace_table
from support.triggers.triggering import AWAY, DAY, backlog, in_a_cluster, in_one_process, poisoned

LETTERS, NO_STREAM = "Music.dead-letters", {"StreamEnabled": False}


def bob(music):
    return user(music.role.life.account, allow())


def deny_bob(music):
    text = document(deny(Principal={"AWS": bob(music).arn}))
    labels = None, music.table.latest_stream_label
    policies = tuple(ResourcePolicy(text, "1", label) for label in labels)
    music.role.life.save(music.table.changed(policies=policies))


def is_allowed(music, needs):
    return not any(Evaluator(9).refusal(bob(music), need, {}) for need in needs)


def bob_may_scan(music, name):
    catalog = music.role.catalog
    lookup = lookup_of(*catalog.tables.values(), deleted=catalog.deleted.values)
    return is_allowed(music, on_sources([lookup.on_table("Scan", name)], lookup))


def bob_may_list(music):
    account, finders = music.role.life.account, music.role.finders
    needs = READERS["StatorListDeadLetters"]({"UUID": music.trigger.uuid}, lookup_of())
    found = {it.lookup: [*finders[it.lookup.kind](it.lookup.name)] for it in needs}
    return is_allowed(music, completed(needs, found, account))


async def delete(music, name):
    await music.call("DeleteTable", TableName=name)
    await music.until(lambda: name not in music.role.catalog.tables)


async def forget_deleted_tables(music):
    music.process.clock.ahead += 2 * DAY
    await music.until(lambda: not music.role.catalog.deleted, 600)


async def give_up(music, number):
    before = music.status.counts["DeadLetters"]
    music.function.handler = poisoned(number)
    await music.put(number)
    await music.until(lambda: music.status.counts["DeadLetters"] > before)


async def listed(music):
    return len((await music.ask("StatorListDeadLetters", UUID=music.trigger.uuid))["DeadLetters"])


@in_one_process
async def test_a_later_table_of_the_name_never_opens_the_letters_of_a_forgotten_one(music):
    deny_bob(music)
    music.function.handler = lambda _: AWAY
    await backlog(music, 1, retries=0)
    await delete(music, "Music")
    await music.make_music()
    music.function.handler = poisoned(1)
    await music.until(lambda: music.status.counts["DeadLetters"])
    assert not bob_may_scan(music, LETTERS)

    await forget_deleted_tables(music)

    assert not bob_may_scan(music, LETTERS)


async def a_later_table_of_the_name_has_letters_of_its_own(music):
    deny_bob(music)
    await music.add(retries=0)
    await give_up(music, 1)
    await delete(music, "Music")
    await music.make_music()

    await music.add(retries=0)
    await give_up(music, 2)

    own = f"Music.of-{music.table.table_id[:8]}.dead-letters"
    assert (bob_may_scan(music, LETTERS), bob_may_scan(music, own)) == (False, True)
    counts = [(await music.call("Scan", TableName=name))["Count"] for name in (LETTERS, own)]
    assert (counts, await listed(music)) == ([1, 1], 1)
    assert music.role.catalog.tables[own].expires_by == "expires"
    deny_bob(music)
    assert not bob_may_scan(music, own)


test_own_letters_in_one_process = in_one_process(a_later_table_of_the_name_has_letters_of_its_own)
test_own_letters_in_a_cluster = pytest.mark.long(
    in_a_cluster(a_later_table_of_the_name_has_letters_of_its_own)
)


async def delete_letters_and_give_up_another(music):
    """Returns what undeletes the first table of letters."""
    music.role.life.kept_seconds = lambda _: DAY
    await music.add(retries=0, batch_size=2)
    await give_up(music, 1)
    first = {"TableName": LETTERS, "TableId": music.role.catalog.tables[LETTERS].table_id}
    await delete(music, LETTERS)

    async def undelete():
        KeptTableOperations(music.role).undelete(first, music.role.caller)
        await asyncio.sleep(3)

    return undelete


@in_one_process
async def test_undeleted_letters_count_although_another_table_has_had_their_name(music):
    undelete = await delete_letters_and_give_up_another(music)
    await give_up(music, 2)
    await delete(music, LETTERS)

    await undelete()

    assert await listed(music) == 1
    await give_up(music, 3)
    music.function.handler = lambda _: None
    sent = await music.ask("StatorRedriveDeadLetters", UUID=music.trigger.uuid)
    assert (sent["Delivered"], music.function.numbers) == (2, [1, 3])


@in_one_process
async def test_the_letters_in_two_tables_of_one_source_are_sent_again_in_order(music):
    undelete = await delete_letters_and_give_up_another(music)
    await music.make_music(TableName=LETTERS)
    await give_up(music, 2)
    await give_up(music, 3)
    await delete(music, LETTERS)
    await undelete()
    await give_up(music, 4)
    await give_up(music, 5)
    music.function.handler, sent = lambda _: None, {"NextMarker": ""}

    while "NextMarker" in sent:
        page = {"UUID": music.trigger.uuid, "Marker": sent["NextMarker"]}
        sent = await music.ask("StatorRedriveDeadLetters", **page)

    assert (music.function.numbers, await listed(music)) == ([1, 2, 3, 4, 5], 0)


@pytest.mark.parametrize("is_denied", [True, False])
def test_a_table_that_is_forgotten_at_its_deletion_still_guards_its_letters(is_denied):
    async def story(music):
        if is_denied:
            deny_bob(music)
        await music.map(MaximumRetryAttempts=0)
        await give_up(music, 1)
        await music.call("UpdateTable", TableName="Music", StreamSpecification=NO_STREAM)
        await asyncio.sleep(3)
        music.process.clock.ahead += 2 * DAY
        await music.until(lambda: not music.process.streams.feeds, 600)

        await delete(music, "Music")
        await asyncio.sleep(3)

        assert not music.role.catalog.deleted
        assert (bob_may_list(music), await listed(music)) == (not is_denied, 1)

    in_one_process(story)()


@in_one_process
async def test_the_letters_of_a_trigger_whose_table_is_unknown_are_for_administrators(music):
    await music.map()
    assert bob_may_list(music)

    await music.change(table_id="forgotten by an earlier release")

    assert not bob_may_list(music)


@in_one_process
async def test_a_mapping_that_has_moved_is_judged_by_the_table_that_replaced_its_own(music):
    await music.map()
    await replace_table(music.process)
    await asyncio.sleep(3)
    assert bob_may_list(music)

    deny_bob(music)

    assert not bob_may_list(music)
    await delete(music, "Music")
    assert not bob_may_list(music)
