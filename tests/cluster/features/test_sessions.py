"""A session at separate gateways: each knows it without the supervisor, and each ends it."""

from __future__ import annotations

import json
from contextlib import ExitStack, closing

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster.separate import ZONES, Pods
from support.access.web_identity import trusting
from support.blackbox import REGION, surely, wait_for
from support.service_clients import client_of


def outcome(sts) -> str:
    try:
        return sts.get_caller_identity()["Arn"].partition("/")[2]
    except ClientError as error:
        return error.response["Error"]["Code"]


def until(expected: str, clients) -> None:
    wait_for(lambda: all(outcome(each) == expected for each in clients) or None, expected)


def test_a_session_needs_no_supervisor_and_ends_everywhere_with_its_role(tmp_path) -> None:
    with ExitStack() as stack:
        stack.callback((pods := Pods(tmp_path)).end)
        pods.environment = {"STATOR_ACCESS_KEYS": "key:secret"}
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor()
        urls = [pods.start_gateway().url for _ in range(2)]
        kept = lambda client: stack.enter_context(closing(client))
        iam, sts = (kept(client_of(name, urls[0], "query")) for name in ("iam", "sts"))
        surely(iam.list_roles)
        role = iam.create_role(RoleName="r", AssumeRolePolicyDocument=json.dumps(trusting()))

        def session(name: str) -> list:
            asked = {"RoleArn": role["Role"]["Arn"], "RoleSessionName": name}
            said = surely(sts.assume_role, **asked)["Credentials"]
            key = {
                "aws_access_key_id": said["AccessKeyId"],
                "aws_secret_access_key": said["SecretAccessKey"],
                "aws_session_token": said["SessionToken"],
                "config": Config(retries={"total_max_attempts": 1}),
            }
            return [kept(boto3.client("sts", REGION, endpoint_url=url, **key)) for url in urls]

        until("r/early", early := session("early"))
        pods.supervisor.kill()
        late = session("late")
        assert [outcome(each) for each in (*early, *late)] == ["r/early"] * 2 + ["r/late"] * 2

        pods.start_supervisor()
        surely(iam.list_roles)
        until("r/late", late)
        iam.delete_role(RoleName="r")
        until("InvalidClientTokenId", [*early, *late])
