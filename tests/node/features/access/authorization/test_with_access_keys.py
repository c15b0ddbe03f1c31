"""Every server refuses other accounts' ARNs, and one with access keys public policies too."""

import asyncio

import pytest

from stator_core.errors import AccessDeniedException
from stator_node.client import Client
from stator_node.engine.object_store.keyring import make_keys
from support import blackbox
from support.access.access_policies import allow, deny, document
from support.access.every_request import OPERATIONS, request_for, values_for
from support.global_tables.two_regions import ACCOUNT, THERE, arn_of, endpoint, is_denied
from support.table_bodies import create_body

pytestmark = pytest.mark.long

OWN = arn_of(THERE, "Music")
FOREIGN = OWN.replace(ACCOUNT, "9" * 12)
ITEM = {"pk": {"S": "a"}}


@pytest.fixture(scope="module")
def keyed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("keyed")
    (folder / "keys").write_text(f"{blackbox.ACCESS_KEY} {blackbox.SECRET}\n")
    make_keys(folder / "key")  # Else a table that asks for one has gRPC's clients reconnect.
    make_keys(folder / "key.a")
    keys = f"--access-keys={folder / 'keys'}", f"--encryption-key={folder / 'key'}"
    with endpoint(folder, *keys) as server:
        server.admin[THERE].create("Music")
        server.admin[THERE].surely("PutItem", TableName=OWN, Item=ITEM)
        yield server


@pytest.fixture(scope="module")
def keyless(tmp_path_factory):
    with endpoint(tmp_path_factory.mktemp("keyless")) as server:
        server.admin[THERE].create("Music")
        server.admin[THERE].surely("PutItem", TableName=OWN, Item=ITEM)
        yield server


@pytest.mark.parametrize("everybody", ["*", {"AWS": "*"}])
def test_a_policy_cannot_open_a_table_to_everybody(keyed, everybody):
    admin, policy = keyed.admin[THERE], document(allow("dynamodb:Scan", Principal=everybody))

    for answer in (
        admin("PutResourcePolicy", ResourceArn=OWN, Policy=policy),
        admin("CreateTable", **create_body(TableName="Open", ResourcePolicy=policy)),
    ):
        assert "ValidationException: Resource-based policy grants unbounded" in str(answer)


@pytest.mark.parametrize(
    "action, members",
    [
        ("dynamodb:TagResource", {"Tags": [{"Key": "team", "Value": "a"}]}),
        ("kms:CreateGrant", {"SSESpecification": {"SSEType": "KMS", "KMSMasterKeyId": "alias/a"}}),
    ],
)
def test_a_deny_of_what_a_new_table_implies_stops_it(keyed, action, members):
    body = create_body(TableName=action.partition(":")[2], **members)

    keyed.grant(deny(action))
    assert is_denied(keyed.ann[THERE]("CreateTable", **body))

    keyed.grant_only(allow("dynamodb:CreateTable"))
    keyed.ann[THERE].surely("CreateTable", **body)


def test_another_accounts_arn_is_refused_over_grpc(keyed):
    async def ask():
        target = f"127.0.0.1:{keyed.server.grpc_port}"
        async with Client(target, blackbox.ACCESS_KEY, blackbox.SECRET, tls=False) as client:
            await client.call("Scan", {"TableName": OWN})
            for operation in ("Scan", "DeleteTable"):
                with pytest.raises(AccessDeniedException):
                    await client.call(operation, {"TableName": FOREIGN})

    asyncio.run(ask())


@pytest.mark.parametrize("kind, who", [("keyless", "admin"), ("keyed", "admin"), ("keyed", "ann")])
def test_no_operation_takes_another_accounts_arn(request, kind, who):
    (server := request.getfixturevalue(kind)).grant()
    client, values = getattr(server, who)[THERE], values_for(FOREIGN, {"TableArn": FOREIGN})
    requests = {each: request_for(each, values) for each in OPERATIONS}

    answers = {name: client(name, **it) for name, it in requests.items() if FOREIGN in str(it)}

    assert "Error" in answers.pop("lambda:CreateEventSourceMapping")  # There is no such stream.
    assert [name for name, it in answers.items() if "AccessDenied" not in str(it)] == []
    assert "not authorized to access the specified resource" in answers["GetItem"]["Error"]
    assert "Access is denied" in answers["DescribeTable"]["Error"]
    assert client.surely("Scan", TableName=OWN)["Items"] == [ITEM]


@pytest.mark.parametrize("resource", ["stream/Music", "table/a", "table/Music/index/by-a"])
def test_a_malformed_arn_is_invalid_whoever_it_names(keyless, resource):
    arn = FOREIGN.replace("table/Music", resource)

    assert "ValidationException" in keyless.admin[THERE]("DescribeTable", TableName=arn)["Error"]
