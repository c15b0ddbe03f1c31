"""The fixture `stator` in somebody's project: a pytest of its own, and the entry point."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from support.blackbox import free_port, wait_for
from support.machine.process_tree import descendants_of, is_running

pytest_plugins = ["pytester"]

START = """
import json, os, sys, time, urllib.request
import boto3, pytest

def create(name="Music", **more):
    return boto3.client("dynamodb").create_table(
        TableName=name, BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}], **more,
    )["TableDescription"]

def move_clock(stator, seconds):
    body = json.dumps({"advance_seconds": seconds}).encode()
    urllib.request.urlopen(f"{stator.url}/_stator/clock", body).close()
"""
EVERYTHING = """
pytestmark = pytest.mark.stator("--function=shop=handler.handle")

def records():
    dynamodb, iam = boto3.client("dynamodb"), boto3.client("iam")
    return [
        dynamodb.list_tables()["TableNames"],
        dynamodb.list_backups()["BackupSummaries"],
        boto3.client("dynamodbstreams").list_streams()["Streams"],
        iam.list_users()["Users"],
        boto3.client("lambda").list_event_source_mappings()["EventSourceMappings"],
        boto3.client("cloudwatch").describe_alarms()["MetricAlarms"],
    ]

@pytest.mark.parametrize("turn", range(2))
def test_everything(stator, turn):
    assert not any(records())
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    table = create(DeletionProtectionEnabled=True, StreamSpecification=stream)
    assert table["CreationDateTime"].timestamp() < time.time() + 3600
    boto3.client("dynamodb").create_backup(TableName="Music", BackupName="kept")
    boto3.client("iam").create_user(UserName="reader")
    boto3.client("lambda").create_event_source_mapping(
        EventSourceArn=table["LatestStreamArn"], FunctionName="shop", StartingPosition="LATEST"
    )
    boto3.client("cloudwatch").put_metric_alarm(
        AlarmName="busy", Namespace="AWS/DynamoDB", MetricName="ConsumedReadCapacityUnits",
        Statistic="Sum", Period=60, EvaluationPeriods=1, Threshold=1,
        ComparisonOperator="GreaterThanThreshold",
    )
    assert all(records())
    move_clock(stator, 86_400)
"""


@pytest.fixture
def project(pytester, monkeypatch):
    """Of the installed plugins it has only Stator's, by the name of its entry point."""
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p stator --strict-markers --strict-config -W error")
    # Should the fixture fail to lead a client to its server, nothing leaves this machine.
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{free_port()}")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    return pytester


def test_a_project_that_does_not_ask_gets_no_server_and_none_of_its_modules(project):
    project.makepyfile("""
        import os, sys, pytest

        def test_nothing():
            ours = {name for name in sys.modules if name.startswith("stator_")}
            assert "stator_node.testing.plugin" in ours
            assert {name for name in ours if ".testing" not in name} == {"stator_node"}
            assert not {"boto3", "grpc", "asyncio"} & set(sys.modules)
            with pytest.raises(ChildProcessError):
                os.waitpid(-1, os.WNOHANG)
    """)

    # From Python 3.14 on, the debugger imports asyncio.
    project.runpytest_subprocess("-p", "no:debugging").assert_outcomes(passed=1)


@pytest.mark.long
def test_a_test_finds_nothing_of_the_one_before(project):
    project.makeini("[pytest]\nstator_flags = --test-clock")
    project.makepyfile(test_it=START + EVERYTHING, handler="def handle(event, context): pass")

    project.runpytest_subprocess().assert_outcomes(passed=2)


@pytest.mark.long
def test_each_test_begins_with_the_tables_of_a_template(project):
    tests = """
@pytest.mark.parametrize("turn", range(2))
def test_it(stator, turn):
    notes = boto3.resource("dynamodb").Table("Notes")
    assert notes.scan()["Items"] == []
    notes.put_item(Item={"id": "a"})
"""
    project.makefile(".yaml", tables="Resources: {Notes: {Type: AWS::Serverless::SimpleTable}}")
    project.makeini("[pytest]\nstator_flags = --template tables.yaml")
    project.makepyfile(START + tests)

    project.runpytest_subprocess().assert_outcomes(passed=2)


@pytest.mark.long
def test_no_setting_of_the_user_leads_boto3_elsewhere_and_all_come_back(project, monkeypatch):
    elsewhere = os.environ["AWS_ENDPOINT_URL"]
    config = project.makefile(".ini", aws=f"[profile work]\nendpoint_url = {elsewhere}")
    users = {
        "AWS_PROFILE": "work",
        "AWS_CONFIG_FILE": str(config),
        "AWS_ACCESS_KEY_ID": "AKIAOWN",
        "AWS_SECRET_ACCESS_KEY": "own",
        "AWS_SESSION_TOKEN": "own",
        "AWS_ENDPOINT_URL_DYNAMODB": elsewhere,
        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true",
        "AWS_USE_FIPS_ENDPOINT": "true",
        "http_proxy": elsewhere,
        "no_proxy": "example.com",
    }
    for name, value in users.items():
        monkeypatch.setenv(name, value)
    tests = f"""
boto3.setup_default_session()
boto3.DEFAULT_SESSION.get_credentials()

def test_within(stator):
    assert boto3.client("dynamodb").meta.endpoint_url == stator.url
    key = boto3.DEFAULT_SESSION.get_credentials()
    assert (key.access_key, key.token) == ("test", None)
    create()

def test_after():
    assert {users!r}.items() <= os.environ.items()
    assert boto3.DEFAULT_SESSION.get_credentials().access_key == "AKIAOWN"
"""
    project.makepyfile(START + tests)

    project.runpytest_subprocess().assert_outcomes(passed=2)


@pytest.mark.long
def test_flags_hold_for_their_test_and_failures_show_the_servers_words(project):
    tests = """
@pytest.mark.stator("--strict")
def test_strict(stator):
    create()
    with pytest.raises(Exception, match="ResourceNotFound"):
        boto3.client("dynamodb", region_name="eu-west-1").describe_table(TableName="Music")

@pytest.mark.stator("--strikt")
def test_misspelt(stator): pass

@pytest.mark.stator(zones=3)
def test_no_flag(stator): pass

def test_no_clock(stator):
    move_clock(stator, 1)
"""
    project.makepyfile(START + tests)

    result = project.runpytest_subprocess("-W", "ignore")

    result.assert_outcomes(passed=1, errors=2, failed=1)
    said = ("`stator local --strikt` did not start*", "*unrecognized arguments: --strikt")
    result.stdout.fnmatch_lines([*said, "stator takes flags*"])
    result.stdout.fnmatch_lines(["*HTTP Error 404*", "*Captured stator*", "Stator is ready*"])


@pytest.mark.long
def test_each_worker_has_an_address_of_its_own(project):
    tests = """
@pytest.mark.parametrize("turn", range(3))
def test_it(stator, turn):
    create()
    with open("urls", "a") as urls:
        print(stator.url, file=urls)
"""
    project.makepyfile(START + tests)

    result = project.runpytest_subprocess("-p", "xdist", "-n2", "--dist=each")

    result.assert_outcomes(passed=6)
    assert len(set((project.path / "urls").read_text().split())) == 2


@pytest.mark.long
@pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="it looks into /proc")
def test_nothing_is_left_of_three_zones_when_pytest_is_killed(project, monkeypatch):
    tests = """
@pytest.mark.stator("--zones", 3, "--console-port=0")
def test_it(stator):
    create()
    open("begun", "w").close()
    time.sleep(100)
"""
    project.makepyfile(START + tests)
    monkeypatch.setenv("TMPDIR", str(temporary := project.mkdir("temporary")))
    with subprocess.Popen([sys.executable, "-m", "pytest"], start_new_session=True) as running:
        try:
            wait_for(lambda: (project.path / "begun").exists() or None, "the test", 90)
            started = descendants_of(running.pid)
            assert len(started) >= 5 and list(temporary.glob("stator-*"))
        finally:
            os.killpg(running.pid, signal.SIGKILL)

    wait_for(lambda: not any(map(is_running, started)) or None, "their end")
    assert list(temporary.glob("stator-*")) == []
