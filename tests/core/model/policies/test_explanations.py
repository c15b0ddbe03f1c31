"""An explanation says of each statement that names the action why it applies or not."""

from __future__ import annotations

import json

from stator_core.model.policies.context import LEADING_KEYS
from stator_core.model.policies.decisions import AccessRequest
from stator_core.model.policies.documents import parse
from stator_core.model.policies.explanations import explain, spans
from support.access.policy_words import GET, OWN_ITEMS, ROLE, TABLE, allow, document, user


def test_the_first_thing_that_does_not_match_is_named() -> None:
    secure = {"Bool": {"aws:SecureTransport": True}}
    principal = user(
        allow(Action="dynamodb:Scan"),
        allow(Resource=f"{TABLE}/index/*"),
        allow(Condition=OWN_ITEMS | secure),
    )
    policy = parse(allow(Principal={"AWS": ROLE}), "resource")

    explanation = explain(principal, AccessRequest(GET, TABLE, {LEADING_KEYS: ("bob",)}), policy)

    found = explanation.to_json()["Statements"]
    assert [(one["PolicyName"], one["Number"], one["Unmatched"]) for one in found] == [
        ("mine", 2, "Resource"),
        ("mine", 3, "Condition"),
        ("ResourcePolicy", 1, "Principal"),
    ]
    assert found[1]["FailedConditions"][0] == {
        "Operator": "ForAllValues:StringEquals",
        "Key": "dynamodb:LeadingKeys",
        "Values": ["${aws:username}"],
        "Variables": {"aws:username": ["ann"]},
        "RequestValues": ["bob"],
    }
    assert explanation.verdict == "implicitDeny"
    assert explanation.missing_keys == ["aws:SecureTransport"]


def test_statements_are_found_in_the_text_whatever_its_strings_hold() -> None:
    odd = allow(Condition={"StringEquals": {"a:b": '}"{\\'}})
    for written, expected in ((document(odd, allow()), [odd, allow()]), (odd, [odd])):
        text = json.dumps(written, indent=1)

        assert [json.loads(text[a : b + 1]) for a, b in spans(parse(text, "identity"))] == expected
