"""The PartiQL that a guide prints, to the letter and with comments, by boto3 and the AWS CLI."""

from __future__ import annotations

import json
import shlex
from contextlib import closing

import pytest

from guides.commands import Command
from guides.test_commands import run
from support import blackbox
from support.requests.transaction_bodies import item

STATEMENT = """-- PartiQL query
SELECT * FROM Orders WHERE user_id = 'u-001' AND order_date > '2026-01-01'

-- Still uses partition key internally — no full table scans without PK
-- Easier for developers who know SQL but want DynamoDB's scale
"""
KEYS = {"user_id": "HASH", "order_date": "RANGE"}
ORDERS = [
    item(user_id=user, order_date=f"2026-0{month}-01")
    for user in ("u-001", "u-002")
    for month in (1, 2, 3)
]


@pytest.mark.long
def test_the_select_of_a_guide_finds_the_later_orders_of_one_user(start_stator, tmp_path):
    server = start_stator()
    with closing(blackbox.boto3_client(server.url)) as client:
        client.create_table(
            TableName="Orders",
            KeySchema=[{"AttributeName": name, "KeyType": role} for name, role in KEYS.items()],
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in KEYS],
            BillingMode="PAY_PER_REQUEST",
        )
        blackbox.wait_until_active(client, "Orders")
        for order in ORDERS:
            client.put_item(TableName="Orders", Item=order)

        # A Scan would read other rows among its first two.
        assert client.execute_statement(Statement=STATEMENT, Limit=2)["Items"] == ORDERS[1:3]

    command = Command(f"aws dynamodb execute-statement --statement {shlex.quote(STATEMENT)}")
    done = run(command, server, tmp_path)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["Items"] == ORDERS[1:3]
