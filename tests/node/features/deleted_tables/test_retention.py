"""Kept tables go when their time is over, and no wrong clock hurries that."""

import orjson
import pytest

from stator_core.features.deleted_tables import bounds
from stator_core.features.quorum_recovery.copies import replaced
from support.deleted_tables.keeping_role import KeepingRole
from support.one_node import table_body
from support.table_bodies import NOW
from support.virtual_time import run

MINUTE, YEAR = "--keep-deleted-seconds=60", 365 * 86_400


@pytest.mark.parametrize("at_deletion, later", [(0, 0), (0, YEAR), (-YEAR, 0)])
def test_a_table_stays_for_its_period_though_the_clock_jumps(tmp_path, at_deletion, later):
    async def main():
        async with KeepingRole(tmp_path).running(MINUTE) as it:
            it.ahead = at_deletion
            await it.churn("Music")
            it.ahead = later
            assert await it.kept_after(59) == ["Music"]
            assert await it.kept_after(4) == []

    run(main())


def test_a_start_with_a_wrong_clock_or_without_the_flag_purges_nothing(tmp_path):
    async def main():
        async with KeepingRole(tmp_path).running(MINUTE) as it:
            await it.churn("Music")
        it.ahead = YEAR
        async with it.running():
            assert await it.kept_after(59) == ["Music"]
            assert await it.kept_after(4) == []

    run(main())


def test_a_table_that_is_deleted_again_gets_a_whole_period(tmp_path):
    async def main():
        async with KeepingRole(tmp_path).running(MINUTE) as it:
            await it.churn("Music")
            await it.kept_after(50)
            await it.call("StatorUndeleteTable", TableName="Music")
            await it.call("DeleteTable", TableName="Music")
            assert await it.kept_after(59) == ["Music"]
            assert await it.kept_after(4) == []

    run(main())


def test_nothing_is_looked_at_once_the_last_table_has_gone(tmp_path):
    async def main():
        async with KeepingRole(tmp_path).running(MINUTE) as it:
            await it.churn("Music")
            await it.kept_after(65)
            looks = it.disk_looks
            await it.kept_after(65)
            assert it.disk_looks == looks > 0

    run(main())


def test_sixty_tables_outlast_their_deleted_namesakes(tmp_path):
    names = [f"Table{number}" for number in range(60)]

    async def main():
        async with KeepingRole(tmp_path).running("--keep-deleted-seconds=3600") as it:
            await it.churn(*names, *names)
            assert sorted(await it.kept_after(100)) == sorted(names * 2)

    run(main())


def test_only_a_person_purges_a_table_that_is_kept_without_an_end(tmp_path, monkeypatch):
    monkeypatch.setattr(bounds, "TABLES_MAX", 0)

    async def main():
        async with KeepingRole(tmp_path).running(MINUTE) as it:
            await it.call("CreateTable", **table_body())
            it.role.catalog.save_deleted(replaced(it.role.catalog.tables["Music"], NOW))
            it.ahead = YEAR
            assert await it.kept_after(200) == ["Music"]
            [listed] = orjson.loads(await it.call("StatorListDeletedTables"))["DeletedTables"]
            assert listed["KeptUntilDateTime"] is None
            await it.call("StatorPurgeTable", TableName="Music")
            assert await it.kept_after(5) == []

    run(main())
