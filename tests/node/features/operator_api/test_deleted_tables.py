"""The operator sets the period, and hears of early purges."""

import pytest

from stator_core.features.deleted_tables import bounds
from stator_node.features.operator_api.deleted_tables import OperatorDeletedTables
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from support.deleted_tables.keeping_role import KeepingRole
from support.virtual_time import run


def put(api, **members):
    usual = {"seconds": 600, "announced": []}
    return api.put(OperatorRequest("PUT", ("deleted-tables",), members=usual | members))


def test_a_successor_has_the_period_and_the_purges(tmp_path, monkeypatch):
    monkeypatch.setattr(bounds, "TABLES_MAX", 5)

    async def main():
        async with KeepingRole(tmp_path).running() as it:
            await put(OperatorDeletedTables(it.role, it.keeping))
        async with it.running():
            api = OperatorDeletedTables(it.role, it.keeping)
            await it.churn("First", "red.a", *["Music"] * 4)
            assert api.facts()["deleted_tables"]["seconds"] == 600
            assert set(await it.kept_after(65)) == {"red.a", "Music"}
        async with it.running():
            api = OperatorDeletedTables(it.role, it.keeping)
            purges = api.facts()["deleted_tables"]["early_purges"]
            assert [each["table"] for each in purges.values()] == ["First"]
            await put(api, announced=[*purges, "unknown"])
            assert not api.facts()["deleted_tables"]["early_purges"]

    run(main())


def test_wrong_members_are_refused(tmp_path):
    async def main():
        async with KeepingRole(tmp_path).running() as it:
            await put(api := OperatorDeletedTables(it.role, it.keeping), seconds=0)
            for wrong in {"seconds": -1}, {"announced": "a"}, {"announced": [1]}:
                with pytest.raises(Refused, match=next(iter(wrong))):
                    await put(api, **wrong)
            assert it.role.life.kept_seconds("JOB_ENDED") == 0

    run(main())


def test_a_new_pool_keeps_tables_for_its_predecessors_period(tmp_path):
    async def main():
        async with KeepingRole(tmp_path / "former").running() as former:
            await put(OperatorDeletedTables(former.role, former.keeping))
            async with KeepingRole(tmp_path / "new").running() as new:
                api = OperatorDeletedTables(new.role, new.keeping)
                assert api.facts()["deleted_tables"]["seconds"] != 600

                api.inherit(former.role.store)

                assert api.facts()["deleted_tables"]["seconds"] == 600

    run(main())
