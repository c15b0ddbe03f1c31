"""Templates for tests: the examples, and texts that are read as files."""

from __future__ import annotations

import json
import textwrap
from pathlib import Path

import pytest

from stator_core.features.templates import kinds
from stator_core.features.templates.template import FileMissing, Given, Template
from stator_core.located import FileRefused, Place
from stator_node.documents import documents
from stator_node.features.templates.files import template_of
from stator_node.features.templates.settings import TemplateSettings

EXAMPLES = Path(__file__).resolve().parents[2] / "examples" / "templates"
# One of each kind, and the tables that it makes.
EVERY_KIND = {
    "cloudformation.yaml": ["invoices-dev", "Sessions"],
    "sam/template.yaml": ["Orders", "Shipments"],
    "cdk/cdk.out": ["Baskets6009AA0B"],
    "serverless/serverless.yml": ["notes-dev"],
    "workbench.json": ["Library"],
    "create-table.json": ["Music"],
    "describe-table.json": ["Scores"],
    "../manifests/table-with-vectors.yaml": ["Products"],
}
KEY = """\
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
"""
SERVERLESS_SERVICE = """\
service: shop
provider: {name: aws, region: eu-west-1, stackTags: {team: "${self:service}"}}
params: {default: {size: small}, prod: {size: large}}
functions: ${file(functions.js)}
custom:
  names: {dev: first, prod: second}
  list: [zero, one]
  secret: ${ssm:/needed/by/no/table}
  circle: ${self:custom.circle}
  config: ${file(./config/${sls:stage}.json)}
"""
GLOBAL_PROPERTIES = (
    "StreamSpecification: {StreamViewType: KEYS_ONLY}",
    (
        "WriteProvisionedThroughputSettings: {WriteCapacityAutoScalingSettings: {MinCapacity: 2,"
        " MaxCapacity: 9, TargetTrackingScalingPolicyConfiguration: {TargetValue: 70.0}}}"
    ),
    "Replicas:",
    "- {Region: eu-west-1, ReadProvisionedThroughputSettings: {ReadCapacityUnits: 1}}",
    (
        "- {Region: us-east-1, ReadProvisionedThroughputSettings: {ReadCapacityUnits: '7'},"
        " Tags: [{Key: here, Value: 1.10}]}"
    ),
)


def table(*properties: str, name="Things", kind="Table", mode="PAY_PER_REQUEST") -> str:
    """A template whose further properties begin in line 8."""
    head = f"Resources:\n  {name}:\n    Type: AWS::DynamoDB::{kind}\n    Properties:\n"
    return head + KEY + "".join(f"      {it}\n" for it in (f"BillingMode: {mode}", *properties))


def read(*texts: str, beside=None, **given) -> Template:
    """The texts are the files app/0.yaml, app/1.yaml and so on. `beside` has others by path."""
    named = {f"app/{number}.yaml": text for number, text in enumerate(texts)}
    files = named | (beside or {})

    def documents_of(path):
        if path not in files:
            raise FileMissing(Place(path), "there is no such file")
        return documents(files[path].encode(), path, is_template=True)

    return kinds.template_of(named, Given(documents_of, "us-east-1", "111122223333", **given))


def service(head: str, *properties: str) -> str:
    """A serverless.yml that begins with `head` and has the table Things."""
    provider = "" if "provider:" in head else "provider: {name: aws}\n"
    resources = textwrap.indent(table(*properties), "  ")
    return f"{head}\nservice: shop\n{provider}resources:\n{resources}"


def with_processor(*properties: str) -> str:
    """A template whose function Processor gets the stream of Things."""
    text = """\
  Processor:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: app.handler
      Environment: {Variables: {TABLE: !Ref Things}}
      Events:
        Changes:
          Type: DynamoDB
          Properties: {Stream: !GetAtt Things.StreamArn, StartingPosition: TRIM_HORIZON}
"""
    more = "".join(f"      {each}\n" for each in properties)
    return table("StreamSpecification: {StreamViewType: NEW_IMAGE}") + text + more


def write(directory: Path, files: dict) -> None:
    """Write texts as they are, and anything else as JSON."""
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(content if isinstance(content, str) else json.dumps(content))


def load(*paths: Path, parameters=None, runs_functions=False) -> Template:
    settings = TemplateSettings(paths, tuple((parameters or {}).items()), runs_functions)
    return template_of(settings, "us-east-1", "111122223333")


def table_names(template: Template) -> list[str]:
    return [each.name for each in template.tables]


def refusal(*texts: str, **given) -> str:
    with pytest.raises(FileRefused) as refused:
        read(*texts, **given)
    return str(refused.value)
