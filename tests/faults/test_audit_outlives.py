"""The audit's file on a disk that is full, and under kill -9."""

from __future__ import annotations

import itertools
import subprocess
import threading
from contextlib import suppress

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from support.access.audits import client, create, id_of, records_in
from support.blackbox import free_port, wait_for
from support.monitoring.metrics_page import scraped
from support.storage.small_disks import mounted


@pytest.fixture
def small_disk(tmp_path):
    with mounted(tmp_path / "disk", 1024 * 1024) as path:
        yield path


@pytest.mark.long
def test_a_full_disk_holds_up_changes_and_nothing_else(start_stator, small_disk):
    file, port = small_disk / "audit", free_port()
    options = "--audit-data=writes", "--audit-values=all", f"--metrics-port={port}"
    server = start_stator(f"--audit={file}", *options)
    dynamodb = client("dynamodb", server)
    create(dynamodb, "Music")
    with suppress(OSError):
        (small_disk / "ballast").write_bytes(bytes(2**20))
    item = {"pk": {"S": "a"}, "text": {"S": "x" * 130_000}}

    puts = [id_of(dynamodb.put_item(TableName="Music", Item=item)) for _ in range(140)]
    with pytest.raises(ClientError, match=r"not carried out.*No space left") as refused:
        dynamodb.delete_table(TableName="Music")

    assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503
    assert dynamodb.describe_table(TableName="Music")["Table"]["TableStatus"] == "ACTIVE"
    assert scraped(port).of("stator_audit_failing") == 1
    subprocess.run(["mount", "-o", "remount,size=32m", small_disk], check=True)
    dynamodb.delete_table(TableName="Music")
    dropped = int(scraped(port).of("stator_audit_dropped_total"))
    assert server.stop() == 0
    text = file.read_text()
    assert len(records_in(text)) == text.count("\n")
    assert 0 < dropped < 20
    assert [each["requestID"] for each in records_in(text, eventName="PutItem")] == puts[:-dropped]
    assert f"{dropped} records of the audit were dropped" in server.written


@pytest.mark.long
def test_after_a_kill_every_change_that_was_made_is_on_record(start_stator, tmp_path):
    file, answered = tmp_path / "audit", []
    server = start_stator(f"--audit={file}")

    def make_users(iam, prefix):
        with suppress(BotoCoreError):
            for number in itertools.count():
                made = iam.create_user(UserName=f"{prefix}{number}")
                answered.append(id_of(made))

    makers = [threading.Thread(target=make_users, args=(client("iam", server), p)) for p in "abc"]
    for maker in makers:
        maker.start()
    wait_for(lambda: len(answered) > 20 or None, "some users")
    server.kill()
    for maker in makers:
        maker.join()

    text = file.read_text()
    users = client("iam", start_stator(f"--audit={file}")).list_users(MaxItems=1_000)["Users"]
    intended = {each["requestParameters"]["userName"] for each in records_in(text)}
    assert {user["UserName"] for user in users} <= intended
    assert set(answered) <= {each["requestID"] for each in records_in(text, eventType="AwsApiCall")}
