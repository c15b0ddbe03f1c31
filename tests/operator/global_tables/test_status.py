"""What a GlobalTable's status makes of the supervisor's answers."""

from datetime import UTC, datetime

import pytest

from samples.sample_regions import AP, EU, US, global_table_spec, strong_spec
from stator_operator.backups.outcome import status_of
from stator_operator.global_tables.status import outcome
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.event_reasons import changes


def body_of(names=(EU, US), **marked):
    return {"metadata": {"generation": 1}, "spec": global_table_spec(names, **marked)}


def lost(region, table_id):
    body = body_of(givenUp=region)
    body["spec"]["regions"][(EU, US).index(region)]["givenUpTableId"] = table_id
    return body


def strong(witness=None, **more):
    return body_of() | {"spec": strong_spec(witness) | more}


def link(**members):
    well = {"Name": US, "State": "ACTIVE", "Paused": False, "LinkUp": True, "LagSeconds": 0.02}
    return well | {"TableId": "there"} | members


def troubled(reason, message="it is so", **members):
    return link(Trouble={"Reason": reason, "Message": message}, **members)


def seen(body, *links, state="ACTIVE", **more):
    found = outcome(
        body, "default", EU, {"State": state, "TableId": "here", "Regions": links, **more}
    )
    return body | {"status": status_of(body, found, datetime(2026, 1, 1, tzinfo=UTC), ends=False)}


@pytest.mark.parametrize(
    "body, status, reason, words",
    [
        (seen(body_of(), link()), "True", "Active", ""),
        (seen(body_of(), link(State="JOINING")), "Unknown", "Joining", US),
        (seen(body_of(), link(), state="LEAVING"), "Unknown", "Leaving", EU),
        (seen(body_of(), link(LagSeconds=61)), "False", "Lagging", US),
        (seen(body_of(), troubled("Stalled", Paused=True)), "False", "Paused", US),
        (
            seen(body_of(), troubled("Unreachable"), state="LEAVING"),
            "False",
            "Unreachable",
            "`givenUpTableId: there`",
        ),
        (seen(body_of(), troubled("ReplicaMissing")), "False", "ReplicaMissing", "Id: there"),
        (seen(body_of(), troubled("CertificateRefused")), "False", "CertificateRefused", "Secret"),
        (seen(body_of([EU]), link()), "False", "StillMember", "givenUpTableId: there"),
        (seen(body_of([EU]), state="PLAIN"), "Unknown", "Alone", EU),
        (seen(body_of([US]), state="PLAIN"), "False", "NotListed", "spec.regions"),
        (seen(lost(EU, "here"), state="PLAIN"), "False", "GivenUp", EU),
        (seen(lost(EU, "earlier"), state="PLAIN"), "Unknown", "Alone", EU),
        (seen(body_of(), state="ABSENT"), "False", "TableUnknown", "Table"),
        (seen(strong(EU), state="ABSENT"), "Unknown", "Joining", "replicas"),
        (seen(strong(keepOnly=US, keepOnlyTableId="there"), link()), "Unknown", "Leaving", US),
        (seen(strong(keepOnly=US), state="ABSENT"), "Unknown", "Dissolved", "delete"),
        (seen(body_of(), link(), Consistency="STRONG"), "False", "AnotherGlobalTable", "Strong"),
    ],
)
def test_each_state_is_a_condition_and_an_event(body, status, reason, words):
    (event,) = changes((), body["status"]["conditions"])

    assert (condition_of(body, "Replicating")["status"], event.reason) == (status, reason)
    assert words in event.message


def test_each_region_has_its_state_and_lag_and_this_one_stays_ready():
    body = seen(body_of((EU, US, AP)), link(), troubled("Unreachable", Name=AP, LagSeconds=400))

    assert body["status"]["summary"] == f"{US} Active 0s, {AP} Unreachable 300s"
    shown = {"name": AP, "state": "Unreachable", "lagSeconds": 300, "tableId": "there"}
    assert body["status"]["regions"][1] == shown
    assert condition_of(body, "Ready")["status"] == "True"


def test_statistics_that_waver_change_nothing():
    first = seen(body_of(), troubled("ClockSkew", "it is 7.1 s ahead"))

    assert seen(first, troubled("ClockSkew", "it is 7.3 s ahead", LagSeconds=3)) == first
    assert seen(first, troubled("ClockSkew", "it is 7.1 s behind")) != first


def test_a_paused_link_does_not_hide_a_broken_one():
    body = seen(body_of((EU, US, AP)), link(Paused=True), troubled("Unreachable", Name=AP))
    assert condition_of(body, "Replicating")["reason"] == "Unreachable"


@pytest.mark.parametrize(
    "body, reason, line, field",
    [
        (body_of(givenUp=US), "TableIdMissing", "`givenUpTableId: there`", "givenUp"),
        (body_of(givenUp=EU), "TableIdMissing", "`givenUpTableId: here`", "givenUp"),
        (lost(US, "earlier"), "AnotherTableId", "`givenUpTableId: there`", "givenUp"),
        (strong(keepOnly=US), "TableIdMissing", "`keepOnlyTableId: there`", "keepOnly"),
        (
            strong(keepOnly=EU, keepOnlyTableId="earlier"),
            "AnotherTableId",
            "`keepOnlyTableId: here`",
            "keepOnly",
        ),
    ],
)
def test_a_removal_of_no_present_table_names_both_ways_on(body, reason, line, field):
    body = seen(body, link())

    (event,) = (it for it in changes((), body["status"]["conditions"]) if it.reason != "Active")
    assert (event.reason, condition_of(body, "Replicating")["reason"]) == (reason, "Active")
    assert line in event.message
    assert event.message.endswith(f"remove {field}")
    corrected = seen(body | {"spec": global_table_spec()}, link())
    assert condition_of(corrected, "RemovalIgnored")["status"] == "False"


def test_a_table_that_has_returned_needs_the_command():
    body = seen(lost(US, "there"), link(Returned=True))

    assert "stator regions give-up" in condition_of(body, "RemovalIgnored")["message"]


def test_a_loss_that_meets_no_member_has_no_condition():
    assert not condition_of(seen(body_of((EU, US, AP), givenUp=AP), link()), "RemovalIgnored")
