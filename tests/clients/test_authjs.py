"""Auth.js's adapter reads users and sessions from a global index right after it writes them."""

import contextlib
import json
import subprocess

import pytest

from clients.programs import RUN_SECONDS, environment_of, node_program
from cluster.zones import Zones
from stator_node.engine.routing.index_waits import WAIT_SECONDS
from support.blackbox import ACCESS_KEY, SECRET, boto3_client, wait_until_active
from support.table_bodies import attributes, create_body, index, keys

SIGN_INS = 500
TABLE = create_body(
    TableName="next-auth",
    AttributeDefinitions=attributes(pk="S", sk="S", GSI1PK="S", GSI1SK="S"),
    KeySchema=keys("pk", "sk"),
    GlobalSecondaryIndexes=[index("GSI1", "GSI1PK", "GSI1SK")],
)


@pytest.mark.long
@pytest.mark.timeout(400)
def test_nobody_is_missed_who_signs_in_or_out_on_three_zones(tmp_path):
    command = node_program("authjs", "sign_ins.js")
    zones = Zones(tmp_path)
    try:
        zones.start()
        with contextlib.closing(boto3_client(zones.url)) as client:
            client.create_table(**TABLE)
            wait_until_active(client, "next-auth")
        printed = subprocess.check_output(
            [*command, zones.url, str(SIGN_INS)],
            env=environment_of({"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET}),
            timeout=3 * RUN_SECONDS,
        )
    finally:
        zones.end()

    reads = [json.loads(line) for line in printed.splitlines()]
    missed = [read for read in reads if not read["shown"]]
    # A Query gives up its wait if the machine holds a node up for so long.
    assert [read for read in missed if read["seconds"] < WAIT_SECONDS] == []
    assert len(missed) <= len(reads) / 100, missed
    assert sum(read["name"] == "sign-in" for read in reads) == SIGN_INS
