"""`stator access explain` and IAM's simulator at a real server: they agree with the authorizer."""

from __future__ import annotations

import json
from contextlib import closing
from types import SimpleNamespace

import pytest

from stator_node.cli import commands
from support import blackbox
from support.access.access_policies import allow, deny, document, only_keys
from support.service_clients import client_of
from support.table_bodies import attributes, create_body, index

pytestmark = pytest.mark.long

OWNER = "111122223333"
IAM = f"arn:aws:iam::{OWNER}:"
TABLE = f"arn:aws:dynamodb:us-east-1:{OWNER}:table/Users"
ITEMS = ["dynamodb:*Item", "dynamodb:Query", "dynamodb:PartiQLSelect"]
TAGGED = {"StringEquals": {"aws:ResourceTag/stage": "test"}}
POLICIES = {
    "ann": [allow(ITEMS, TABLE, Condition=only_keys("${aws:username}") | TAGGED, Sid="Own")],
    "bob": [allow("dynamodb:*"), allow("iam:Simulate*", f"{IAM}user/bob")],
}


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    server = blackbox.Stator(tmp_path_factory.mktemp("explain"), "--account", OWNER).start()
    try:
        with (
            closing(blackbox.boto3_client(server.url)) as admin,
            closing(client_of("iam", server.url, "query")) as iam,
        ):
            keys = {}
            for name, statements in POLICIES.items():
                iam.create_user(UserName=name)
                iam.put_user_policy(
                    UserName=name, PolicyName="p", PolicyDocument=document(*statements)
                )
                made = iam.create_access_key(UserName=name)["AccessKey"]
                keys[name] = made["AccessKeyId"], made["SecretAccessKey"]
            trust = {"Effect": "Allow", "Action": "sts:*", "Principal": {"AWS": f"{IAM}user/ann"}}
            iam.create_role(RoleName="app", AssumeRolePolicyDocument=document(trust))
            of_session = {"AWS": f"arn:aws:sts::{OWNER}:assumed-role/app/one"}
            admin.create_table(
                **create_body(
                    TableName="Users",
                    AttributeDefinitions=attributes(pk="S", a="S"),
                    GlobalSecondaryIndexes=[index("by-a", "a")],
                    Tags=[{"Key": "stage", "Value": "test"}],
                    ResourcePolicy=document(
                        deny("dynamodb:DeleteItem", TABLE, Principal="*", Sid="Keep\x1b"),
                        allow("dynamodb:Scan", f"{TABLE}/index/*", Principal=of_session),
                    ),
                )
            )
            blackbox.wait_until_active(admin, "Users")
            yield SimpleNamespace(url=server.url, keys=keys, iam=iam)
    finally:
        server.stop()


@pytest.fixture
def explain(world, capsys, monkeypatch):
    def run(*words: str, key: tuple[str, str] = ("any", "any"), code: int = 0) -> str:
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", key[0])
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", key[1])
        assert commands.run(["access", "explain", *words, "--endpoint-url", world.url]) == code
        said = capsys.readouterr()
        return said.err if code else said.out

    return run


def of(owner: str) -> dict:
    return {"TableName": "Users", "Key": {"pk": {"S": owner}}}


@pytest.mark.parametrize(
    "operation, body, allowed",
    [
        ("GetItem", of("ann"), True),
        ("GetItem", of("bob"), False),
        ("DeleteItem", of("ann"), False),
        ("Scan", {"TableName": "Users"}, False),
        ("TransactGetItems", {"TransactItems": [{"Get": of("ann")}]}, True),
        ("TransactGetItems", {"TransactItems": [{"Get": of("ann")}, {"Get": of("bob")}]}, False),
        ("ExecuteStatement", {"Statement": "SELECT * FROM Users WHERE pk = 'ann'"}, True),
        ("ExecuteStatement", {"Statement": "SELECT * FROM Users WHERE pk = 'bob'"}, False),
        ("DescribeEndpoints", {}, True),
    ],
)
def test_a_request_is_explained_as_it_is_evaluated(
    world, explain, operation, body, allowed
) -> None:
    words = "--user", "ann", operation, "--request", json.dumps(body), "--output", "json"
    answer = json.loads(explain(*words))
    with closing(blackbox.Connection(world.url, world.keys["ann"])) as connection:
        real = connection.call(operation, body)

    assert answer["Allowed"] is allowed
    assert real.error == (None if allowed else "AccessDeniedException")
    for result in answer["Results"]:
        if result["Decision"] != "allowed":
            assert real.message.endswith(f"{result['Resource']} {result['Reason']}")


def test_the_statement_and_the_condition_are_named(explain, tmp_path) -> None:
    (file := tmp_path / "request.json").write_text(json.dumps(of("bob")))

    assert explain("--user", "ann", "DeleteItem", "--request", f"file://{file}").splitlines() == [
        f"Refused: {IAM}user/ann",
        "",
        f"dynamodb:DeleteItem on {TABLE}",
        "  refused with an explicit deny in a resource-based policy",
        "  Allow in statement 1 (Own) of the identity policy user_ann_p has a condition that fails",
        '    ForAllValues:StringEquals dynamodb:LeadingKeys: "${aws:username}"',
        '      ${aws:username} is "ann"',
        '      the request has "bob"',
        "  Deny in statement 1 (Keep\\x1b) of the resource policy ResourcePolicy applies",
    ]


@pytest.mark.parametrize(
    "words, verdict",
    [
        (f"--user ann getitem --resource {TABLE} --context dynamodb:LeadingKeys=ann", "Allowed"),
        ("--user ann GetItem --resource Users --context aws:ResourceTag/stage=live", "Refused"),
        (f"--user ann GetItem --resource {TABLE.replace('us-east-1', 'eu-west-2')}", "Refused"),
        ("--role app/one Scan --resource Users/index/by-a", "Allowed"),
        ("--role app Scan --resource Users/index/by-a", "Refused"),
        (f"--user ann sts:AssumeRole --resource {IAM}role/app", "Allowed"),
        (f"--user bob sts:AssumeRole --resource {IAM}role/app", "Refused"),
        ('--user bob iam:CreateUser --request {"UserName":"eve"}', "Refused"),
        ("--user bob ListTables", "Allowed"),
    ],
)
def test_an_action_is_explained(explain, words: str, verdict: str) -> None:
    assert explain(*words.split()).startswith(verdict)


@pytest.mark.parametrize(
    "words, complaint",
    [
        ("--user eve GetItem", "The user with name eve cannot be found."),
        ("--user ann GetItems", "did you mean dynamodb:GetItem?"),
        ("--user ann TransactGetItems", "judged by its parts, so it needs a Request"),
        ("--user ann GetItem --resource Users/x", "is no ARN, TABLE or TABLE/index/INDEX"),
        ("--user ann GetItem --context dynamodb:Leading=a", "there is no context key"),
        ("--user ann GetItem --request {", "The Request is not JSON"),
        ("--user ann GetItem --request {}", "ValidationException"),
        ("--user ann PartiQLSelect --request {}", "is no operation"),
        ("--user ann GetItem --request file://missing.json", "cannot be read"),
    ],
)
def test_a_wrong_question_ends_with_its_reason(explain, words: str, complaint: str) -> None:
    assert complaint in explain(*words.split(), code=1)


def test_only_who_may_simulate_a_principal_sees_its_policies(world, explain) -> None:
    bob = world.keys["bob"]

    assert explain("--user", "bob", "ListTables", key=bob).startswith("Allowed")
    for name in ("ann", "eve"):
        said = explain("--user", name, "ListTables", key=bob, code=1)
        assert f"perform: iam:SimulatePrincipalPolicy on resource: {IAM}user/{name}" in said
    with closing(client_of("iam", world.url, "query", key=bob[0], secret=bob[1])) as iam:
        iam.simulate_principal_policy(PolicySourceArn=f"{IAM}user/bob", ActionNames=["s3:Get"])
        with pytest.raises(iam.exceptions.ClientError, match="AccessDenied"):
            iam.simulate_principal_policy(PolicySourceArn=f"{IAM}user/ann", ActionNames=["s3:Get"])


def test_boto3_reads_the_simulators_pages(world) -> None:
    stage = {"ContextKeyName": "aws:ResourceTag/stage", "ContextKeyType": "string"}
    pages = world.iam.get_paginator("simulate_principal_policy").paginate(
        PolicySourceArn=f"{IAM}user/ann",
        ActionNames=["dynamodb:GetItem", "dynamodb:Scan"],
        ResourceArns=[TABLE],
        ContextEntries=[stage | {"ContextKeyValues": ["test"]}],
        PaginationConfig={"PageSize": 1},
    )
    [got], [scanned] = (page["EvaluationResults"] for page in pages)

    assert (got["EvalDecision"], scanned["EvalDecision"]) == ("allowed", "implicitDeny")
    assert got["MatchedStatements"][0]["StartPosition"] == {"Line": 1, "Column": 41}
    assert got["MissingContextValues"] == ["dynamodb:LeadingKeys"]
    with pytest.raises(world.iam.exceptions.InvalidInputException, match="line 1, column 2"):
        world.iam.simulate_custom_policy(PolicyInputList=["{"], ActionNames=["s3:Get"])
