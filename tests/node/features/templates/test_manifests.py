"""The objects that are printed: they fit the definitions, and say the tables that were read."""

from __future__ import annotations

import re

import pytest
import yaml

from stator_core.features.templates import objects
from stator_node.features.templates import files, manifests
from stator_node.features.templates.settings import TemplateSettings
from support.templates import EVERY_KIND, EXAMPLES, read, table

TYPES = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool}
STRONG = table(
    "MultiRegionConsistency: STRONG",
    "Replicas: [{Region: us-east-1}, {Region: us-east-2}]",
    "GlobalTableWitnesses: [{Region: us-west-2}]",
    kind="GlobalTable",
)


@pytest.fixture(scope="module")
def schemas():
    def schema(plural):
        text = (EXAMPLES.parents[1] / "crds" / f"stator.dev_{plural}.yaml").read_text()
        version = yaml.load(text, yaml.CSafeLoader)["spec"]["versions"][0]
        return version["schema"]["openAPIV3Schema"]["properties"]["spec"]

    return {"Table": schema("tables"), "GlobalTable": schema("globaltables")}


def assert_fits(value, schema):
    """But for the rules in CEL, which without_nodes/test_examples.py has an API server check."""
    assert type(value) is TYPES[schema["type"]]
    assert value in schema.get("enum", [value])
    if "pattern" in schema:
        assert re.search(schema["pattern"], value)
    if isinstance(value, dict):
        assert set(schema.get("required", ())) <= set(value)
        for name, each in value.items():
            assert_fits(each, schema["properties"][name])
    for each in value if isinstance(value, list) else ():
        assert_fits(each, schema["items"])


def test_every_example_gives_objects_that_fit_and_are_read_back(schemas, tmp_path):
    (tmp_path / "strong.yaml").write_text(STRONG)
    paths = (*(EXAMPLES / each for each in EVERY_KIND), tmp_path / "strong.yaml")
    template = files.template_of(TemplateSettings(paths), "us-east-1", "111122223333")
    text = manifests.text_of(objects.manifests_of(template, "shop", {"us-east-1": "us.test:1"}))
    printed = list(yaml.load_all(text, yaml.CSafeLoader))

    for each in printed:
        assert re.fullmatch("[a-z0-9-]{1,63}", each["metadata"]["name"])
        assert_fits(each["spec"], schemas[each["kind"]])
    assert [each["kind"] for each in printed].count("GlobalTable") == 2
    assert 'attributeType: "N"' in text and "attributeType: N" not in text
    assert "give --regions eu-west-1=HOST:PORT,us-east-2=HOST:PORT,us-west-2" in template.notes[-1]
    for one, other in zip(template.tables, read(text).tables, strict=True):
        assert one.desired().create == other.desired().create
        assert one.desired().expires_by == other.desired().expires_by
        assert (one.is_strong, one.witness) == (other.is_strong, other.witness)
        assert len(one.regions) < 2 or one.regions == other.regions
