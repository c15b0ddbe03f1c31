"""boto3's client of Lambda and `stator triggers`, at real servers, with policies and the audit."""

import json
import re
import threading
from contextlib import ExitStack, closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from botocore.exceptions import ClientError

from cluster.separate import ZONES, Pods
from stator_node.cli import commands
from support import blackbox
from support.access.access_policies import allow, deny, document
from support.blackbox import wait_for
from support.global_tables.two_regions import (
    ACCOUNT,
    ANN,
    HERE,
    THERE,
    Endpoint,
    arn_of,
    endpoint,
    is_denied,
    two_regions,
)
from support.service_clients import client_of

pytestmark = pytest.mark.long

READING = [f"dynamodb:{each}" for each in ("DescribeStream", "GetShardIterator", "GetRecords")]
CREATE, UPDATE, GET = (f"lambda:{verb}EventSourceMapping" for verb in ("Create", "Update", "Get"))
LETTERS = "StatorListDeadLetters"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.may_answer.wait()
        self.send_response(200)
        self.send_header("Content-Length", "0")
        if self.server.fails:
            self.send_header("X-Amz-Function-Error", "Unhandled")
        else:
            self.server.keys += [it["dynamodb"]["Keys"]["pk"]["S"] for it in event["Records"]]
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def function():
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.fails, server.keys, server.may_answer = False, [], threading.Event()
        server.may_answer.set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def regions(tmp_path_factory, function):
    """The functions f and g are in the second, which has three zones and an audit."""
    folder = tmp_path_factory.mktemp("regions")
    flags = [f"--function={name}=http://127.0.0.1:{function.server_port}" for name in "fg"]
    with two_regions(folder, "--zones=3", f"--audit={folder}/audit", *flags) as both:
        both[1].audit = folder / "audit"
        yield both


def streamed(there, name):
    """What maps the stream of a new table to f."""
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    arn = there.admin[THERE].create(name, StreamSpecification=stream)["LatestStreamArn"]
    return {"EventSourceArn": arn, "FunctionName": "f", "StartingPosition": "LATEST"}


def refusal(call, **members):
    with pytest.raises(ClientError) as raised:
        call(**members)
    response = raised.value.response
    return response["ResponseMetadata"]["HTTPStatusCode"], *map(
        response["Error"].get, ("Code", "Message")
    )


def test_a_mapping_from_its_creation_to_its_deletion_at_another_regions_endpoint(
    regions, function, capsys, monkeypatch
):
    here, there = regions
    mapping, key = streamed(there, "Music"), blackbox.ACCESS_KEY
    signed = {"key": key, "secret": blackbox.SECRET, "region": THERE}
    for name, value in zip(
        ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "REGION"), signed.values(), strict=True
    ):
        monkeypatch.setenv(f"AWS_{name}", value)

    def stator(*words):
        assert commands.run(["triggers", *words, f"--endpoint-url={here.server.url}"]) == 0
        return capsys.readouterr().out

    with closing(client_of("lambda", here.server.url, "rest-json", **signed)) as client:
        function.fails = True
        create = client.create_event_source_mapping
        made = create(**mapping, MaximumRetryAttempts=0, Tags={"a": "1", "b c": "2"})
        uuid, arn = made["UUID"], made["EventSourceMappingArn"]
        assert (made["ResponseMetadata"]["HTTPStatusCode"], made["State"]) == (202, "Creating")
        assert refusal(create, **mapping)[:2] == (409, "ResourceConflictException")
        assert refusal(create, **mapping | {"FunctionName": "h"})[2] == "Function does not exist"

        there.admin[THERE].surely("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
        wait_for(lambda: re.search("1 dead letter", stator("dead-letters", uuid)), "it", 60)
        function.fails = False
        assert stator("redrive", uuid) == "Delivered 1 dead letter.\n"
        assert function.keys[-1] == "a"
        assert stator("purge", uuid) == "Deleted 0 dead letters.\n"
        assert uuid in stator()

        client.tag_resource(Resource=arn, Tags={"d": "3"})
        client.untag_resource(Resource=arn, TagKeys=["a", "b c"])
        assert client.list_tags(Resource=arn)["Tags"] == {"d": "3"}
        client.update_event_source_mapping(UUID=uuid, BatchSize=3)
        listed = client.list_event_source_mappings(EventSourceArn=mapping["EventSourceArn"])
        assert [each["BatchSize"] for each in listed["EventSourceMappings"]] == [3]
        client.get_waiter("function_active_v2").wait(FunctionName=made["FunctionArn"])
        code = {"FunctionName": "h", "Role": "r", "Code": {"ZipFile": bytes(2 << 20)}}
        assert "no code and no URL" in refusal(client.create_function, **code)[2]

        client.delete_event_source_mapping(UUID=uuid)
        gone = refusal(client.get_event_source_mapping, UUID=uuid)
        assert gone[:2] == (404, "ResourceNotFoundException")


def settled(client, operation, expected, **members):
    """Policies reach a gateway within a second."""

    def look():
        said = client(operation, **members).get("Error", "OK")
        return said if expected in said else None

    return wait_for(look, f"{expected} for {operation}", 20)


def test_who_maps_a_stream_or_reads_its_dead_letters_must_be_allowed_to_read_it(regions):
    _, there = regions
    ann, admin, mapping = there.ann[THERE], there.admin[THERE], streamed(there, "Guarded")
    stream, own = mapping["EventSourceArn"], allow(["lambda:*", "dynamodb:Stator*"])
    with_items = mapping | {"FunctionName": "g", "StartingPosition": "EXISTING_ITEMS"}
    plain, items = ({"UUID": admin.surely(CREATE, **it)["UUID"]} for it in (mapping, with_items))

    there.grant_only(own, allow(READING[:2]))
    settled(ann, GET, "OK", **plain)
    for operation, members in ((CREATE, mapping), (UPDATE, plain), (LETTERS, plain)):
        assert f"dynamodb:GetRecords on resource: {stream}" in ann(operation, **members)["Error"]

    policy = document(allow(READING, stream, Principal={"AWS": ANN}))
    admin.surely("PutResourcePolicy", ResourceArn=stream, Policy=policy)
    settled(ann, CREATE, "ResourceConflict", **mapping)
    ann.surely(UPDATE, **plain)
    ann.surely(LETTERS, **plain)
    assert "ResourceNotFound" in ann(UPDATE, UUID="unknown")["Error"]
    for operation, members in ((CREATE, with_items), (UPDATE, items), (LETTERS, items)):
        said = f"dynamodb:Scan on resource: {arn_of(THERE, 'Guarded')}"
        assert said in ann(operation, **members)["Error"]

    policy = document(deny(READING, stream, Principal="*"))
    admin.surely("PutResourcePolicy", ResourceArn=stream, Policy=policy)
    settled(admin, CREATE, "explicit deny", **mapping)
    assert is_denied(admin(UPDATE, **plain))


def test_conditions_see_the_function_and_the_tags_also_from_another_region(regions):
    here, there = regions
    ann, mapping = here.ann[THERE], streamed(there, "Tagged")
    made = there.admin[THERE].surely(CREATE, **mapping, Tags={"locked": "yes"})
    named, g = {"UUID": made["UUID"]}, f"arn:aws:lambda:{THERE}:{ACCOUNT}:function:g"

    here.grant(deny("lambda:*", Condition={"ArnEquals": {"lambda:FunctionArn": g}}))
    ann.surely(UPDATE, **named, BatchSize=1)
    for name in ("g", "g:alias", g.replace(THERE, HERE)):
        assert is_denied(ann(UPDATE, **named, FunctionName=name))
        assert is_denied(ann(CREATE, **mapping | {"FunctionName": name}))

    here.grant(deny("lambda:*", Condition={"StringEquals": {"aws:ResourceTag/locked": "yes"}}))
    untag = {"Resource": made["EventSourceMappingArn"], "TagKeys": ["locked"]}
    assert is_denied(ann("lambda:DeleteEventSourceMapping", **named))
    assert is_denied(ann("lambda:UntagResource", **untag))

    here.grant(deny("dynamodb:*", arn_of(THERE, "Tagged")))
    for verb in ("List", "Redrive", "Delete"):
        assert is_denied(ann(f"Stator{verb}DeadLetters", **named))


def test_the_audit_names_the_table_and_shows_no_filter(regions):
    _, there = regions
    mapping = streamed(there, "Audited")
    filters = {"Filters": [{"Pattern": '{"a": ["private"]}'}]}
    uuid = there.admin[THERE].surely(CREATE, **mapping, FilterCriteria=filters)["UUID"]

    def recorded():
        return next((it for it in there.audit.read_text().splitlines() if uuid in it), None)

    record = json.loads(wait_for(recorded, "the record"))
    assert (record["eventSource"], record["readOnly"]) == ("lambda.amazonaws.com", False)
    assert record["requestParameters"]["functionName"] == "f"
    assert [each["ARN"] for each in record["resources"]] == [arn_of(THERE, "Audited")]
    assert "private" not in there.audit.read_text()


def test_with_strict_it_is_lambda_and_regions_are_apart(tmp_path, function):
    bound = f"--function=f=http://127.0.0.1:{function.server_port}"
    with endpoint(tmp_path, "--strict", "--table-delay-seconds=0", bound) as strict:
        mapping, own, other = streamed(strict, "Music"), strict.admin[THERE], strict.admin[HERE]
        at = {"StartingPosition": "AT_TIMESTAMP", "StartingPositionTimestamp": 1}
        uuid = own.surely(CREATE, **mapping)["UUID"]

        assert "Unsupported starting position" in own(CREATE, **mapping | at)["Error"]
        own.surely(GET, UUID=uuid)
        assert "ResourceNotFound" in other(GET, UUID=uuid)["Error"]


def test_through_a_gateway_of_its_own_a_call_outlasts_the_request(tmp_path, function):
    with ExitStack() as stack:
        pods = Pods(tmp_path)
        stack.callback(pods.end)
        stack.callback(function.may_answer.set)
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor(f"--function=f=http://127.0.0.1:{function.server_port}")
        server = Endpoint(pods.start_gateway(), stack)
        admin, function.fails = server.admin[THERE], True
        made = admin.surely(CREATE, **streamed(server, "Music"), MaximumRetryAttempts=0)
        named = {"UUID": made["UUID"]}
        server.grant(
            deny(GET, Condition={"ArnEquals": {"lambda:FunctionArn": made["FunctionArn"]}})
        )
        settled(server.ann[THERE], GET, "explicit deny", **named)
        admin.surely("PutItem", TableName="Music", Item={"pk": {"S": "slow"}})
        wait_for(lambda: admin(LETTERS, **named).get("DeadLetters") or None, "the letter", 60)

        function.fails = False
        function.may_answer.clear()
        assert admin("StatorRedriveDeadLetters", **named)["Calling"]
        function.may_answer.set()

        wait_for(lambda: admin(LETTERS, **named).get("DeadLetters") == [] or None, "its deletion")
        assert "slow" in function.keys
