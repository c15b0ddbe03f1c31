"""A Table follows the table that replaces its own, and nothing that deletes resumes unasked."""

import asyncio

import pytest

from real_supervisor import NAMESPACE, play
from stator_core.errors import ServiceUnavailable
from stator_core.features.operator_api.specs.table_objects import spec_of_body
from stator_operator.tables.object import ACCEPT_LOSS_ANNOTATION
from support.deleted_tables.replacing import replace_table
from support.table_bodies import create_body

PLAIN = spec_of_body(create_body())
EXPIRING = PLAIN | {"timeToLive": {"attributeName": "until", "enabled": True}}


def music(kept):
    return kept.cluster.catalog.tables["Music"]


def keep_only_what_is_archived(kept):
    """The supervisor is that of a new incarnation."""
    wanted = kept.supervisor.wanted
    offered = wanted.holders.archived().offer()
    wanted._forget("Music")
    wanted.holders._records.save({"Music": None})
    wanted.holders.archived().restore(offered)


@pytest.mark.parametrize("is_new_pool", [False, True])
def test_it_finds_the_new_table_whose_time_to_live_waits_for_a_person(is_new_pool):
    async def scene(kept):
        kept.put_table(**EXPIRING)
        await kept.until_rest()
        await kept.until(lambda: music(kept).expires_by == "until")
        if is_new_pool:
            keep_only_what_is_archived(kept)
        new = await replace_table(kept.cluster)

        await kept.until(lambda: kept.object()["status"]["tableId"] == new.table_id)
        await asyncio.sleep(2)
        await kept.until(lambda: kept.condition("Ready")[0] == "True")

        assert music(kept).expires_by is None
        status, reason, message = kept.condition("Accepted")
        assert (status, reason) == ("False", "ChangesWithheld") and "time to live" in message
        own = kept.object()["metadata"]
        accepted = {ACCEPT_LOSS_ANNOTATION: message.rpartition("=")[2]}
        await kept.api.annotate("Table", NAMESPACE, "music", own["uid"], accepted)
        await kept.until(lambda: music(kept).expires_by == "until")
        assert music(kept).table_id == new.table_id

    play(scene)


@pytest.mark.parametrize("is_new_pool", [False, True])
def test_a_pending_deletion_spares_the_new_table_and_the_backups(is_new_pool):
    def refuse(*_):
        raise ServiceUnavailable("it is being copied")

    async def scene(kept):
        kept.put_table(**PLAIN, deletionPolicy="Delete", backupsDeletionPolicy="Delete")
        await kept.until_rest()
        await kept.client("CreateBackup", TableName="Music", BackupName="winter")
        life = kept.cluster.tables
        life.carry_out = refuse
        await kept.api.delete("Table", NAMESPACE, "music", kept.object()["metadata"]["uid"])
        await kept.until(lambda: kept.condition("Accepted")[1] == "Postponed")
        del life.carry_out

        if is_new_pool:
            keep_only_what_is_archived(kept)
        new = await replace_table(kept.cluster)
        await asyncio.sleep(6)
        await kept.until(lambda: not kept.server.of("Table"))
        await asyncio.sleep(20)

        assert (music(kept).table_id, music(kept).status) == (new.table_id, "ACTIVE")
        assert len((await kept.client("ListBackups"))["BackupSummaries"]) == 1

    play(scene, archive=True)


def test_a_spec_that_has_lost_a_tag_since_the_records_of_a_new_pool_is_accepted():
    async def scene(kept):
        kept.put_table(**PLAIN, tags=[{"key": "class", "value": "secret"}])
        await kept.until_rest()
        keep_only_what_is_archived(kept)
        await replace_table(kept.cluster)
        kept.put_table(**PLAIN)
        await kept.until(lambda: not music(kept).tags)

    play(scene)


def test_a_later_deletion_deletes_the_new_table():
    async def scene(kept):
        kept.put_table(**PLAIN, deletionPolicy="Delete")
        await kept.until_rest()
        new = await replace_table(kept.cluster)
        await kept.until(lambda: kept.object()["status"]["tableId"] == new.table_id)
        await kept.api.delete("Table", NAMESPACE, "music", kept.object()["metadata"]["uid"])
        await kept.until(lambda: not kept.server.of("Table"))
        assert "Music" not in kept.cluster.catalog.tables

    play(scene)
