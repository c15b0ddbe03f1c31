"""A table of which 0.4.0 recorded only its object's uid stays with that object's namespace."""

import pytest

from real_supervisor import NAMESPACE
from shared_pool import Namespace, set_teams, team, with_two_teams
from stator_core.features.operator_api.specs.holder import Holder
from stator_operator.migrations.unrecorded_holders import UnrecordedHolders
from stator_operator.teams.shares import NotAllowed


@with_two_teams
async def test_no_team_takes_a_table_whose_spec_has_not_been_sent_again(kept, red, blue):
    set_teams(kept)
    await Namespace(kept, NAMESPACE).table("red.a")
    holders, sharing = kept.supervisor.wanted.holders, kept.observer.sharing
    holders.save("red.a", Holder(uid=holders.get("red.a").uid))
    kept.cluster.tables.save(kept.cluster.catalog.tables["red.a"].changed(owner=None))
    set_teams(kept, team("red"))
    (pool,) = kept.server.of("StoragePool")
    await sharing.check(pool, "red", "red.a")

    sharing.unrecorded_holders = UnrecordedHolders(sharing).of_pool

    with pytest.raises(NotAllowed, match=f"belongs to namespace {NAMESPACE}"):
        await sharing.check(pool, "red", "red.a")
    await sharing.check(pool, "red", "red.b")


@with_two_teams
async def test_its_table_and_its_backups_get_their_owner_from_its_object(kept, red, blue):
    await red.table("red.a")
    holders, tables = kept.supervisor.wanted.holders, kept.cluster.catalog.tables
    holders.save("red.a", Holder(uid=holders.get("red.a").uid))
    kept.cluster.tables.save(tables["red.a"].changed(owner=None))
    await kept.client("CreateBackup", TableName="red.a", BackupName="old")
    assert not (await kept.client("ListBackups", StatorTeam="red"))["BackupSummaries"]

    await red.table("red.a")

    assert tables["red.a"].owner == "red"
    (backup,) = (await kept.client("ListBackups", StatorTeam="red"))["BackupSummaries"]
    await red.backup("red.a")
    shown = await kept.client("DescribeBackup", BackupArn=backup["BackupArn"])
    assert shown["BackupDescription"]["BackupDetails"]["BackupStatus"] == "AVAILABLE"
