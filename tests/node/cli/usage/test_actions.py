"""`stator cost` joins pages and checks its price file, and `stator callers` obeys policies."""

from __future__ import annotations

from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from stator_node.cli import commands
from stator_node.cli.usage.actions import all_costs
from stator_node.features.capacity.cost.price_file import SHIPPED
from support.access import audits
from support.access.access_policies import allow, document
from support.blackbox import free_port


def test_the_pages_of_an_estimate_become_one_answer():
    pages = {
        None: {"Tables": ["a"], "LastEvaluatedTableName": "a"},
        "a": {"Tables": [], "LastEvaluatedTableName": "b"},
        "b": {"Tables": ["c"]},
    }

    def call(_, asked):
        assert (asked["WindowSeconds"], asked["Prices"]) == (7_200, SHIPPED.read_text())
        return pages[asked.get("ExclusiveStartTableName")]

    settings = commands.parse(["cost", "--window", "2h", "--prices", str(SHIPPED)])

    assert all_costs(settings, call) == {"Tables": ["a", "c"]}


@pytest.mark.parametrize("command", ["cost", "local"])
def test_a_wrong_price_file_ends_the_command_with_its_line(command, tmp_path, capsys):
    file = tmp_path / "prices.toml"
    file.write_text(SHIPPED.read_text().replace("0.125", "0,125"))
    place = {
        "cost": [f"--endpoint-url=http://127.0.0.1:{free_port()}"],
        "local": [f"--folder={tmp_path}", "--port=0", "--grpc-port=0"],
    }

    assert commands.run([command, *place[command], "--prices", str(file)]) == 1
    assert f"{file}, line 10: " in capsys.readouterr().err


@pytest.mark.long
def test_a_server_with_keys_is_asked_though_the_environment_names_no_region(
    start_stator, tmp_path, monkeypatch
):
    (tmp_path / "keys").write_text("AKIAEXAMPLE secret\n")
    server = start_stator(f"--access-keys={tmp_path}/keys")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIAEXAMPLE")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)

    assert commands.run(["cost", f"--endpoint-url={server.url}"]) == 0


@pytest.mark.long
def test_a_user_sees_the_callers_of_her_table_alone_and_is_audited(
    start_stator, tmp_path, monkeypatch, capsys
):
    server = start_stator(f"--audit={tmp_path / 'audit'}")
    with closing(audits.client("dynamodb", server)) as admin:
        arn = audits.create(admin, "Hers")["TableDescription"]["TableArn"]
        audits.create(admin, "Theirs")
    with closing(audits.client("iam", server)) as iam:
        iam.create_user(UserName="ann")
        policy = document(allow("dynamodb:StatorListCallers", arn))
        iam.put_user_policy(UserName="ann", PolicyName="own", PolicyDocument=policy)
        made = iam.create_access_key(UserName="ann")["AccessKey"]
    key = made["AccessKeyId"], made["SecretAccessKey"]
    with closing(audits.client("dynamodb", server, *key)) as ann:
        for table in ("Hers", "Hers", "Theirs"):
            with pytest.raises(ClientError, match="AccessDenied"):
                ann.scan(TableName=table)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", key[0])
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", key[1])

    words = ["callers", f"--endpoint-url={server.url}"]
    codes = [commands.run(words + table) for table in (["Hers"], ["Theirs"], [])]
    server.stop()

    printed = capsys.readouterr()
    (row,) = (
        line.split()
        for line in printed.out.splitlines()
        if line.startswith("user/ann") and " Scan " in line
    )
    assert (row[:2], row[5:8]) == (["user/ann", "Hers"], ["2", "2", "0"])
    assert codes == [0, 1, 1] and "Theirs" not in printed.out
    records = audits.records_in((tmp_path / "audit").read_text(), eventName="StatorListCallers")
    assert [("errorCode" in each) for each in records] == [False, True, True]
