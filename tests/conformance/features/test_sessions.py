"""STS through boto3, and what its sessions may do over HTTP and gRPC at a server of this module."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import time

import boto3
import grpc
import pytest
from botocore.exceptions import ClientError

from stator_core.errors import AccessDeniedException
from stator_node.client import BlockingClient, Client, Credentials
from stator_node.client.credentials import FRESH_SECONDS
from support import blackbox
from support.access.web_identity import (
    AUDIENCE,
    ISSUER,
    NUMBER,
    PROVIDER_ARN,
    ROOT_ARN,
    SUBJECT,
    Issuer,
    allow,
    role_arn,
    trusting,
    trusting_token,
)
from support.api.counting_load import increment
from support.api.lossy_relay import LossyRelay
from support.machine.certificates import Authority

OURS = Issuer()
ADMINISTRATOR = {"AccessKeyId": blackbox.ACCESS_KEY, "SecretAccessKey": blackbox.SECRET}
OWN_TEAM = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/team}"}}
ACCESS = {
    "providers": {ISSUER: OURS.provider()},
    "policies": {"own-team": allow("dynamodb:*Item", Resource="*", Condition=OWN_TEAM)},
    "roles": {
        "team": {"trust": trusting(), "policies": ["own-team"]},
        "shop": {"trust": trusting_token(), "policies": ["own-team"], "tags": {"team": "shop"}},
    },
}


def item(team):
    return {"TableName": "teams", "Key": {"pk": {"S": team}}}


@pytest.fixture(scope="module")
def own_server(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sessions")
    authority = Authority(folder, "authority")
    certificate, key = authority.sign("server")
    (folder / "access.json").write_text(json.dumps(ACCESS))
    tls = f"--https-certificate={certificate}", f"--https-key={key}"
    made = blackbox.Stator(folder, "--access=access.json", "--table-delay-seconds=0", *tls)
    made.environment = {"STATOR_ACCESS_KEYS": f"{blackbox.ACCESS_KEY}:{blackbox.SECRET}"}
    made.authority = authority.certificate
    made.start()
    yield made
    made.kill()


@pytest.fixture(scope="module")
def client_of(own_server):
    with contextlib.ExitStack() as clients:

        def make(service, credentials=ADMINISTRATOR):
            client = boto3.client(
                service,
                blackbox.REGION,
                endpoint_url=f"https://127.0.0.1:{own_server.port}",
                verify=str(own_server.authority),
                aws_access_key_id=credentials["AccessKeyId"],
                aws_secret_access_key=credentials["SecretAccessKey"],
                aws_session_token=credentials.get("SessionToken"),
            )
            return clients.enter_context(contextlib.closing(client))

        tables = make("dynamodb")
        tables.create_table(
            TableName="teams",
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        blackbox.wait_until_active(tables, "teams")
        yield make


def refusal(call, **members):
    with pytest.raises(ClientError) as refused:
        call(**members)
    said = refused.value.response
    return said["ResponseMetadata"]["HTTPStatusCode"], *map(said["Error"].get, ("Code", "Message"))


def test_an_open_server_says_who_is_asking(connection):
    form = b"Action=GetCallerIdentity&Version=2011-06-15"
    headers = blackbox.standard_headers("") | {"Content-Type": "application/x-www-form-urlencoded"}
    del headers["X-Amz-Target"]

    assert f"<Arn>{ROOT_ARN}</Arn>".encode() in connection.send("POST", "/", form, headers).text


def test_a_session_is_held_to_its_tags_and_its_policy(client_of):
    answer = client_of("sts").assume_role(
        RoleArn=role_arn("team"),
        RoleSessionName="ann",
        DurationSeconds=900,
        Tags=[{"Key": "team", "Value": "red"}],
        Policy=json.dumps(allow("dynamodb:GetItem", Resource="*")),
    )
    credentials, arn = answer["Credentials"], f"arn:aws:sts::{NUMBER}:assumed-role/team/ann"
    tables = client_of("dynamodb", credentials)

    assert credentials["Expiration"].timestamp() == pytest.approx(time.time() + 900, abs=120)
    assert credentials["AccessKeyId"].startswith("ASIA") and 0 < answer["PackedPolicySize"] < 10
    assert client_of("sts", credentials).get_caller_identity()["Arn"] == arn
    tables.get_item(**item("red"))
    assert "no identity-based policy" in refusal(tables.get_item, **item("blue"))[2]
    assert "no session policy" in refusal(tables.delete_item, **item("red"))[2]


def test_a_role_of_iam_takes_its_sessions_along_and_a_new_one_gets_none(client_of):
    iam, role = client_of("iam"), {"RoleName": "brief"}
    trust = {"AssumeRolePolicyDocument": json.dumps(trusting())}
    iam.create_role(**role, **trust)
    answer = client_of("sts").assume_role(RoleArn=role_arn("brief"), RoleSessionName="ann")
    sts = client_of("sts", answer["Credentials"])
    sts.get_caller_identity()

    iam.delete_role(**role)
    iam.create_role(**role, **trust)

    assert refusal(sts.get_caller_identity)[:2] == (403, "InvalidClientTokenId")


def test_an_administrators_session_has_the_tables_and_not_iam(client_of):
    credentials = client_of("sts").get_session_token()["Credentials"]

    client_of("dynamodb", credentials).delete_item(**item("any"))
    assert refusal(client_of("iam", credentials).list_users)[:2] == (403, "AccessDenied")


def test_an_unchanged_sdk_needs_only_a_token(own_server, client_of, tmp_path, monkeypatch):
    (tmp_path / "token").write_text(token := OURS.token())
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in {
        "ROLE_ARN": role_arn("shop"),
        "WEB_IDENTITY_TOKEN_FILE": tmp_path / "token",
        "ENDPOINT_URL": f"https://127.0.0.1:{own_server.port}",
        "CA_BUNDLE": own_server.authority,
        "DEFAULT_REGION": blackbox.REGION,
        "EC2_METADATA_DISABLED": "true",
        "CONFIG_FILE": tmp_path / "none",
        "SHARED_CREDENTIALS_FILE": tmp_path / "none",
    }.items():
        monkeypatch.setenv(f"AWS_{name}", str(value))

    with contextlib.closing(boto3.Session().client("dynamodb")) as tables:
        tables.get_item(**item("shop"))
        assert refusal(tables.get_item, **item("red"))[1] == "AccessDeniedException"
    assert token.rpartition(".")[2] not in own_server.written


def test_a_token_is_answered_as_aws_answers_it(client_of):
    assume = client_of("sts").assume_role_with_web_identity

    def asked(**claims):
        token = OURS.token(**claims)
        return {"RoleArn": role_arn("shop"), "RoleSessionName": "web", "WebIdentityToken": token}

    answer = assume(**asked())

    said = [answer[name] for name in ("SubjectFromWebIdentityToken", "Provider", "Audience")]
    assert said == [SUBJECT, PROVIDER_ARN, AUDIENCE]
    assert [refusal(assume, **asked(**each)) for each in ({"sub": "other"}, {"aud": "other"})] == [
        (403, "AccessDenied", "Not authorized to perform sts:AssumeRoleWithWebIdentity"),
        (400, "InvalidIdentityToken", "Incorrect token audience"),
    ]
    assert refusal(assume, **asked(exp=1))[:2] == (400, "ExpiredTokenException")


def test_a_session_signs_grpc_calls_too(own_server, client_of):
    said = client_of("sts").assume_role(
        RoleArn=role_arn("team"), RoleSessionName="ann", Tags=[{"Key": "team", "Value": "red"}]
    )["Credentials"]

    async def read():
        tls = grpc.ssl_channel_credentials(own_server.authority.read_bytes())
        key, address = (
            (said["AccessKeyId"], said["SecretAccessKey"]),
            f"127.0.0.1:{own_server.grpc_port}",
        )
        async with Client(address, *key, session_token=said["SessionToken"], tls=tls) as client:
            await client.get_item(**item("red"))
            with pytest.raises(AccessDeniedException, match="assumed-role/team/ann"):
                await client.get_item(**item("blue"))

    asyncio.run(read())


def trusted(server):
    return grpc.ssl_channel_credentials(server.authority.read_bytes())


@pytest.mark.long
def test_the_python_client_counts_once_though_its_token_ends_amid_a_retry(
    own_server, client_of, tmp_path, monkeypatch
):
    (file := tmp_path / "token").write_text(OURS.token(exp=int(time.time()) + 3))
    monkeypatch.delenv("AWS_ACCESS_KEY_ID", raising=False)
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(file))
    monkeypatch.setenv("AWS_ROLE_ARN", role_arn("shop"))
    with (
        LossyRelay(own_server.grpc_port) as relay,
        BlockingClient(relay.address, tls=trusted(own_server)) as client,
    ):
        client.delete_item(**item("shop"))
        relay.lose_answers()  # The client waits for three seconds.
        file.write_text(OURS.token())

        assert client.update_item(**increment("teams", "shop"))["Attributes"] == {"n": {"N": "1"}}


@pytest.mark.long
def test_the_python_client_counts_once_though_a_new_session_resends(own_server, client_of):
    def session(name):
        tags = [{"Key": "team", "Value": "blue"}]
        said = client_of("sts").assume_role(
            RoleArn=role_arn("team"), RoleSessionName=name, Tags=tags
        )["Credentials"]
        return Credentials(said["AccessKeyId"], said["SecretAccessKey"], said["SessionToken"])

    sessions = [session("second"), session("first")]
    with (
        LossyRelay(own_server.grpc_port) as relay,
        BlockingClient(relay.address, tls=trusted(own_server), credentials=sessions.pop) as client,
    ):
        client.delete_item(**item("blue"))
        # They are stale at the resend: three seconds after a heartbeat, which comes each second.
        time.sleep(FRESH_SECONDS - 1.5)
        relay.lose_answers()

        assert client.update_item(**increment("teams", "blue"))["Attributes"] == {"n": {"N": "1"}}
        assert sessions == []
