"""Account policies: what they bound, and what a mistake does."""

import asyncio
import json
from contextlib import ExitStack, closing

import pytest
from botocore.exceptions import ClientError

from stator_core.errors import AccessDeniedException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization.one_region import evaluated_in
from stator_core.features.access.manifests.declaring import declare
from stator_core.features.access.manifests.manifest import POLICY, Manifest
from stator_core.located import FileRefused
from stator_core.model.policies.decisions import AccessRequest, decide
from stator_core.model.policies.documents import parse
from stator_core.model.policies.plans import plan
from stator_node.client import Client as GrpcClient
from stator_node.features.access.accounts.account_store import stored_account
from stator_node.features.access.manifests.files import read
from support.access import web_identity
from support.access.access_policies import allow, deny, document, only_keys
from support.access.accounts import NUMBER, TABLE, Iam
from support.access.session_gateway import Gateway
from support.blackbox import ROOT, boto3_client, wait_for
from support.global_tables.two_regions import Client

GET, PUT = "dynamodb:GetItem", "dynamodb:PutItem"
DENIED = "with an explicit deny in a service control policy"
NOT_ALLOWED = "because no service control policy allows the {} action"


def bounding(*documents):
    return {f"p{number}": {"document": each} for number, each in enumerate(documents)}


def ann_under(*documents, own=None):
    """An account with ann, whom IAM's API has made, and who may do everything unless told."""
    iam = Iam()
    iam.CreateUser(UserName="ann")
    iam.PutUserPolicy(UserName="ann", PolicyName="own", PolicyDocument=document(own or allow()))
    iam.book.declare({"account_policies": bounding(*documents)}, keep=True)
    return iam


def reason(account, action, resource_policy=None, context=None):
    """Why ann is refused, by the full evaluation and by a plan alike."""
    ann = account.principal_of(account.users["ann"])
    decision = decide(ann, AccessRequest(action, TABLE, context or {}), resource_policy)
    assert plan(ann, action, TABLE, resource_policy).allows(context or {}) == decision.allowed
    return decision.reason


@pytest.mark.parametrize(
    "documents, of_get, of_put",
    [
        ([], "", ""),
        ([document(deny(PUT))], "", DENIED),
        ([document(allow(GET))], "", NOT_ALLOWED.format(PUT)),
        ([document(allow(GET)), document(allow(PUT))], "", ""),
        ([document(allow(PUT)), document(deny(PUT))], NOT_ALLOWED.format(GET), DENIED),
        ([document(allow()), document(deny("dynamodb:PutIten"))], DENIED, DENIED),
    ],
)
def test_they_bound_an_identity_policy_and_a_resource_policy(documents, of_get, of_put):
    for_all = parse(document(allow(Principal="*")), "resource")

    for own, of_table in ((allow(), None), (allow("iam:*"), for_all)):
        account = ann_under(*documents, own=own).book.account
        assert [reason(account, each, of_table) for each in (GET, PUT)] == [of_get, of_put]


def test_they_grant_nothing_and_their_reason_comes_first():
    account = ann_under(document(allow(GET)), own=allow("iam:*")).book.account
    assert "no identity-based policy" in reason(account, GET)
    assert reason(account, PUT) == NOT_ALLOWED.format(PUT)
    assert reason(ann_under(document(deny(PUT)), own=deny()).book.account, PUT) == DENIED


def test_their_conditions_see_the_caller_and_the_request():
    account = ann_under(document(allow(Condition=only_keys("${aws:username}")))).book.account
    of_key = lambda key: reason(account, GET, context={"dynamodb:leadingkeys": (key,)})

    assert (of_key("ann"), of_key("bob")) == ("", NOT_ALLOWED.format(GET))


@pytest.mark.parametrize("test, region", [("StringEquals", "here"), ("StringNotEquals", "there")])
def test_one_that_names_regions_decides_where_a_request_counts_as_made(test, region):
    """Else ann could escape a Deny of the server's Region by naming another in her own policy."""
    bound = document(deny(Condition={test: {"aws:RequestedRegion": region}}))
    account = ann_under(bound, own=allow("*", f"arn:aws:dynamodb:there:{NUMBER}:*")).book.account

    assert evaluated_in(account.principal_of(account.users["ann"]), "here", "there") == region


def test_they_bound_sessions_that_exist_and_sts_but_no_administrator():
    roles = {"r": web_identity.role(action="*"), "next": web_identity.role()}
    gateway = Gateway(roles=roles)
    session = gateway.assume("r")
    assert gateway.may(session, PUT) and gateway.assume("next", session)

    gateway.declare(roles=roles, account_policies=bounding(document(deny([PUT, "sts:*"]))))

    assert gateway.may(session, GET) and not gateway.may(session, PUT)
    for role in ("next", "missing"):
        with pytest.raises(AccessDeniedException, match=f"role/{role} {DENIED}$"):
            gateway.assume(role, session)
    assert not gateway.may(gateway.assume("r"), PUT)


def test_they_hold_after_a_restart_and_for_a_gateway_with_or_without_a_supervisor():
    iam = ann_under(document(deny(PUT)))
    told = json.loads(iam.book.tell({"version": "", "uses": {}}))

    restarted, of_replicas = Iam(iam.store).book.account, stored_account(iam.store, NUMBER, "1")
    for account in (restarted, of_replicas, Account.from_members(told)):
        assert [reason(account, each) for each in (GET, PUT)] == ["", DENIED]


@pytest.mark.parametrize(
    "specs, flaws",
    [
        ([{"document": document(deny("dynamodb:PutIten"))}], ["InvalidPolicy"]),
        ([{"boundsAccount": "ture"}], ["InvalidSpec"]),
        ([{"boundsAccount": None}], ["InvalidSpec"]),
        ([{}] * 6, ["TooMany"]),
    ],
)
def test_a_wrong_object_refuses_everybody_and_says_so(specs, flaws):
    sound = {"document": document(allow()), "boundsAccount": True}
    made = declare([Manifest(POLICY, f"p{n}", sound | it) for n, it in enumerate(specs)], NUMBER)
    (iam := ann_under()).book.declare(made.members)

    assert [each.reason for each in made.flaws.values()] == flaws
    assert all("refuses every user" in str(each) for each in made.flaws.values())
    assert reason(iam.book.account, GET) == DENIED


def test_no_policy_of_the_api_takes_the_place_of_the_example():
    (iam := ann_under()).policy("keep-tables", document(allow()))

    iam.book.declare(read(ROOT / "examples" / "access" / "account-policy.yaml", NUMBER, set()))

    assert reason(iam.book.account, "dynamodb:DeleteTable") == DENIED


def test_a_bad_file_is_refused_with_its_line_and_cause(tmp_path):
    (file := tmp_path / "access.yaml").write_text(
        "accountPolicies:\n  p:\n    Statement:\n      - Effect: Deny\n"
        "        Action: dynamodb:PutIten\n        Resource: '*'\n"
    )

    with pytest.raises(FileRefused, match=r"access\.yaml, line 5: .*did you mean dynamodb:PutItem"):
        read(file, NUMBER, set())


@pytest.mark.long
def test_a_tightened_file_bounds_every_way_in_and_shows(start_stator, tmp_path):
    key, root, item = ("AKIAANN", "secret"), ("AKIAROOT", "other"), {"pk": {"S": "a"}}
    ann = {"policies": ["AdministratorAccess"], "keys": [{"id": key[0], "secret": key[1]}]}
    (file := tmp_path / "access.json").write_text(json.dumps({"users": {"ann": ann}}))
    (keys := tmp_path / "keys").write_text(" ".join(root))
    flags = f"--access={file}", f"--access-keys={keys}", "--cache-port=0"
    server = start_stator(*flags, f"--audit={tmp_path / 'audit'}", "--audit-data=refusals")
    get = {"TableName": "Notes", "Key": item}

    async def by_grpc():
        async with GrpcClient(f"127.0.0.1:{server.grpc_port}", *key, tls=False) as client:
            await client.get_item(**get)

    with ExitStack() as stack:
        user, admin = (Client(server.url, "us-east-1", each, stack) for each in (key, root))
        cache = stack.enter_context(closing(boto3_client(server.cache_url, *key)))
        user.create("Notes")
        user.surely("PutItem", TableName="Notes", Item=item)
        assert user("GetItem", **get)["Item"] == cache.get_item(**get)["Item"] == item

        bound = document(deny([GET, "dynamodb:PartiQLSelect", "iam:Create*"]))
        file.write_text(json.dumps({"users": {"ann": ann}, "accountPolicies": {"p": bound}}))

        assert wait_for(lambda: user("GetItem", **get).get("Error"), "it").count(DENIED) == 1
        assert DENIED in user("ExecuteStatement", Statement="SELECT * FROM Notes")["Error"]
        assert DENIED in user("iam:CreateUser", UserName="bob")["Error"]
        with pytest.raises(ClientError, match=DENIED):
            cache.get_item(**get)
        with pytest.raises(AccessDeniedException, match=DENIED):
            asyncio.run(by_grpc())
        assert admin.surely("GetItem", **get)["Item"] == item
        asked = {"PolicySourceArn": f"arn:aws:iam::{NUMBER}:user/ann", "ActionNames": [GET, PUT]}
        results = admin.surely("iam:SimulatePrincipalPolicy", **asked)["EvaluationResults"]
        assert [(it["EvalDecision"], it["OrganizationsDecisionDetail"]) for it in results] == [
            ("explicitDeny", {"AllowedByOrganizations": False}),
            ("allowed", {"AllowedByOrganizations": True}),
        ]
    server.stop()
    assert DENIED in (tmp_path / "audit").read_text()
