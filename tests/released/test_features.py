"""The first promise, with every feature on: what a release left in three Regions opens whole."""

from __future__ import annotations

import contextlib

import pytest

from released import answers, features, stores, story
from released.deployments import nobody_at
from released.features import CLUSTER, ENCRYPTED, Regions
from released.narrowings import narrowings
from released.releases import RELEASES, latest_in_ci, unpack

pytestmark = pytest.mark.parametrize("release", latest_in_ci(RELEASES[1:]))  # The first has none.


def test_the_folders_hold_the_records_of_every_feature(release, tmp_path):
    expected = unpack(release, "features", tmp_path)

    for name, found in expected["regions"].items():
        assert stores.meta_kinds(tmp_path / name) == set(found["kinds"])


def test_an_encrypted_region_serves_while_the_others_are_away(release, tmp_path):
    expected = unpack(release, "features", tmp_path)
    found = expected["regions"][ENCRYPTED]
    with Regions(tmp_path, expected["now"], [ENCRYPTED]) as regions:
        regions.start(None)

        local = [each for each in found["tables"] if each[1].get("TableName") == "Orders"]
        answers.assert_answered_alike(regions[ENCRYPTED].server, local)
        policies_hold(regions[ENCRYPTED], *found["credentials"])
        payments_are_whole(regions[ENCRYPTED].server, found["paid"])


@pytest.mark.long
@pytest.mark.timeout(300)
def test_all_regions_are_read_written_restored_and_verified(release, tmp_path):
    expected = unpack(release, "features", tmp_path)
    with nobody_at(expected["ports"]), Regions(tmp_path, expected["now"]) as regions:
        regions.start(None)
        regions[CLUSTER].settle()
        the_unsent_write_arrives(regions, expected["unsent"], expected["shared"])

        def check(name, deployment):
            found = expected["regions"][name]
            everything_is_answered_alike(deployment, found)
            policies_hold(deployment, *found["credentials"])
            payments_are_whole(deployment.server, found["paid"])
            the_archive_restores(deployment.server, found["restores"])

        regions.each(check)
        assert features.write_shared_tables(regions, 70) != expected["shared"]
        for name, found in expected["regions"].items():
            the_metrics_are_kept(regions, name, found["metrics"])
        regions[CLUSTER].settle()
        regions.each(lambda _, deployment: deployment.stop())
        regions.each(lambda name, deployment: deployment.verify(*regions.key_of(name)))


def the_unsent_write_arrives(regions, unsent, shared):
    now = features.wait_until_alike(regions)
    (arrived,) = (each for each in now["Global"] if each not in shared["Global"])
    assert arrived["bk"] == unsent["bk"]
    now["Global"].remove(arrived)
    assert now == shared


def the_metrics_are_kept(regions, name, then):
    """A metric shows its labels only with a series, and the costs get theirs after some seconds."""

    def lost():
        now = regions.metrics(name)  # Some metrics are not on the page without a series.
        return narrowings({k: v for k, v in then.items() if k in now}, now)

    with contextlib.suppress(AssertionError):
        story.wait_until(lambda: not lost(), "the metrics have their series")
    assert lost() == {}


def everything_is_answered_alike(deployment, found):
    def is_grown(operation, request, _):
        """By the write that was not sent yet."""
        return operation in ("Scan", "Query") and request["TableName"] == "Global"

    unchanged = [each for each in found["tables"] if not is_grown(*each)]
    answers.assert_answered_alike(deployment.server, unchanged)
    for service, operation, request, then in found["features"]:
        now = features.ask(deployment, service, operation, **request)
        assert answers.cut_to(then, now) == features.lasting(then), operation


def policies_hold(deployment, user, session):
    """Both may read and not write, and the table's own policy denies the user."""
    denied, put = "AccessDeniedException", {"TableName": "Credits", "Item": story.item(0)}
    for who, of_orders in ((user, denied), (session, None)):
        assert features.error_for(deployment, who, "Scan", TableName="Credits") is None
        assert features.error_for(deployment, who, "PutItem", **put) == denied
        assert features.error_for(deployment, who, "Scan", TableName="Orders") == of_orders


def payments_are_whole(server, paid):
    """No item stays locked, none is half paid, and a token is still known."""
    answers.call(
        server, "TransactWriteItems", **features.payment("once", ClientRequestToken="once")
    )
    for payer in paid:

        def is_paid(payer=payer):
            return not answers.error_of(server, "TransactWriteItems", **features.payment(payer))

        story.wait_until(is_paid, "the lock is gone")
    story.wait_until(
        lambda: features.counts(server, "Debits") == features.counts(server, "Credits"),
        "both halves",
    )
    counts = features.counts(server, "Debits")
    assert counts.pop("once") == 1
    assert {counts[payer] - paid[payer] for payer in paid} <= {1, 2}  # 2: one was under way


def the_archive_restores(server, restores):
    for operation, source, items in restores:
        if moment := source.get("RestoreDateTime"):
            story.wait_until_restorable(server, source["SourceTableName"], moment)
        answers.call(server, operation, TargetTableName=operation, **source)
        story.wait_until_done(server, [operation])
        assert story.items(server, operation) == items
