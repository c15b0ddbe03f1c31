"""The rules of the decision as examples, with AWS's words. `test_model.py` tries their mixtures."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.model.policies.context import RESOURCE_ACCOUNT
from stator_core.model.policies.decisions import AccessRequest, decide, whole_context
from stator_core.model.policies.documents import parse
from stator_core.model.policies.managed import ARN_PREFIX, managed_policies
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from support.access.policy_words import (
    ACCOUNT,
    GET,
    PROVIDER,
    ROLE,
    ROOT,
    SESSION,
    TABLE,
    USER,
    allow,
    deny,
    document,
    named,
    session,
    user,
)

ELSE = named(allow(Action="dynamodb:Scan"))
NO = named(allow(), deny())
THE_ROOT = Principal(PrincipalType.ROOT, ROOT, ACCOUNT, ACCOUNT)
KEYS = "dynamodb:LeadingKeys"


def lacks(what: str) -> str:
    return f"because no {what} allows the {GET} action"


def naming(*arns: str) -> dict:
    return allow(Principal={"AWS": list(arns)})


@pytest.mark.parametrize(
    "principal, statement, reason",
    [
        (user(allow()), None, ""),
        (user(), None, lacks("identity-based policy")),
        (user(deny()), naming(USER), "with an explicit deny in an identity-based policy"),
        (THE_ROOT, None, ""),
        (THE_ROOT, deny(Principal="*"), "with an explicit deny in a resource-based policy"),
        (user(allow(), boundary=ELSE), None, lacks("permissions boundary")),
        (user(allow(), boundary=NO), None, "with an explicit deny in a permissions boundary"),
        (user(boundary=named(allow())), None, lacks("identity-based policy")),
        (session(allow(), session_policies=(ELSE,)), None, lacks("session policy")),
        (session(allow(), session_policies=()), None, lacks("session policy")),
        (session(allow(), session_policies=(ELSE, named(allow()))), None, ""),
        (session(session_policies=(NO,)), None, "with an explicit deny in a session policy"),
        (user(boundary=ELSE), naming(USER), ""),
        (session(session_policies=(ELSE,)), naming(SESSION), ""),
        (session(session_policies=(ELSE,)), naming(ROLE), lacks("session policy")),
        (session(), naming(ROLE), ""),
        (user(), naming(ACCOUNT), lacks("identity-based policy")),
        (user(), allow(Principal="*"), ""),
        (session(allow()), deny(NotPrincipal={"AWS": [ROOT, ROLE, SESSION]}), ""),
        (
            session(allow()),
            deny(NotPrincipal={"AWS": [ROOT, ROLE]}),
            "with an explicit deny in a resource-based policy",
        ),
    ],
)
def test_policies_of_all_kinds_decide_together(principal, statement, reason: str) -> None:
    decision = decide(
        principal, AccessRequest(GET, TABLE), statement and parse(statement, "resource")
    )

    assert (decision.allowed, decision.reason) == (not reason, reason)


def test_another_accounts_table_needs_both_sides() -> None:
    ask = AccessRequest(GET, TABLE.replace(ACCOUNT, "444455556666"))
    policy = parse(naming(USER), "resource")

    assert decide(user(allow()), ask).reason == lacks("resource-based policy")
    assert decide(user(), ask, policy).reason == lacks("identity-based policy")
    assert decide(user(allow()), ask, policy).allowed


def test_a_refusal_names_the_session_the_action_and_the_resource() -> None:
    ask = AccessRequest(GET, TABLE)

    assert decide(session(), ask).message(session(), ask) == (
        f"User: {SESSION} is not authorized to perform: dynamodb:GetItem on resource: {TABLE} "
        "because no identity-based policy allows the dynamodb:GetItem action"
    )


@pytest.mark.parametrize(
    "operator, key, wanted, given, expected",
    [
        ("StringEquals", "a:b", "x", None, False),
        ("StringNotEquals", "a:b", "x", None, True),
        ("StringEqualsIfExists", "a:b", "x", None, True),
        ("ForAllValues:StringEquals", KEYS, "x", None, True),
        ("ForAllValues:StringEquals", KEYS, "x", ("x", "y"), False),
        ("ForAnyValue:StringNotEquals", KEYS, "x", (), False),
        ("ForAnyValue:StringNotEquals", KEYS, "x", ("x", "y"), True),
        ("StringEquals", KEYS, "x", ("x",), False),
        ("StringNotEquals", KEYS, "x", None, False),
        ("Null", KEYS, False, ("x",), True),
        ("StringNotEquals", "a:b", "${aws:PrincipalTag/none}", "", True),
        ("StringEquals", "a:b", "${aws:PrincipalTag/none}", "", False),
        ("NotIpAddress", "aws:SourceIp", "10.0.0.0/8", "::1", False),
        ("NotIpAddress", "aws:SourceIp", ["10.0.0.0/8", "fd00::/8"], "::1", True),
        ("IpAddress", "aws:SourceIp", "10.0.0.0/8", "::ffff:10.0.0.1", True),
        ("ArnNotLike", "a:b", USER, "ann", False),
        ("DateLessThan", "aws:EpochTime", "1970-01-02", "86399", True),
        ("NumericLessThan", "a:b", 10, "9.5", True),
        ("StringEquals", "AWS:PrincipalType", "User", None, True),
        ("StringEquals", "aws:ResourceAccount", "${aws:PrincipalAccount}", None, True),
    ],
)
def test_a_condition_holds_or_not(operator, key, wanted, given, expected: bool) -> None:
    policy = parse(allow(Condition={operator: {key: wanted}}), "identity", stored=True)
    principal = Principal(PrincipalType.USER, USER, ACCOUNT, "id", policies=(Named("p", policy),))
    context = {} if given is None else {key.lower(): given}

    assert decide(principal, AccessRequest(GET, TABLE, context)).allowed is expected


def test_a_tag_in_another_case_does_not_hide_one_that_is_denied() -> None:
    statements = allow(), deny(Condition={"StringEquals": {"aws:PrincipalTag/Stage": "test"}})

    assert decide(
        user(*statements, tags={"stage": "test", "STAGE": "x"}), AccessRequest(GET, TABLE)
    ).denied


def test_a_role_is_assumed_only_by_whom_it_trusts() -> None:
    def assumes(principal: Principal, trusted: str) -> bool:
        trust = parse(allow(Principal={"AWS": trusted}, Resource=None), "trust")
        return decide(principal, AccessRequest("sts:AssumeRole", ROLE), trust).allowed

    assert assumes(user(), USER)
    assert assumes(user(allow()), ROOT)
    assert not assumes(user(), ROOT)
    assert not assumes(user(allow()), SESSION)
    assert not assumes(THE_ROOT, USER)


def test_a_token_needs_its_provider_named_and_its_claims_met() -> None:
    def assumes(trusted, subject: str) -> bool:
        wanted = {"StringLike": {"issuer.example:sub": "system:serviceaccount:shop:*"}}
        trust = parse(document(allow(Principal=trusted, Resource=None, Condition=wanted)), "trust")
        bearer = Principal(PrincipalType.FEDERATED, PROVIDER, ACCOUNT, subject)
        ask = AccessRequest("sts:AssumeRoleWithWebIdentity", ROLE, {"issuer.example:sub": subject})
        return decide(bearer, ask, trust).allowed

    assert assumes({"Federated": PROVIDER}, "system:serviceaccount:shop:cart")
    assert not assumes({"Federated": PROVIDER}, "system:serviceaccount:other:cart")
    assert not assumes("*", "system:serviceaccount:shop:cart")


@pytest.mark.parametrize(
    "name, expected",
    [
        ("AmazonDynamoDBReadOnlyAccess", 2),
        ("AmazonDynamoDBFullAccess_v2", 5),
        ("AmazonDynamoDBFullAccess", 5),
        ("AdministratorAccess", 6),
    ],
)
def test_the_managed_policies_allow_more_and_more(name: str, expected: int) -> None:
    actions = [GET, "cloudwatch:GetMetricData", "dynamodb:GetRecords"]
    actions += ["dynamodb:PutItem", "dynamodb:StatorRestore", "iam:CreateUser"]
    policies = (Named(name, managed_policies()[ARN_PREFIX + name]),)
    principal = Principal(PrincipalType.USER, USER, ACCOUNT, "id", policies=policies)

    allowed = [one for one in actions if decide(principal, AccessRequest(one, TABLE)).allowed]
    assert allowed == actions[:expected]


def test_a_refusal_names_the_accounts_policies_only_if_they_lack_the_allow() -> None:
    bounds = (named(allow()),), (ELSE,)

    reasons = [decide(user(account_policies=it), AccessRequest(GET, TABLE)).reason for it in bounds]

    assert reasons == [lacks("identity-based policy"), lacks("service control policy")]


def test_a_session_with_a_boundary_is_still_limited_by_its_session_policies():
    principal = session(allow(), session_policies=(ELSE,), boundary=named(allow()))
    decision = decide(principal, AccessRequest(GET, TABLE))
    assert (decision.reason, decision.is_by_account_policies) == (lacks("session policy"), False)


@pytest.mark.parametrize(
    "resource, owner", [("*", ACCOUNT), ("arn:aws:dynamodb:r:42:table/T/stream/10:30", "42")]
)
def test_a_resource_belongs_to_the_account_in_its_arn_or_else_to_the_callers(resource, owner):
    assert whole_context(user(), AccessRequest(GET, resource))[RESOURCE_ACCOUNT] == owner


@pytest.mark.parametrize("principal, is_spared", [(user(allow()), True), (session(allow()), False)])
def test_not_principal_spares_a_session_only_if_its_role_is_listed_too(principal, is_spared):
    policy = parse(document(deny(NotPrincipal={"AWS": [ROOT, USER, SESSION]})), "resource")
    assert decide(principal, AccessRequest(GET, TABLE), policy).allowed is is_spared


def test_a_refusal_and_an_explanation_name_the_trust_policy():
    trust = parse(
        document(allow(Action="sts:AssumeRole", Resource=None, Principal={"AWS": USER})), "trust"
    )
    ask = AccessRequest("sts:AssumeRole", ROLE)
    assert "no role trust policy" in decide(session(), ask, trust).reason
    assert [each.named.name for each in decide(user(), ask, trust).matches] == ["TrustPolicy"]


def test_a_tokens_bearer_gets_in_only_by_being_named():
    bearer = Principal(PrincipalType.FEDERATED, PROVIDER, ACCOUNT, "", policies=(named(allow()),))
    assert not decide(bearer, AccessRequest(GET, TABLE)).allowed


def is_allowed_by_binding_7(principal, statement):
    policy = replace(parse(statement, "resource"), binding="7")
    return decide(principal, AccessRequest(GET, TABLE), policy).allowed


@pytest.mark.parametrize("lapsed, grants", [("7", False), ("8", True)])
@pytest.mark.parametrize("caller, arn", [(user, USER), (session, ROLE), (session, SESSION)])
def test_a_later_holder_of_a_name_inherits_its_denies_and_no_grant(caller, arn, lapsed, grants):
    plain, allowed = (caller(*own, lapsed=frozenset({lapsed})) for own in ((), (allow(),)))
    all_others = deny(NotPrincipal={"AWS": [ROOT, USER, ROLE, SESSION]})

    assert is_allowed_by_binding_7(plain, naming(arn)) is grants
    assert is_allowed_by_binding_7(allowed, all_others) is grants
    assert not is_allowed_by_binding_7(allowed, deny(Principal={"AWS": arn}))


@pytest.mark.parametrize("binding, grants", [("7", True), ("8", False)])
def test_a_renamed_user_keeps_only_what_was_granted_while_it_had_the_name(binding, grants):
    former, other = USER.replace("ann", "anna"), USER.replace("ann", "bob")
    renamed = {"former_arns": frozenset({(binding, former)})}
    plain, allowed = user(**renamed), user(allow(), **renamed)

    assert is_allowed_by_binding_7(plain, naming(former, other)) is grants
    assert is_allowed_by_binding_7(allowed, deny(NotPrincipal={"AWS": [ROOT, former]})) is grants
    assert not is_allowed_by_binding_7(plain, naming(other))
    assert is_allowed_by_binding_7(allowed, deny(Principal={"AWS": former}))
    assert not is_allowed_by_binding_7(allowed, deny(Principal={"AWS": [former, USER]}))
