"""The comparisons can fail: of each pair below, one way is an addition and the other a break."""

from __future__ import annotations

import argparse
import json

import pytest

from released import surface
from released.answers import cut_to
from released.narrowings import narrowings
from released.releases import HERE, LATEST


def flag(*names, **how):
    parser = argparse.ArgumentParser()
    parser.add_subparsers().add_parser("local").add_argument(*names or ["--port"], **how)
    return dict(surface.of_parser("stator", parser))


def member(**schema):
    whole = {"properties": {"spec": {"items": {"$ref": "#/definitions/it"}}}}
    return dict(surface.of_schema("Table", whole, {"it": schema}))


def python(thing):
    return dict(surface.of_python("it", thing))


def metric(kind, labels):
    return dict(surface.of_metrics(f"# TYPE requests {kind}\nrequests{{{labels}}} 1\n"))


WIDER_AND_NARROWER = {
    "a short flag": (flag("--port", "-p"), flag()),
    "a required flag": (flag(), flag(required=True)),
    "a flag's choices": (flag(choices="abc"), flag(choices="ab")),
    "a flag's type": (flag(type=float), flag(type=int)),
    "a repeated flag": (flag(action="append"), flag()),
    "a member": (member(properties={"a": {}}), member()),
    "a required member": (member(required=["a"]), member(required=["a", "b"])),
    "an upper bound": (member(maxLength=9), member(maxLength=8)),
    "a lower bound": (member(minimum=0), member(minimum=1)),
    "a first bound": (member(), member(minimum=0)),
    "a first enum": (member(), member(enum=["a"])),
    "a type": (member(type=["string", "integer"]), member(type="string")),
    "a pattern": (member(), member(pattern="^a")),
    "a rule": (member(), member(**{"x-kubernetes-validations": [{"rule": "self > 1"}]})),
    "a list without doubles": (member(), member(uniqueItems=True)),
    "unknown members": (member(), member(additionalProperties=False)),
    "a value": (member(default={"a": 1, "b": 2}), member(default={"a": 1})),
    "a parameter": (python(lambda a, b=1: 0), python(lambda a: 0)),
    "a required parameter": (python(lambda a=(): 0), python(lambda a: 0)),
    "a parameter's place": (python(lambda a: 0), python(lambda *, a: 0)),
    "a base": (python(type("E", (ValueError,), {})), python(type("E", (Exception,), {}))),
    "a label": (metric("gauge", 'a="",b=""'), metric("gauge", 'a=""')),
}
UNLIKE = {
    "a flag's default": (flag(default=1), flag(default=2)),
    "a flag's value": (flag(), flag(nargs=2)),
    "a member's default": (member(default={"a": 1}), member(default={"a": 2})),
    "the order of parameters": (python(lambda a, b: 0), python(lambda b, a: 0)),
    "a metric's type": (metric("gauge", ""), metric("counter", "")),
}


@pytest.mark.parametrize("wider, narrower", WIDER_AND_NARROWER.values(), ids=WIDER_AND_NARROWER)
def test_widening_passes_and_narrowing_fails(wider, narrower):
    assert narrowings(narrower, wider) == {}
    assert narrowings(wider, narrower) != {}


@pytest.mark.parametrize("one, other", UNLIKE.values(), ids=UNLIKE)
def test_another_meaning_fails_both_ways(one, other):
    assert narrowings(one, other) and narrowings(other, one)


@pytest.mark.parametrize(
    "thing, fact",
    [
        ("command stator cluster split --at", "offers"),
        ("command stator-operator --identity", "default"),
        ("command kubectl-stator status -o", "default"),
        ("exit stator verify {foreign}", "code"),
        ("proto stator.v1.PutItemRequest", ".table_name"),
        ("resource stator.dev/v1alpha1 StoragePool.spec.podsPerZone", "default"),
        ("chart values.pool", "default"),
        ("python stator_node.client.Client.put_item", "awaited"),
        ("python stator_core.errors.ServiceUnavailable.http_status", "value"),
        ("metric stator_gateway_requests_total", "offers"),
        ("metric stator_storage_leads", "kind"),
        ("metric stator_operator_condition", "offers"),
    ],
)
def test_what_is_taken_from_a_real_surface_is_named(thing, fact):
    then = {thing: json.loads((HERE / LATEST / "surface.json").read_text())[thing]}
    less = {thing: {name: value for name, value in then[thing].items() if name != fact}}

    assert list(narrowings(then, {})) == [thing]
    assert list(narrowings(then, less)) == [f"{thing}: {fact}"]


def test_a_description_may_grow_and_an_item_may_not():
    then = {"Table": {"a": 1}, "Items": [{"a": 1}], "Shards": [1]}

    assert cut_to(then, then | {"Table": {"a": 1, "b": 2}}) == then
    for other in ({"Table": {}}, {"Items": [{"a": 1, "b": 2}]}, {"Shards": [1, 2]}):
        assert cut_to(then, then | other) != then
