"""Users and keys over separate gateways: a key stops everywhere, and the supervisor may be away."""

from __future__ import annotations

import shutil
import threading
import time
from contextlib import ExitStack, closing

import pytest
from botocore.exceptions import ClientError

from cluster.fake_operator import FakeOperator
from cluster.separate import ZONES, Pods, create_music
from support.access.accounts import document
from support.blackbox import boto3_client, surely, wait_for
from support.monitoring.metrics_page import MetricsPage
from support.service_clients import client_of

UNKNOWN, AWAY = "UnrecognizedClientException", "ServiceUnavailable"


def outcome(client) -> str:
    try:
        client.get_item(TableName="Music", Key={"pk": {"S": "k"}})
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "served"


def until(expected: str, *clients) -> None:
    wait_for(lambda: all(outcome(each) == expected for each in clients) or None, expected)


class Load(threading.Thread):
    """Reads by each client in turn, and notes when it began each read and how that went."""

    def __init__(self, clients) -> None:
        super().__init__(daemon=True)
        self.seen = {client: [] for client in clients}
        self._ended = threading.Event()
        self.start()

    def run(self) -> None:
        while not self._ended.wait(0.01):
            for client, seen in self.seen.items():
                seen.append((time.monotonic(), outcome(client)))

    def close(self) -> None:
        self._ended.set()
        self.join()


@pytest.fixture
def stack():
    with ExitStack() as made:
        yield made


def user_with_key(iam, name: str) -> tuple[str, str]:
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="reading", PolicyDocument=document())
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def test_a_key_stops_on_all_gateways_and_nothing_else_does(tmp_path, stack) -> None:
    stack.callback((pods := Pods(tmp_path)).end)
    pods.environment = {"STATOR_ACCESS_KEYS": "key:secret"}
    for zone in ZONES:
        pods.start_node(zone)
    pods.start_supervisor()
    gateways = [pods.start_gateway(), pods.start_gateway()]
    kept = lambda client: stack.enter_context(closing(client))
    everywhere = lambda *key: [kept(boto3_client(each.url, *key)) for each in gateways]
    iam = kept(client_of("iam", gateways[0].url, "query"))
    surely(iam.list_users)
    leaked, other = user_with_key(iam, "ann"), user_with_key(iam, "bob")
    anns, bobs, administrators = (everywhere(*key) for key in (leaked, other, ("key", "secret")))
    create_music(administrators[0])
    until("served", *anns, *bobs, *administrators)

    with closing(Load([*anns, *bobs, *administrators])) as load:
        iam.update_access_key(UserName="ann", AccessKeyId=leaked[0], Status="Inactive")
        disabled = time.monotonic()
        wait_for(lambda: all(UNKNOWN in dict(load.seen[it]).values() for it in anns) or None, "end")
    served = [at - disabled for it in anns for at, how in load.seen[it] if how == "served"]
    assert max(served, default=0) < 5
    assert {how for it in (*bobs, *administrators) for _, how in load.seen[it]} == {"served"}

    pods.supervisor.kill()
    late = pods.start_gateway("", "--account-patience-seconds=2")
    bob, administrator = (kept(boto3_client(late.url, *key)) for key in (other, ("key", "secret")))
    assert [outcome(each) for each in (*bobs, *anns)] == ["served"] * 2 + [UNKNOWN] * 2
    until("served", bob, administrator)

    for zone in ZONES[1:]:  # Nobody can confirm the account any more.
        pods.nodes[zone].kill()
    until(AWAY, bob)
    until("served", *bobs, administrator)
    assert MetricsPage(gateways[0].figures()).of("stator_account_age_seconds") > 1

    for zone in ZONES[1:]:
        pods.start_node(zone, awaited="/started")
    shutil.rmtree(tmp_path / "steering")
    pods.start_supervisor()
    until("served", bob)
    assert [outcome(each) for each in (*bobs, *anns)] == ["served"] * 2 + [UNKNOWN] * 2


@pytest.mark.thorough
def test_an_account_policy_outlives_a_zone(tmp_path, stack):
    stack.callback((pods := Pods(tmp_path)).end)
    pods.environment = {"STATOR_ACCESS_KEYS": "key:secret"}
    nodes = [pods.start_node(zone) for zone in ZONES]
    pods.start_supervisor()
    new = pods.start_gateway()
    kept = lambda client: stack.enter_context(closing(client))
    iam = kept(client_of("iam", new.url, "query"))
    surely(iam.list_users)
    key = user_with_key(iam, "ann")
    client = kept(boto3_client(new.url, *key))
    create_music(kept(boto3_client(new.url, "key", "secret")))
    until("served", client)

    def bound(action):
        declared = {"account_policies": {"p": {"document": document("Deny", action)}}}
        FakeOperator(pods.operator_port).ask("PUT", "access", declared=declared)

    bound("dynamodb:GetItem")
    for each in (pods.supervisor, new, nodes[0]):
        each.kill()
    at_restarted = kept(boto3_client(pods.start_gateway().url, *key))
    assert wait_for(lambda: {outcome(at_restarted)} - {AWAY} or None, "the account") == {
        "AccessDeniedException"
    }
