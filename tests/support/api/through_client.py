"""Has Stator's Python client send the calls of a client of boto3, and checks its answers' types."""

from __future__ import annotations

import functools
from typing import Literal, get_args, get_origin

from botocore import xform_name
from botocore.awsrequest import AWSResponse
from typing_extensions import get_type_hints, is_typeddict

from stator_core.errors import DynamoDBError
from stator_node.client import NotInContract, types

members_of = functools.cache(get_type_hints)


def send_through(ours, boto3_client):
    """What `ours` refuses to send goes by HTTP, where the server must refuse it too."""

    def keep(params, context, **_):
        context["members"] = dict(params)  # before botocore adds a token

    def send(model, context, **_):
        try:
            status, answer = 200, getattr(ours, xform_name(model.name))(**context["members"])
            check_type(answer, getattr(types, f"{model.name}Response"), model.name)
        except NotInContract as refusal:
            context["refusal"] = refusal
            return None
        except DynamoDBError as error:
            status, told = error.http_status, {"Code": error.name(), "Message": error.message or ""}
            answer = {"Error": told, error.message_member: error.message, **error.members}
        metadata = {"HTTPStatusCode": status}
        return AWSResponse("", status, {}, None), answer | {"ResponseMetadata": metadata}

    def confirm(http_response, context, **_):
        if "refusal" in context:
            assert http_response.status_code == 400, f"only the client refuses {context['refusal']}"

    boto3_client.meta.events.register_first("before-parameter-build.*.*", keep)
    boto3_client.meta.events.register("before-call", send)
    boto3_client.meta.events.register("after-call", confirm)


def check_type(value, kind, path):
    """Assert that a part of an answer is what its type says."""
    if is_typeddict(kind):
        members = members_of(kind)
        assert kind.__required_keys__ <= value.keys() <= members.keys(), (path, list(value))
        for name, held in value.items():
            check_type(held, members[name], f"{path}.{name}")
    elif get_origin(kind) is Literal:
        assert value in get_args(kind), (path, value)
    else:
        assert type(value) is (get_origin(kind) or kind), (path, value)
        if get_origin(kind) is not None:
            for held in value.values() if isinstance(value, dict) else value:
                check_type(held, get_args(kind)[-1], f"{path}[]")
