"""Lambda's routes, held against botocore's model."""

import re

import pytest

from stator_core.errors import SerializationException, UnknownOperationException
from stator_core.features.triggers.members import OPERATIONS
from stator_node.api.http.services.rest import ROUTES, RestDialect
from support.service_clients import model_of

MAPPINGS = b"/2015-03-31/event-source-mappings"


def read(method, url, body=b""):
    return RestDialect(method, url).read(url, {}, body)


def test_each_operation_of_the_model_has_its_route_or_is_refused():
    model, found = model_of("lambda"), set()
    for name in model.operation_names:
        operation = model.operation_model(name)
        http = operation.http
        url = re.sub(r"\{\w+\}", "x", http["requestUri"]).encode()
        dialect = RestDialect(http["method"].encode(), url)
        assert dialect.is_spoken(url, {}, b""), name
        if f"lambda:{name}" not in OPERATIONS:
            with pytest.raises(UnknownOperationException, match="no code and no URL"):
                dialect.route()
            continue
        route, members = dialect.route(), operation.input_shape.members
        places = {
            it.serialization.get("name"): it.serialization.get("location")
            for it in members.values()
        }
        assert (route.operation, route.status) == (name, http["responseCode"])
        assert all(places[each] == "querystring" for each in route.query.split())
        assert OPERATIONS[f"lambda:{name}"][0].keys() <= members.keys()
        found.add(route)
    assert found == set(ROUTES)


def test_members_come_from_path_query_and_body_and_the_path_wins():
    assert read(b"PUT", MAPPINGS + b"/a%20b/", b'{"UUID": "c", "BatchSize": 1}') == (
        "UpdateEventSourceMapping",
        {"UUID": "a b", "BatchSize": 1},
    )
    assert read(b"GET", MAPPINGS + b"/?MaxItems=2&FunctionName=f%3Aa&UUID=x")[1] == {
        "MaxItems": 2,
        "FunctionName": "f:a",
    }
    untag = b"/2017-03-31/tags/arn%3Aaws?tagKeys=a&tagKeys=%FF"
    assert read(b"DELETE", untag)[1] == {"Resource": "arn:aws", "TagKeys": ["a", "\ufffd"]}


@pytest.mark.parametrize("body", [b"{", b"[]", b"null", b"\xff"])
def test_a_body_that_is_no_structure_is_refused(body):
    with pytest.raises(SerializationException):
        read(b"POST", MAPPINGS, body)
