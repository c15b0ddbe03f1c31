"""`stator local --access` as a process, asked by boto3."""

from __future__ import annotations

import functools
from contextlib import ExitStack, closing

import pytest
from botocore.exceptions import ClientError

from stator_node.cli import commands
from stator_node.features.access.feature import Access
from stator_node.roles.role import CannotStart
from support import forked
from support.blackbox import ROOT, Stator, boto3_client, wait_for

EXAMPLE = (ROOT / "examples" / "access" / "local.yaml").read_text()
ADMIN, REPORT = ("AKIAADMIN000EXAMPLE", "admin-secret"), ("AKIAREPORT00EXAMPLE", "report-secret")
SERVED, DENIED = "ResourceNotFoundException", "AccessDeniedException"
UNKNOWN = "UnrecognizedClientException"


@pytest.mark.parametrize("zones", ["1", pytest.param("3", marks=pytest.mark.long)])
def test_the_file_says_who_may_do_what_while_it_runs(tmp_path, zones):
    file = tmp_path / "access.yaml"
    file.write_text(EXAMPLE)
    server = Stator(tmp_path, "--access", str(file), "--zones", zones).start()
    clients = ExitStack()

    @functools.cache
    def client_with(key):
        return clients.enter_context(closing(boto3_client(server.url, *key)))

    def scan(key, table="Customers"):
        with pytest.raises(ClientError) as said:
            client_with(key).scan(TableName=table)
        return said.value.response["Error"]["Code"]

    try:
        assert [scan(REPORT), scan(REPORT, "Orders")] == [SERVED, DENIED]
        assert [scan(ADMIN, "Orders"), scan(("anybody", "any"))] == [SERVED, UNKNOWN]

        file.write_text(EXAMPLE.partition("  report:")[0])

        wait_for(lambda: scan(REPORT) == UNKNOWN or None, "the key is refused")
        assert scan(ADMIN) == SERVED
    finally:
        clients.close()
        assert server.stop() == 0
    assert "-secret" not in server.written


@pytest.mark.long
def test_a_bad_file_is_refused_before_anything_is_made(tmp_path):
    (tmp_path / "access.yaml").write_text(EXAMPLE.replace("Allow", "Permit"))

    ended = forked.run("local", "--access", "access.yaml", folder=tmp_path, seconds=60)

    assert ended.returncode == 1
    assert "access.yaml, line 6: AccessPolicy read-customers: document: statement 1" in ended.stderr
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize(
    "text, is_of_keys",
    [
        ("AKIA1 hush\n", True),
        ('"shop" "hush"\n', True),
        ("[default]\naws_access_key_id = AKIA1\naws_secret_access_key = hush\n", True),
        ('{"AccessKeyId": "AKIA1", "SecretAccessKey": "hush"}', True),
        ("Access key ID,Secret access key\nAKIA1,hush\n", True),
        (EXAMPLE.replace("Allow", "Permit"), False),
    ],
    ids=["lines", "quoted", "profile", "json", "csv", "users"],
)
def test_a_key_file_is_refused_with_the_flag_that_takes_it(tmp_path, text, is_of_keys):
    (tmp_path / "file").write_text(text)

    with pytest.raises(CannotStart) as refused:
        Access().prepare_gateway(commands.parse(["local", "--access", str(tmp_path / "file")]))

    assert ("--access-keys" in str(refused.value)) == is_of_keys
    assert "hush" not in str(refused.value)
