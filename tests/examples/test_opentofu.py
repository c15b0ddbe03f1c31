"""examples/opentofu, by OpenTofu and AWS's provider, at two Regions with keys and encryption."""

from __future__ import annotations

import contextlib
import json
import shutil
import socket
import subprocess

import boto3
import pytest

from support.blackbox import ACCESS_KEY, ROOT, SECRET, Stator, wait_for
from support.linked_regions import regions_flag
from testbed.programs import program

# The programs may have to be fetched first, which has a limit of its own.
pytestmark = [pytest.mark.long, pytest.mark.timeout(600, func_only=True)]

REGIONS = ("eu-west-1", "us-east-1")


@pytest.fixture
def url(tmp_path):
    keys, flag = tmp_path / "access-keys", regions_flag(*REGIONS)
    keys.write_text(f"{ACCESS_KEY} {SECRET}\n")
    with contextlib.ExitStack() as stack:
        function = stack.enter_context(socket.socket())  # It takes no call.
        function.bind(("127.0.0.1", 0))
        port = function.getsockname()[1]
        urls = []
        for region in REGIONS:
            (folder := tmp_path / region).mkdir()
            flags = f"--region={region}", f"--encryption-key={folder}/key", f"--access-keys={keys}"
            more = f"--function=mail=http://127.0.0.1:{port}", "--dax-port=0"
            server = Stator(folder, flag, *flags, *more)
            stack.callback(server.stop)
            urls.append(server.start().url)
        yield urls[0]


@pytest.fixture
def tofu(tmp_path, url):
    """It knows no registry, no credentials of this machine, and no address but Stator's."""
    folder, settings = tmp_path / "example", tmp_path / "tofurc"
    folder.mkdir()
    for each in (*ROOT.glob("examples/opentofu/*.tf"), *ROOT.glob("tests/examples/*.tf")):
        shutil.copy(each, folder)
    provider = json.dumps(str(program("terraform-provider-aws").parent))
    override = f'dev_overrides {{\n"hashicorp/aws" = {provider}\n}}'
    settings.write_text(f"provider_installation {{\n{override}\n}}\n")
    environment = {
        "HOME": str(tmp_path),
        "TF_CLI_CONFIG_FILE": str(settings),
        "TF_VAR_endpoint": url,
        "AWS_ENDPOINT_URL": url,
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ACCESS_KEY_ID": ACCESS_KEY,
        "AWS_SECRET_ACCESS_KEY": SECRET,
    }
    path = program("tofu")

    def run(*words):
        command = [path, *words, "-no-color"]
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        print(done.stdout, done.stderr)
        assert done.returncode == 0

    return run


@pytest.mark.thorough
def test_it_applies_plans_nothing_more_and_destroys(tofu, url):
    session = boto3.Session(ACCESS_KEY, SECRET)
    here, there = (session.client("dynamodb", each, endpoint_url=url) for each in REGIONS)
    iam = session.client("iam", REGIONS[0], endpoint_url=url)
    functions = session.client("lambda", REGIONS[0], endpoint_url=url)
    dax = session.client("dax", REGIONS[0], endpoint_url=url)

    tofu("fmt", "-check", "-diff")
    tofu("apply", "-auto-approve")
    item = {"customer": {"S": "ann"}, "order": {"S": "1"}}
    here.put_item(TableName="Orders", Item=item)
    wait_for(lambda: there.get_item(TableName="Orders", Key=item).get("Item"), "the replica")
    assert iam.list_attached_user_policies(UserName="reports")["AttachedPolicies"]
    assert [each["ActiveNodes"] for each in dax.describe_clusters()["Clusters"]] == [3]

    tofu("plan", "-detailed-exitcode")

    only = "-target=aws_lambda_event_source_mapping.mail"
    tofu("apply", "-auto-approve", "-refresh=false", only, "-var=batch_size=20")
    [mapping] = functions.list_event_source_mappings()["EventSourceMappings"]
    tags = functions.list_tags(Resource=mapping["EventSourceMappingArn"])["Tags"]
    assert (mapping["BatchSize"], tags) == (20, {"batch": "20"})

    tofu("destroy", "-auto-approve")
    assert [each.list_tables()["TableNames"] for each in (here, there)] == [[], []]
    assert iam.list_users()["Users"] == dax.describe_clusters()["Clusters"] == []
    assert functions.list_event_source_mappings()["EventSourceMappings"] == []
