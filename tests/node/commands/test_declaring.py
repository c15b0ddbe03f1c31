"""`stator local --access` as a process, asked by boto3."""

from __future__ import annotations

import subprocess
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from support.blackbox import ROOT, STATOR, Stator, boto3_client, wait_for

EXAMPLE = (ROOT / "examples" / "access" / "local.yaml").read_text()
ADMIN, REPORT = ("AKIAADMIN000EXAMPLE", "admin-secret"), ("AKIAREPORT00EXAMPLE", "report-secret")
SERVED, DENIED = "ResourceNotFoundException", "AccessDeniedException"
UNKNOWN = "UnrecognizedClientException"


@pytest.mark.parametrize("zones", ["1", pytest.param("3", marks=pytest.mark.long)])
def test_the_file_says_who_may_do_what_while_it_runs(tmp_path, zones):
    file = tmp_path / "access.yaml"
    file.write_text(EXAMPLE)
    server = Stator(tmp_path, "--access", str(file), "--zones", zones).start()

    def scan(key, table="Customers"):
        with closing(boto3_client(server.url, *key)) as client, pytest.raises(ClientError) as said:
            client.scan(TableName=table)
        return said.value.response["Error"]["Code"]

    try:
        assert [scan(REPORT), scan(REPORT, "Orders")] == [SERVED, DENIED]
        assert [scan(ADMIN, "Orders"), scan(("anybody", "any"))] == [SERVED, UNKNOWN]

        file.write_text(EXAMPLE.partition("  report:")[0])

        wait_for(lambda: scan(REPORT) == UNKNOWN or None, "the key is refused")
        assert scan(ADMIN) == SERVED
    finally:
        assert server.stop() == 0
    assert "-secret" not in server.written


@pytest.mark.long
def test_a_bad_file_is_refused_before_anything_is_made(tmp_path):
    (tmp_path / "access.yaml").write_text(EXAMPLE.replace("Allow", "Permit"))
    command = [STATOR, "local", "--access", "access.yaml"]

    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60)

    assert ended.returncode == 1
    assert "access.yaml, line 6: AccessPolicy read-customers: document: statement 1" in ended.stderr
    assert not (tmp_path / "data").exists()
