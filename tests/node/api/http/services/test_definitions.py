"""The members that are no text are those of botocore's model, in every operation that is served."""

from stator_core.features.access.accounts.actions import SUBJECTS
from stator_core.features.access.accounts.members import SHAPES as READ
from stator_node.api.http.services.definitions import IAM_SHAPES
from stator_node.api.http.services.definitions import MONITORING_SHAPES as SHAPES
from stator_node.processes.features import Features
from support.access.accounts import iam_model
from support.service_clients import model_of

# Kinds of alarms, and their settings, that are refused.
NOT_SERVED = {
    *("CompositeAlarms", "LogAlarms", "EvaluationCriteria", "EvaluationInterval"),
    *("WarmUpConfiguration", "ActionConfiguration"),
}
BY_TYPE = {
    "timestamp": SHAPES.times,
    "integer": SHAPES.integers,
    "long": SHAPES.integers,
    "double": SHAPES.doubles,
    "boolean": SHAPES.booleans,
}


def members(name, shape):
    """Every shape within, with the name of the member that it stands in."""
    yield name, shape.type_name
    if shape.type_name == "structure":
        for member in shape.members.keys() - NOT_SERVED:
            yield from members(member, shape.members[member])
    elif shape.type_name in ("list", "map"):
        yield from members(name, shape.member if shape.type_name == "list" else shape.value)


def test_every_member_has_its_type():
    model = model_of("cloudwatch")
    names = [
        name.partition(":")[2] for name in Features().names() if name.startswith("monitoring:")
    ]
    operations = [model.operation_model(name) for name in names]
    asked = {each for it in operations for each in members("", it.input_shape)}
    told = {each for it in operations if it.output_shape for each in members("", it.output_shape)}
    converted = SHAPES.times | SHAPES.integers | SHAPES.doubles | SHAPES.booleans
    # The elements of a request's list are never converted.
    texts = {name for name, kind in asked if kind == "string"} - SHAPES.lists
    texts |= {name for name, kind in told if kind == "string"}

    assert {name for name, kind in asked | told if name not in BY_TYPE.get(kind, {name})} == set()
    assert texts & converted == set()
    assert {name for name, kind in asked if kind == "list"} <= SHAPES.lists
    assert {name for name, kind in asked | told if kind == "map"} == SHAPES.maps


def test_every_member_that_iam_reads_has_its_type():
    shapes = [iam_model().operation_model(name).input_shape for name in SUBJECTS]
    asked = {each for shape in shapes for each in members("", shape)}
    of = lambda kind: {name for name, its in asked if its == kind} & READ.keys()

    assert of("integer") == IAM_SHAPES.integers
    assert of("boolean") == IAM_SHAPES.booleans
    assert of("list") <= IAM_SHAPES.lists
