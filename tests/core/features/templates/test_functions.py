"""Which functions of a template are called, with what, and what is said of the others."""

from __future__ import annotations

import json
import textwrap

import pytest

from support.templates import EXAMPLES, read, refusal, table, with_processor

SAM = (EXAMPLES / "sam/template.yaml").read_text()
STREAMING = table("StreamSpecification: {StreamViewType: NEW_IMAGE}")


def test_nothing_is_run_or_resolved_without_the_flag():
    found = read(SAM.replace("!Ref Shipments", "!Ref Unknown"))

    assert (found.functions, found.mappings) == ([], [])
    assert found.notes[-1] == "functions are called only by stator local --run-functions: Ship"


def test_a_function_has_its_folder_environment_and_globals():
    found = read(
        SAM.replace("Timeout: 10", "Environment: {Variables: {A: 1}}"), runs_functions=True
    )
    (function,), (mapping,) = found.functions, found.mappings

    assert (function.folder, function.handler) == ("app/orders", "app.handler")
    assert (function.timeout_seconds, function.environment) == (
        3,
        {"A": "1", "SHIPMENTS": "Shipments"},
    )
    assert (mapping.function, mapping.table, mapping.members["BatchSize"]) == ("Ship", "Orders", 10)
    assert found.notes == []


def test_another_language_is_named_with_the_flag_that_binds_it():
    text = SAM.replace("python3.14", "nodejs22.x")
    unbound = read(text, runs_functions=True)
    bound = read(text, runs_functions=True, bound=frozenset({"Ship"}))

    assert "Ship is for nodejs22.x, and is not called; --function Ship=URL" in unbound.notes[-1]
    assert (unbound.mappings, bound.functions, len(bound.mappings)) == ([], [], 1)


@pytest.mark.parametrize(
    "old, new, said",
    [
        ("!Ref Shipments", "!ImportValue other", "line 21: none of the templates exports other"),
        ("BatchSize: 10", "BatchSize: 0", "line 25: the event of Ship: 1 validation error"),
        ('["INSERT"]', '"INSERT"', "Invalid filter pattern"),
        ("StreamSpecification: {StreamViewType: NEW_IMAGE}", "", "table Orders has no stream"),
    ],
)
def test_a_function_that_could_not_be_deployed_is_refused(old, new, said):
    assert said in refusal(SAM.replace(old, new), runs_functions=True)


def test_the_cdks_asset_and_alias_are_found_and_a_queue_is_passed_over():
    digest = "ab" * 32
    text = f"""{STREAMING}\
  Work:
    Type: AWS::Lambda::Function
    Properties: {{Runtime: python3.12, Handler: a.b, Code: {{S3Key: {digest}.zip}}}}
  Live: {{Type: AWS::Lambda::Alias, Properties: {{FunctionName: !Ref Work, Name: live}}}}
  Queue: {{Type: AWS::SQS::Queue}}
  OfQueue:
    Type: AWS::Lambda::EventSourceMapping
    Properties: {{EventSourceArn: !GetAtt Queue.Arn, FunctionName: !Ref Work}}
  OfTable:
    Type: AWS::Lambda::EventSourceMapping
    Properties:
      EventSourceArn: !GetAtt [Things, StreamArn]
      FunctionName: !Join ["", [!Select [6, !Split [":", !Ref Live]], ":live"]]
      StartingPosition: LATEST
"""
    found = read(text, runs_functions=True)

    assert [(it.name, it.folder) for it in found.functions] == [("Work", f"app/asset.{digest}")]
    assert [(it.function, it.table) for it in found.mappings] == [("Work", "Things")]


def test_a_stream_event_of_serverless_keeps_the_types_of_its_filters():
    text = """\
service: shop
provider: {name: aws, runtime: python3.12, environment: {TABLE: !Ref Things, A: all}}
functions:
  on-change:
    handler: src/change.handle
    environment: {A: "${sls:stage}"}
    events:
      - http: GET /
      - stream: arn:aws:kinesis:us-east-1:111122223333:stream/other
      - stream:
          type: dynamodb
          arn: !GetAtt Things.StreamArn
          batchWindow: 2
          functionResponseType: ReportBatchItemFailures
          filterPatterns: [{dynamodb: {NewImage: {n: {N: ["1"]}, gone: [{exists: false}]}}}]
resources:
"""
    found = read(text + textwrap.indent(STREAMING, "  "), runs_functions=True)
    (function,), members = found.functions, found.mappings[0].members

    assert (function.name, function.folder) == ("shop-dev-on-change", "app")
    assert (function.handler, function.timeout_seconds) == ("src.change.handle", 6)
    assert function.environment == {"TABLE": "Things", "A": "dev"}
    assert (members["BatchSize"], members["MaximumBatchingWindowInSeconds"]) == (10, 2)
    assert members["FunctionResponseTypes"] == ["ReportBatchItemFailures"]
    image = json.loads(members["FilterCriteria"]["Filters"][0]["Pattern"])["dynamodb"]["NewImage"]
    assert image == {"n": {"N": ["1"]}, "gone": [{"exists": False}]}


def test_what_a_function_has_to_do_without_is_said():
    text = with_processor("Layers: ['arn:aws:lambda:us-east-1:1:layer:tools:7', !Ref Unknown]")
    text = text.replace("TRIM_HORIZON", "LATEST, DestinationConfig: {}")
    text += """\
  Lookup: {Type: Custom::Stream}
  Other: {Type: AWS::Lambda::EventSourceMapping, Properties: {EventSourceArn: !GetAtt Lookup.Arn}}
"""
    found = read(text, runs_functions=True)

    assert "the failure destination of Processor is passed over" in found.notes[-1]
    remote, unknown, source = found.warnings
    assert "layer:tools:7 has no local code" in remote
    assert unknown.endswith("(Processor runs without this layer)")
    assert source.endswith("give --parameter Lookup.Arn=VALUE if it is a table's stream")


def test_an_events_key_for_its_filters_is_refused():
    text = with_processor().replace("TRIM_HORIZON", "LATEST, KmsKeyArn: !GetAtt Key.Arn")

    assert "leave KmsKeyArn out" in refusal(text, runs_functions=True)
