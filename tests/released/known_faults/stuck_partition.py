"""Two partitions on three zones whose writes a release has stopped with an entry it cannot send.

A list of tiny numbers is stored 47 times as large as DynamoDB counts it. Together with its stream
record it exceeds a frame. `record.py` records the directories, and `test_stuck_partition.py` opens
them.
"""

from __future__ import annotations

import contextlib

from released import story
from released.answers import call
from support.blackbox import Connection

RELEASE = "0c4d3587"
BY_PUT, BY_TRANSACTION = TABLES = "StuckByPut", "StuckByTransaction"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}


def small(name):
    return {"pk": {"S": name}}


def large(number="1E-130"):
    return small("large") | {"numbers": {"L": [{"N": number}] * 80_000}}


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find."""
    deployment.start(release)
    server = deployment.server
    for name in TABLES:
        story.create(server, name, story.PLAIN | STREAM)
    story.wait_until_done(server, TABLES)
    for name in TABLES:
        call(server, "PutItem", TableName=name, Item=small("before"))
    deployment.settle()
    nodes = deployment.steering.status()["nodes"]

    puts = [{"Put": {"TableName": BY_TRANSACTION, "Item": it}} for it in (large(), small("with"))]
    # On a busy machine either request may end in an election instead, which drops its entry.
    transaction = {"TransactItems": puts, "ClientRequestToken": "once"}
    story.wait_until(
        lambda: _status(server, "TransactWriteItems", **transaction) == 200, "the commit"
    )
    story.wait_until(
        lambda: _put_fails(server, BY_PUT, large()) and _put_fails(server, BY_PUT, small("probe")),
        "a stuck partition",
    )
    for name in TABLES:
        assert _put_fails(server, name, small("probe")), f"{name} is not stuck"
    deployment.kill()
    return {
        "acknowledged": {BY_PUT: ["before"], BY_TRANSACTION: ["before", "large", "with"]},
        "ports": sorted({int(each["address"].rpartition(":")[2]) for each in nodes}),
        "now": deployment.calendar.now(),
    }


def _put_fails(server, name, item):
    return _status(server, "PutItem", TableName=name, Item=item) >= 500


def _status(server, operation, **request):
    with contextlib.closing(Connection(server.url)) as connection:
        return connection.call(operation, request).status
