"""A Table with `storage` finds its pool again. One real supervisor answers for the pool `music`."""

import pytest

from fake_cluster import pool_body
from model.objects import collect_garbage, delete, lose, restore
from real_supervisor import NAMESPACE
from stator_operator import naming
from stator_operator.kubernetes.kinds import new_object
from stator_operator.tables.object import owning_table
from table_stories import annotate_as_told, applied, event, look, prune, story

pytestmark = pytest.mark.long

OWN = {"pool": None, "storage": pool_body()["spec"]}


async def with_own_pool(kept, **spec):
    lose(kept.server, "StoragePool")
    kept.put_supervisor("music")
    claim = {
        "name": "data",
        "namespace": NAMESPACE,
        "labels": naming.labels("music", naming.STORAGE),
    }
    kept.server.put(new_object("PersistentVolumeClaim", claim, spec={}))
    return await applied(kept, **OWN, **spec)


def owners(kept):
    return {it["metadata"]["name"]: owning_table(it) for it in kept.server.of("StoragePool")}


@pytest.mark.parametrize("first", ["Table", "StoragePool", "StoragePool without annotations"])
@story
async def test_after_a_restore_in_either_order(kept, first):
    table_id = await with_own_pool(kept)
    if first.endswith("annotations"):
        del kept.server.of("StoragePool")[0]["metadata"]["annotations"]
    for body in sorted(
        lose(kept.server, "Table", "StoragePool"), key=lambda it: it["kind"] not in first
    ):
        restore(kept.server, [body])
        await look(kept)

    assert await applied(kept, **OWN) == table_id
    assert owners(kept) == {"music": kept.object()["metadata"]["uid"]}


@story
async def test_its_claims_say_whether_their_namespace_may_be_deleted(kept):
    await with_own_pool(kept)

    for policy in ("Delete", "Retain"):
        await applied(kept, **OWN, deletionPolicy=policy)
        await look(kept)

        (claim,) = kept.server.of("PersistentVolumeClaim")
        assert claim["metadata"]["annotations"]["stator.dev/deletion-policy"] == policy


def policy_of_claim(kept):
    (claim,) = kept.server.of("PersistentVolumeClaim")
    return claim["metadata"].get("annotations", {}).get("stator.dev/deletion-policy")


@pytest.mark.parametrize("has_pool", [True, False], ids=["background", "foreground"])
@story
async def test_they_say_retain_before_a_table_goes_whose_policy_has_just_changed(kept, has_pool):
    await with_own_pool(kept, deletionPolicy="Delete")
    await look(kept)
    kept.object()["spec"]["deletionPolicy"] = "Retain"
    delete(kept.server, kept.object())
    if not has_pool:
        lose(kept.server, "StoragePool")
    api, at_release = kept.reconcile.writer.api, []
    merge = api.merge_if_unchanged

    async def watched(body, patch):
        if "finalizers" in patch["metadata"]:
            at_release.append(policy_of_claim(kept))
        return await merge(body, patch)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(api, "merge_if_unchanged", watched)
        await look(kept)

    assert (at_release, policy_of_claim(kept)) == (["Retain"], "Retain")


@story
async def test_they_say_retain_if_the_table_stays_in_spite_of_its_policy(kept):
    await with_own_pool(kept, deletionPolicy="Delete", deletionProtectionEnabled=True)
    await look(kept)
    assert policy_of_claim(kept) == "Delete"

    await prune(kept)

    assert policy_of_claim(kept) == "Retain"


@story
async def test_a_table_of_another_name_does_not_take_a_pool_without_an_owner(kept):
    await with_own_pool(kept)
    lose(kept.server, "Table")
    restore(kept.server, lose(kept.server, "StoragePool"))
    kept.put_table(**OWN, tableName="Films")

    assert await look(kept) == "NameTaken"


@pytest.mark.parametrize(
    "policy, applies_first", [("Delete", True), ("Retain", True), ("Retain", False)]
)
@story
async def test_after_a_rename(kept, policy, applies_first):
    table_id = await with_own_pool(kept, deletionPolicy=policy)
    if applies_first:
        kept.put_table("songs", **OWN)
        assert [await look(kept, "songs") for _ in range(2)] == ["PoolStarts", "NameInUse"]
    await prune(kept)
    collect_garbage(kept.server)

    assert await applied(kept, "songs", **OWN) == table_id
    assert owners(kept) == {"music": kept.object("songs")["metadata"]["uid"]}


@story
async def test_a_table_that_is_restored_before_its_volumes_creates_no_empty_ones(kept):
    await with_own_pool(kept)
    lose(kept.server, "StoragePool", "PersistentVolumeClaim")
    restore(kept.server, lose(kept.server, "Table"))

    assert (await look(kept), owners(kept)) == ("TableMissing", {})
    annotate_as_told(kept.object(), event(kept, "TableMissing"))
    assert await look(kept) == "PoolStarts"
