"""The gateway of a pool as its clients have it: two servers, a key, and the load that is checked.

Used by the tests in this folder that have a pool of real pods. The load is that of
`history_load.py`: boto3 and gRPC clients at once, whose history two checkers verify.
"""

from __future__ import annotations

import base64
import multiprocessing
import random
import socket
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass
from multiprocessing.synchronize import Barrier
from pathlib import Path
from typing import Any

from botocore.exceptions import ClientError

from stator_node.api.access_key_forms import parse_file
from support.blackbox import boto3_client, surely, wait_for, wait_until_active
from support.history_clients import ApiClient, Boto3ApiClient, GrpcApiClient, UnaryApiClient
from support.history_load import Load, judged_load
from support.service_clients import client_of
from testbed.cluster import Cluster
from testbed.given import GivenCluster
from testbed.kubectl import Kubectl

AnyCluster = Cluster | GivenCluster

TABLE = "History"
HTTP_PORT, GRPC_PORT = 8000, 8001
BOTO3_CLIENTS = 4
PAUSE_SECONDS = 0.4  # two processors run everything: nodes, pods and clients
MORE = 20  # writes that show that all goes on


@dataclass(frozen=True, slots=True)
class Gateway:
    """Where its servers are found, as `host:port`, and the key of an administrator: id, secret."""

    http: str
    grpc: str
    key: tuple[str, str]

    @contextmanager
    def client(self) -> Iterator[Any]:
        """boto3 with that key."""
        made = boto3_client(f"http://{self.http}", *self.key)
        yield made
        made.close()

    def iam(self) -> AbstractContextManager[Any]:
        key, secret = self.key
        return closing(client_of("iam", f"http://{self.http}", "query", key=key, secret=secret))

    @contextmanager
    def under_load(self, folder: Path, seed: int) -> Iterator[Load]:
        """Clients at work on `TABLE`; at the end their history is checked.

        A table has one load of each seed in its life: a history begins with nothing.
        """
        endpoints = self.endpoints()
        with judged_load(endpoints, folder, seed, table=TABLE, pause_seconds=PAUSE_SECONDS) as load:
            yield load

    @contextmanager
    def serving_another_process(self, folder: Path, seed: int) -> Iterator[None]:
        """The same load, with writes before and after the block, from a process of its own.

        It is for a second cluster, because gRPC's threads stay in the network where they began.
        """
        spawning = multiprocessing.get_context("spawn")
        meeting = spawning.Barrier(2, timeout=300)
        process = spawning.Process(target=self._load_between, args=(meeting, folder, seed))
        process.start()
        try:
            meeting.wait()
            yield
            meeting.wait()
            process.join()
            assert process.exitcode == 0, "the load has failed, and its process has printed why"
        finally:
            process.kill()

    def _load_between(self, meeting: Barrier, folder: Path, seed: int) -> None:
        with self.under_load(folder, seed) as load:
            load.wait_for_success(60, MORE)
            meeting.wait()
            meeting.wait()
            load.wait_for_success(60, MORE)

    def endpoints(self) -> list[ApiClient]:
        return [
            *(Boto3ApiClient(f"http://{self.http}", self.key) for _ in range(BOTO3_CLIENTS)),
            GrpcApiClient(lambda: self.grpc, self.key),
            UnaryApiClient(lambda: self.grpc, self.key),
        ]


@contextmanager
def gateway_of(cluster: AnyCluster, pool: str, namespace: str) -> Iterator[Gateway]:
    """The pool's gateway, when it serves, with the first administrator's key."""
    own, name = f"--namespace={namespace}", f"{pool}-gateway"
    words = ("rollout", "status", f"deployment/{name}", "--timeout=120s", own)
    cluster.kubectl(*words, seconds=130)
    key = access_keys(cluster.kubectl, pool, namespace)[0]
    with cluster.reached(name, (HTTP_PORT, GRPC_PORT), namespace) as (http, grpc):
        for address in (http, grpc):
            # A Service that was just made is known to a machine's packet filter a moment later.
            wait_for(lambda address=address: _is_open(address), f"{name} at {address}")
        yield Gateway(http, grpc, key)


def _is_open(address: str) -> bool | None:
    host, _, port = address.rpartition(":")
    try:
        socket.create_connection((host.strip("[]"), int(port)), timeout=2).close()
    except OSError:
        return None
    return True


def access_keys(kubectl: Kubectl, pool: str, namespace: str) -> list[tuple[str, str]]:
    """The keys of a pool's Secret, in their order: id and secret of each."""
    secret = kubectl.get("secret", f"{pool}-access-keys", f"--namespace={namespace}")
    text = base64.b64decode(secret["data"]["access-keys"]).decode()
    found = parse_file(text, "access-keys").values()
    return [(each.access_key_id, each.secret_access_key) for each in found]


def create_table(client: Any, name: str = TABLE, **members: Any) -> None:
    """Make a table, at the first try: so a pool that is Ready has promised."""
    ask_for_table(client, name, **members)
    wait_until_active(client, name)


def ask_for_table(client: Any, name: str, **members: Any) -> None:
    client.create_table(
        TableName=name,
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        **{"BillingMode": "PAY_PER_REQUEST"} | members,
    )


def make_large_table(client, name):
    """Make a table of 8 MB that do not compress, and return its items."""
    create_table(client, name)
    values = (random.Random(number).randbytes(200_000) for number in range(40))
    items = [{"pk": {"S": str(at)}, "v": {"B": value}} for at, value in enumerate(values)]
    for item in items:
        client.put_item(TableName=name, Item=item)
    return items


def flood_a_small_table(client: Any, name: str) -> dict[str, Any] | None:
    """Make a table of one write unit, and write an hour's worth. The first refusal, if any."""
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    create_table(client, name, BillingMode="PROVISIONED", ProvisionedThroughput=units)
    try:
        for key in range(10):
            item = {"pk": {"S": str(key)}, "v": {"S": "v" * 370_000}}
            surely(client.put_item, TableName=name, Item=item)
    except client.exceptions.ProvisionedThroughputExceededException as refused:
        return refused.response
    return None


def is_there(client: Any, key: str) -> bool:
    return "Item" in client.get_item(TableName=TABLE, Key={"pk": {"S": key}}, ConsistentRead=True)


def until_made(make: Callable[[], object], exists: str) -> None:
    """Repeat it after a 5xx, as an SDK does. `exists`: the error where that had made it."""
    try:
        surely(make)
    except ClientError as error:
        if error.response["Error"]["Code"] != exists:
            raise
