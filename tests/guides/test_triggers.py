"""The guides' handlers and their mapping's command run as printed, but for the stream's ARN."""

from __future__ import annotations

from pathlib import Path

import pytest

from guides.commands import Command
from guides.test_commands import run
from support import blackbox

PROCESS_ORDER_CHANGES = """
import json

def lambda_handler(event, context):
    for record in event['Records']:
        event_name = record['eventName']
        print(f"Detected {event_name} event")
        if event_name == 'INSERT':
            new_item = record['dynamodb']['NewImage']
            print("New order:", new_item)
        elif event_name == 'REMOVE':
            old_item = record['dynamodb']['OldImage']
            print("Deleted order:", old_item)
    return {'statusCode': 200}
"""
BY_EVENT_NAME = """
# Lambda processing stream
def handler(event, context):
    for record in event['Records']:
        if record['eventName'] == 'INSERT':
            new_item = record['dynamodb']['NewImage']
            # Sync to Elasticsearch, send notification, etc.
        elif record['eventName'] == 'MODIFY':
            old_item = record['dynamodb']['OldImage']
            new_item = record['dynamodb']['NewImage']
            # Detect changes
        elif record['eventName'] == 'REMOVE':
            old_item = record['dynamodb']['OldImage']
            # Cleanup related data
"""
# That one shows nothing, so this says what it has got through, and that boto3 finds the server.
WITNESS = """
import boto3, by_event_name

def handler(event, context):
    by_event_name.handler(event, context)
    print(event["Records"][-1]["eventName"], *boto3.client("dynamodb").list_tables()["TableNames"])
"""
CREATE_MAPPING = r"""aws lambda create-event-source-mapping \
--function-name ProcessOrderChanges \
--event-source-arn {arn} \
--starting-position LATEST
"""


@pytest.mark.long
def test_the_handlers_of_the_guides_are_told_of_each_change(tmp_path: Path) -> None:
    files = {"orders": PROCESS_ORDER_CHANGES, "by_event_name": BY_EVENT_NAME, "witness": WITNESS}
    for name, text in files.items():
        (tmp_path / f"{name}.py").write_text(text)
    functions = "ProcessOrderChanges=orders.lambda_handler", "Sync=witness.handler"
    server = blackbox.Stator(tmp_path, *(f"--function={each}" for each in functions)).start()
    client = blackbox.boto3_client(server.url)
    key = {"OrderId": {"S": "ORD1001"}}
    try:
        arn = client.create_table(
            TableName="OrdersCDC",
            AttributeDefinitions=[{"AttributeName": "OrderId", "AttributeType": "S"}],
            KeySchema=[{"AttributeName": "OrderId", "KeyType": "HASH"}],
            BillingMode="PAY_PER_REQUEST",
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        )["TableDescription"]["LatestStreamArn"]
        command = CREATE_MAPPING.format(arn=arn)
        for text in (command, command.replace("ProcessOrderChanges", "Sync")):
            done = run(Command(text), server, tmp_path)
            assert done.returncode == 0, done.stderr

        client.put_item(TableName="OrdersCDC", Item=key | {"Total": {"N": "450"}})
        client.put_item(TableName="OrdersCDC", Item=key)
        client.delete_item(TableName="OrdersCDC", Key=key)

        last = "Deleted order", "Sync: REMOVE OrdersCDC"
        blackbox.wait_for(lambda: all(it in server.written for it in last) or None, "both", 60)
    finally:
        client.close()
        assert server.stop() == 0

    lines = [line.partition("ProcessOrderChanges: ")[2] for line in server.written.splitlines()]
    assert [each for each in lines if each] == [
        "Detected INSERT event",
        "New order: {'OrderId': {'S': 'ORD1001'}, 'Total': {'N': '450'}}",
        "Detected MODIFY event",
        "Detected REMOVE event",
        f"Deleted order: {key}",
    ]
    assert "Traceback" not in server.written
