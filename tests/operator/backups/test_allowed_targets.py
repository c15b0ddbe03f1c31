"""A ScheduledExport writes only where its pool allows. For Triggers, see `test_urls.py`."""

import pytest

from real_supervisor import NAMESPACE, POOL, play
from resource_changes import an_object
from samples.sample_backups import body_of
from stator_operator.backups.allowed_targets import check_export
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.conditions import condition_of

ALLOWING = an_object("StoragePool", {"allowedTargets": ["s3://lake/exports", "s3://whole/"]})


@pytest.mark.parametrize("place", ["lake/exports", "lake/exports/", "lake/exports/a", "whole/"])
def test_a_prefix_is_allowed_with_all_below_it(place):
    bucket, _, prefix = place.partition("/")

    check_export({"s3Bucket": bucket} | ({"s3Prefix": prefix} if prefix else {}), ALLOWING)


@pytest.mark.parametrize("place", ["lake", "lake/exports-2", "whole-2/exports"])
def test_any_other_is_refused_with_the_entry_that_it_needs(place):
    bucket, _, prefix = place.partition("/")

    with pytest.raises(Blocked) as refused:
        check_export({"s3Bucket": bucket} | ({"s3Prefix": prefix} if prefix else {}), ALLOWING)
    assert f"add s3://{place} to spec.allowedTargets" in refused.value.message


def test_the_supervisor_is_not_asked_for_an_export_until_the_pool_allows_it():
    async def scene(kept):
        async def reason():
            return condition_of(await kept.look("ScheduledExport"), "Accepted")["reason"]

        kept.put_table()
        await kept.until_rest()
        kept.server.put(body_of("ScheduledExport"))
        assert await reason() == "TargetNotAllowed"

        pool = kept.server.objects["storagepools", NAMESPACE, POOL]
        pool["spec"]["allowedTargets"] = ["s3://lake"]
        assert await reason() in ("ClockWrong", "RecoveryOff")  # The supervisor has answered.

    play(scene, archive=True)
