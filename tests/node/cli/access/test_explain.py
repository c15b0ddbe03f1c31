"""`stator access explain` says so where a permission, a statement or a key is missing."""

from stator_core.model.policies.decisions import AccessRequest
from stator_core.model.policies.explanations import explain
from stator_node.cli.access.explain import lines
from support.access.policy_words import GET, TABLE, USER, allow, user


def said(*statements):
    result = explain(user(*statements), AccessRequest(GET, TABLE), None).to_json()
    return [it.strip() for it in lines({"Allowed": False, "Principal": USER, "Results": [result]})]


def test_a_request_may_need_no_permission():
    answer = {"Allowed": True, "Principal": USER, "Results": []}

    assert [*lines(answer)] == [f"Allowed: {USER}", "This request needs no permission."]


def test_another_action_is_told_from_another_resource():
    assert said(allow(Action="dynamodb:Scan"))[-1] == "no statement names this action"
    assert said(allow(Resource=f"{TABLE}2"))[-1].endswith("policy mine is about other resources")


def test_a_missing_key_and_a_missing_variable_are_named():
    condition = {"StringEquals": {"aws:UserAgent": "${aws:PrincipalTag/team}"}}

    *_, variable, value, missing = said(allow(Condition=condition))

    assert variable.lower() == "${aws:principaltag/team} is absent"
    assert value == "the request has no such key"
    assert "the request lacks: aws:principaltag/team, aws:UserAgent" in missing
