"""The guides' commands on global tables, through the AWS CLI at one endpoint of four Regions."""

import json
from contextlib import closing

import pytest

from guides.commands import ANY, Command, table
from guides.test_commands import missing, run
from support.blackbox import Connection, wait_for
from support.linked_regions import regions_flag, signed_for, wait_for_replicas

OHIO, MUMBAI, FRANKFURT, VIRGINIA = REGIONS = "us-east-2", "ap-south-1", "eu-central-1", "us-east-1"
UPDATE = r"""aws dynamodb update-table \
--table-name OrdersGlobal \
--replica-updates "[{\\"ACTION\\":{\\"RegionName\\": \"REGION\\\"}}]" \
--region us-east-2"""
CREATE = r"""aws dynamodb create-table \
--table-name OrdersGlobal \
--attribute-definitions AttributeName=OrderId,AttributeType=S \
--key-schema AttributeName=OrderId,KeyType=HASH \
--billing-mode PAY_PER_REQUEST \
--region us-east-2"""
DESCRIBE = r'''aws dynamodb describe-table \
--table-name OrdersGlobal \
--region us-east-2 \
--query "Table.Replicas"'''
PUT = r"""aws dynamodb put-item \
--table-name OrdersGlobal \
--item '{"OrderId":{"S":"ORD5001"}, "UserId":{"S":"U100"}, "Total":{"N":"450"} }' \
--region us-east-2"""
GET = r"""aws dynamodb get-item \
--table-name OrdersGlobal \
--key '{"OrderId":{"S":"ORD5001"} }' \
--region ap-south-1"""
CREATE_GLOBAL = r"""aws dynamodb create-global-table \
--global-table-name Orders \
--replication-group RegionName=us-east-1 RegionName=ap-south-1"""


def update(action, region):
    text = UPDATE.replace("ACTION", action).replace("REGION", region)
    return Command(
        text,
        {"TableDescription": {"TableStatus": "UPDATING"}},
        mended=text.replace(r"\\\"", r"\"").replace(r'\\"', r"\""),
        flaw="with its doubled backslashes the shell hands the CLI no JSON",
    )


@pytest.mark.long
@pytest.mark.timeout(300)
def test_the_commands_on_global_tables_answer_as_the_guides_say(start_stator, tmp_path):
    flag = regions_flag(*REGIONS)
    *_, server = (start_stator(f"--region={each}", flag, data=tmp_path / each) for each in REGIONS)

    def say(command, *replicas):
        done = run(command, server, tmp_path)
        assert done.returncode == 0, (command.shell, done.stderr)
        assert missing(command.answer, json.loads(done.stdout or "null")) == [], command.shell
        wait_for_replicas(raw, OHIO, "OrdersGlobal", replicas)

    def in_mumbai():
        return raw.call("Scan", {"TableName": "OrdersGlobal"}, **signed_for(MUMBAI))

    with closing(Connection(server.url)) as raw:
        say(Command(CREATE, ANY))
        say(update("Create", MUMBAI), MUMBAI)
        # The guide shows the own Region too, which DynamoDB does not.
        say(Command(DESCRIBE, [{"RegionName": MUMBAI, "ReplicaStatus": "ACTIVE"}]), MUMBAI)
        say(Command(PUT), MUMBAI)
        wait_for(lambda: in_mumbai().body.get("Count") or None, "the item in Mumbai")
        say(Command(GET, {"Item": {"Total": {"N": "450"}}}), MUMBAI)
        say(update("Create", FRANKFURT), MUMBAI, FRANKFURT)
        say(update("Delete", MUMBAI), FRANKFURT)
        assert in_mumbai().error == "ResourceNotFoundException"

        raw.call("CreateTable", table("Orders", "OrderId"))  # The guide takes it for granted.
        wait_for_replicas(raw, VIRGINIA, "Orders", ())
        made = {"GlobalTableDescription": {"GlobalTableName": "Orders"}}
        say(Command(CREATE_GLOBAL, made), FRANKFURT)
        wait_for_replicas(raw, MUMBAI, "Orders", [VIRGINIA])
