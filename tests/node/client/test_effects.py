"""Every operation is classified, and no write is taken for a read."""

from __future__ import annotations

import botocore.session
import pytest

from stator_node.client.effects import EFFECTS, JOBS, Effect, effect_of

SELECT, UPDATE = {"Statement": "\n Select * FROM t"}, {"Statement": "-- select\nUPDATE t SET a = 1"}


def test_every_operation_is_classified_and_only_jobs_have_a_client_token():
    session = botocore.session.get_session()
    services = [session.get_service_model(name) for name in ("dynamodb", "dynamodbstreams")]
    requests = {
        name: service.operation_model(name).input_shape
        for service in services
        for name in service.operation_names
    }

    assert set(EFFECTS) == set(requests)
    with_token = {name for name, shape in requests.items() if "ClientToken" in shape.members}
    assert with_token == set(JOBS.split())


def test_reads_are_what_their_names_say():
    verbs = ("Get", "BatchGet", "TransactGet", "Describe", "List", "Query", "Scan", "Search")
    for name, effect in EFFECTS.items():
        assert (effect is Effect.NONE) == name.startswith(verbs), name


@pytest.mark.parametrize(
    "operation, members, effect",
    [
        ("ExecuteStatement", SELECT, Effect.NONE),
        ("ExecuteStatement", UPDATE, Effect.DEDUPLICATED),
        ("BatchExecuteStatement", {"Statements": [SELECT]}, Effect.NONE),
        ("BatchExecuteStatement", {"Statements": [SELECT, UPDATE]}, Effect.DEDUPLICATED),
        ("BatchExecuteStatement", {"Statements": iter([])}, Effect.DEDUPLICATED),
        ("BatchExecuteStatement", {"Statements": [None]}, Effect.DEDUPLICATED),
        ("ExecuteTransaction", {"TransactStatements": (SELECT,)}, Effect.NONE),
        ("ExecuteTransaction", {"TransactStatements": [UPDATE]}, Effect.DEDUPLICATED),
        ("TagResource", {}, Effect.UNREPEATABLE),
        ("UpdateContinuousBackups", {}, Effect.UNREPEATABLE),
        ("SomethingNew", {}, Effect.UNREPEATABLE),
    ],
)
def test_a_request_is_a_read_only_if_that_is_certain(operation, members, effect):
    assert effect_of(operation, members) is effect
