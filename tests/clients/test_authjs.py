"""Auth.js's adapter reads users and sessions from a global index right after it writes them."""

import contextlib
import json
import subprocess

import pytest

from clients.programs import RUN_SECONDS, environment_of, node_program
from cluster.zones import Zones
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
        counts = subprocess.check_output(
            [*command, zones.url, str(SIGN_INS)],
            env=environment_of({"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET}),
            timeout=3 * RUN_SECONDS,
        )
    finally:
        zones.end()

    wrong = ("missedUsers", "missedAccounts", "missedSessions", "keptSessions")
    assert json.loads(counts) == {"signedIn": SIGN_INS} | dict.fromkeys(wrong, 0)
