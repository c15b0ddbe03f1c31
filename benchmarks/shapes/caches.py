"""What must not be computed anew for each request: temporary keys in turn, and records' sizes."""

from __future__ import annotations

import http.client
import itertools
import json
import re
import statistics
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from typing import Any

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from harness.calls import send
from harness.load import Signer
from harness.servers import ACCESS_KEY, SECRET, SIGNER
from harness.workloads import OWN_KEYS, create_table, get_item, item, policy
from shapes.client import STREAM
from shapes.figures import Figure
from shapes.subjects import TURNS, Run, Subject

TURN_REQUESTS = 300
# Keys in turn, and the aim. A gateway's caches hold about 16,000.
KEY_COUNTS = {5_000: 3, 15_000: 3, 20_000: None}
RECORDS = 100


def temporary_keys(run: Run) -> Iterator[Figure]:
    """Each key is a session of one role, whose policy has a condition on keys."""
    subject = run.start()
    subject.upgrade()
    create_table(subject.server.port, SIGNER, "items")
    subject.client.call("PutItem", TableName="items", Item=item(0))
    sessions, signers = _sessions(subject), list[Signer]()

    def cost(turn: Iterator[Signer], count: int = TURN_REQUESTS) -> float:
        requests = [signer.request(*get_item(0)) for signer in itertools.islice(turn, count)]
        began = subject.cpu_seconds(processes)
        send(subject.server, requests, clients=16)
        return subject.cpu_seconds(processes) - began

    processes, alone = subject.processes(), itertools.repeat(next(sessions))
    for keys, aim in KEY_COUNTS.items():
        signers += itertools.islice(sessions, run.scaled(keys) - len(signers))
        in_turn = itertools.cycle(signers)
        cost(in_turn, len(signers) * (1 if aim else 2))  # Full caches take longer to settle.
        ratio = statistics.median(cost(in_turn) / cost(alone) for _ in range(TURNS))
        what = f"CPU time of a GetItem with {len(signers):,} temporary keys in turn, over one key"
        yield Figure(what, ratio, aim)


def _sessions(subject: Subject) -> Iterator[Signer]:
    with closing(http.client.HTTPConnection("127.0.0.1", subject.server.port)) as connection:
        iam = partial(_form, connection, "iam", Version="2010-05-08", RoleName="reader")
        root = {"AWS": "arn:aws:iam::111122223333:root"}
        trust = {"Effect": "Allow", "Principal": root, "Action": "sts:AssumeRole"}
        document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
        tags = {"Tags.member.1.Key": "tenant", "Tags.member.1.Value": "customer"}
        role = iam(Action="CreateRole", AssumeRolePolicyDocument=document, **tags)["Arn"]
        iam(Action="PutRolePolicy", PolicyName="own", PolicyDocument=policy(OWN_KEYS))
        sts = partial(_form, connection, "sts", Version="2011-06-15", RoleArn=role)
        for number in itertools.count():
            key = sts(Action="AssumeRole", RoleSessionName=f"session-{number}")
            yield Signer(key["AccessKeyId"], key["SecretAccessKey"], token=key["SessionToken"])


def _form(connection: http.client.HTTPConnection, service: str, **members: str) -> dict[str, str]:
    """Return the texts of an answer by their elements' names. boto3 would take most of the time."""
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    request = AWSRequest("POST", f"http://127.0.0.1:{connection.port}/", headers, members)
    SigV4Auth(Credentials(ACCESS_KEY, SECRET), service, "us-east-1").add_auth(request)
    prepared = request.prepare()
    connection.request("POST", "/", str(prepared.body).encode(), dict(prepared.headers))
    response = connection.getresponse()
    text = response.read().decode()
    if response.status != http.HTTPStatus.OK:
        raise RuntimeError(text)
    return dict(re.findall(r"<(\w+)>([^<]+)<", text))


def stream_records(run: Run) -> Iterator[Figure]:
    subject = run.start()
    subject.upgrade()
    client = subject.client
    create_table(subject.server.port, SIGNER, "items")
    changed = client.call("UpdateTable", TableName="items", **STREAM)["TableDescription"]
    client.wait_until_active("items")
    client.put_all("items", map(item, range(RECORDS)))

    def streams(operation: str, **body: object) -> dict[str, Any]:
        return client.call(f"DynamoDBStreams_20120810.{operation}", **body)

    arn = {"StreamArn": changed["LatestStreamArn"]}
    (shard,) = streams("DescribeStream", **arn)["StreamDescription"]["Shards"]
    start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
    records = partial(streams, "GetRecords", **streams("GetShardIterator", **arn, **start))
    scan = partial(client.call, "Scan", TableName="items")
    assert len(records()["Records"]) == scan()["Count"] == RECORDS
    processes = subject.processes()

    def cost(read: Callable[[], object]) -> float:
        began = subject.cpu_seconds(processes)
        for _ in range(20):
            read()
        return subject.cpu_seconds(processes) - began

    ratio = statistics.median(cost(records) / cost(scan) for _ in range(TURNS))
    yield Figure(f"CPU time of GetRecords of {RECORDS} items of 1 KB, over their Scan", ratio, 3)
