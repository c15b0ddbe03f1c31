"""`decide`, `plan` and `explain` agree with a slow, plain model on random policies and requests.

Hypothesis gives each example a source of chance, from which many cases are drawn cheaply.
"""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.policies.decisions import IN_DOUBT, AccessRequest, decide
from stator_core.model.policies.documents import parse
from stator_core.model.policies.explanations import explain
from stator_core.model.policies.operators import OPERATORS
from stator_core.model.policies.plans import plan
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from support.access import policy_model as model
from support.access.policy_words import ACCOUNT, GET, PROVIDER, ROLE, ROOT, SESSION, TABLE, USER

FOREIGN = TABLE.replace(ACCOUNT, "444455556666")
ACTIONS = ["*", "*", "dynamodb:*", "DYNAMODB:get*", "dynamodb:*Item", GET, "dynamodb:Qu?ry"]
RESOURCES = [
    *("*", "*", "*", TABLE, f"{TABLE}*", f"{TABLE}/index/*", TABLE.lower(), "arn:aws:dynamodb:*"),
    *("arn:aws:dynamodb:*:*:table/U?e*s", "arn:*:*:*:${aws:PrincipalAccount}:*", "arn:*:table/*"),
    *("arn:aws:*:*:*:table/${aws:PrincipalTag/t, 'Users'}", "arn:aws:*:*:*:table/${x:table}"),
]
NAMES = ["*", ACCOUNT, ROOT, USER, ROLE, SESSION, "444455556666"]
TEXTS = ["ann", "Ann", "a*", "*n", "a?n", "", "${aws:username}", "${x:table, 'it''s'}", "a${*}"]
# For each family of operators: what policies say, and what requests have.
VALUES = {
    "String": (TEXTS, ["ann", "Ann", "a*", "bob", "", "it's", "Users", "${aws:username}"]),
    "Arn": ([USER, "arn:aws:iam::*:role/*", "*", "${aws:PrincipalArn}"], [USER, ROLE, "ann"]),
    "Numeric": (["1", "1.0", "-2", "1e1"], ["1", "10", "0.5", "ann"]),
    "Date": (["2030-01-01T00:00:00Z", "5"], ["1893456000", "2030-01-01T00:00:00+01:00", "ann"]),
    "Bool": (["true", "False"], ["true", "false", "ann"]),
    "Null": (["true", "false"], ["ann", ""]),
    "Binary": (["YQ==", "Yg=="], ["YQ==", "!"]),
    "IpAddress": (
        ["10.0.0.0/8", "10.1.2.3", "2001:db8::/32"],
        ["10.1.2.3", "::ffff:10.0.0.1", "192.0.2.1", "2001:db8::1", "::1", "ann"],
    ),
}
SHARED_KEYS = ["dynamodb:LeadingKeys", "aws:username", "aws:PrincipalTag/t"]


def some(chance: Random, among: list) -> list | str:
    return chance.choice(among) if chance.random() < 0.5 else chance.sample(among, 2)


def a_condition(chance: Random) -> dict:
    family = chance.choice(["String", "String", *VALUES])
    name = chance.choice([one for one in OPERATORS if family in one])
    if name != "Null":
        name = chance.choice(["", "", "ForAllValues:", "ForAnyValue:"]) + name
        name += chance.choice(["", "", "IfExists"])
    keys = [f"x:{family}", *(SHARED_KEYS if family in ("String", "Null") else [])]
    return {name: {chance.choice(keys): some(chance, VALUES[family][0])}}


def a_document(chance: Random, kind: str = "identity") -> dict:
    def sometimes_not(name: str) -> str:
        return f"Not{name}" if chance.random() < 0.15 else name

    statements = []
    for _ in range(chance.randint(1, 3)):
        statement = {"Effect": "Deny" if chance.random() < 0.2 else "Allow", "Condition": {}}
        statement[sometimes_not("Action")] = some(chance, ACTIONS)
        if kind != "trust":
            statement[sometimes_not("Resource")] = some(chance, RESOURCES)
        if kind != "identity":
            name = "Principal"
            if statement["Effect"] == "Deny" and chance.random() < 0.5:
                name = "NotPrincipal"
            several = {"AWS": chance.sample(NAMES, chance.choice([1, 1, 1, 4]))}
            statement[name] = chance.choice(["*", {"Federated": PROVIDER}, *[several] * 5])
        for _ in range(chance.choice([0, 0, 1, 1, 2])):
            statement["Condition"] |= a_condition(chance)
        statements.append(statement)
    is_old = chance.random() < 0.15 and "${aws:PrincipalArn}" not in str(statements)
    return {"Version": "2008-10-17" if is_old else "2012-10-17", "Statement": statements}


def a_context(chance: Random) -> dict:
    context = {"x:table": chance.choice(["Users", "*", "ann"])}
    context["dynamodb:leadingkeys"] = tuple(
        chance.sample(VALUES["String"][1], chance.randint(0, 2))
    )
    for family, (_, values) in VALUES.items():
        value = some(chance, values)
        context[f"x:{family.lower()}"] = value if isinstance(value, str) else tuple(value)
    return {key: value for key, value in context.items() if chance.random() < 0.8}


def somebody(chance: Random) -> tuple[model.Someone, Principal]:
    kind, arn, role = chance.choice(
        [("Root", ROOT, None), ("WebIdentityUser", PROVIDER, None)]
        + [("User", USER, None), ("AssumedRole", SESSION, ROLE)] * 3
    )
    who = model.Someone(kind, arn, ACCOUNT, role, [], None, None)
    if kind in ("User", "AssumedRole"):
        who.policies = [a_document(chance) for _ in range(chance.randint(0, 2))]
        if chance.random() < 0.3:
            who.boundary = a_document(chance)
        if chance.random() < 0.3:
            who.session = [a_document(chance) for _ in range(chance.randint(0, 2))]

    def read(documents: list[dict]) -> tuple[Named, ...]:
        return tuple(Named("p", parse(one, "identity", stored=True)) for one in documents)

    return who, Principal(
        *(PrincipalType(kind), arn, ACCOUNT, "id", role),
        tags=chance.choice([{}, {"T": "Users"}, {"t": "ann"}]),
        policies=read(who.policies),
        boundary=read([who.boundary])[0] if who.boundary else None,
        session_policies=None if who.session is None else read(who.session),
    )


def compare(chance: Random) -> list[str]:
    who, principal = somebody(chance)
    kind = chance.choice(["resource", "resource", "trust", None])
    written = a_document(chance, kind) if kind else None
    policy = parse(written, kind, stored=True) if kind else None
    verdicts = []
    for _ in range(6):
        action = chance.choice([GET, GET, "dynamodb:Query"])
        resource = chance.choice([TABLE, TABLE, TABLE, f"{TABLE}/index/i", FOREIGN, "*"])
        context = a_context(chance)
        whole = {**principal.keys, **context}
        expected = model.verdict(who, action, resource, whole, written, kind == "trust")
        case = (who, written, action, resource, context)

        explanation = explain(principal, AccessRequest(action, resource, context), policy)
        decision = explanation.decision
        assert decision is not IN_DOUBT, case
        refusal = str(decision.matches[0].kind) if decision.denied else "nothing allows"
        assert ("allowed" if decision.allowed else refusal) == expected, case
        applying = [one.match for one in explanation.findings if one.unmatched is None]
        assert [one for one in applying if one.statement.allows != decision.denied] == list(
            decision.matches
        )

        keys = ["dynamodb:leadingkeys", "x:table", "x:string", "x:numeric", "x:null"]
        fixed = {key: context.get(key) for key in keys if chance.random() < 0.3}
        planned = plan(principal, action, resource, policy, fixed)
        needed = {key: context[key] for key in planned.needs if key in context}
        assert planned.allows(needed) is decision.allowed, (case, fixed)
        assert planned.always in (None, decision.allowed)
        assert not planned.needs & fixed.keys()
        verdicts += [expected, f"always {planned.always}"]
    return verdicts


@given(st.randoms(use_true_random=True))
def test_whole_decisions_are_the_models(chance: Random) -> None:
    for _ in range(3):
        compare(chance)


@given(st.randoms(use_true_random=True))
def test_single_conditions_are_the_models(chance: Random) -> None:
    for _ in range(10):
        statement = {"Effect": "Allow", "Action": "*", "Resource": "*"}
        written = {
            "Version": "2012-10-17",
            "Statement": statement | {"Condition": a_condition(chance)},
        }
        policies = (Named("p", parse(written, "identity", stored=True)),)
        principal = Principal(PrincipalType.USER, USER, ACCOUNT, "id", policies=policies)
        for context in (a_context(chance) for _ in range(3)):
            expected = model.applying(written, "Allow", GET, TABLE, {**principal.keys, **context})
            decision = decide(principal, AccessRequest(GET, TABLE, context))
            assert decision is not IN_DOUBT
            assert decision.allowed == bool(expected), (written, context)


@pytest.mark.long
def test_the_cases_reach_every_kind_of_verdict() -> None:
    chance = Random(1)
    counts = Counter(verdict for _ in range(120) for verdict in compare(chance))

    assert set(counts) == {
        *("allowed", "nothing allows", "identity", "resource", "trust", "session", "boundary"),
        *("always True", "always False", "always None"),
    }
    assert counts["allowed"] > 120
