"""Has Stator's Python client send the calls of boto3's clients, and checks its answers' types."""

from __future__ import annotations

import functools
from typing import Literal, get_args, get_origin, get_type_hints, is_typeddict

import boto3
from botocore import xform_name
from botocore.awsrequest import AWSResponse

from stator_core.errors import DynamoDBError
from stator_node.client import BlockingClient, NotInContract, RetryPolicy, types
from stator_node.client.checks import ABSENT_IF_EMPTY
from support.blackbox import Stator

members_of = functools.cache(get_type_hints)


class ThroughClient:
    """What the client refuses to send goes by HTTP, where the server must refuse it too.

    So do calls to a cache or over TLS, and those with an empty member that the client leaves out.
    """

    def __init__(self):
        self._clients = {}

    def begin(self):
        """Reroute the clients of boto3 that are made from now on."""
        boto3.setup_default_session()
        events = boto3.DEFAULT_SESSION.events
        for service in ("dynamodb", "dynamodb-streams"):
            events.register(f"before-parameter-build.{service}", self._keep)
            events.register(f"before-call.{service}", self._send)
            events.register(f"after-call.{service}", self._confirm)

    def close(self):
        for client in self._clients.values():
            client.close()

    def _keep(self, params, context, **_):
        context["members"] = params

    def _send(self, model, params, request_signer, context, **_):
        port = Stator.grpc_ports.get(params["url"].rstrip("/"))
        if port is None or has_empty_member(context["members"]):
            return None
        client = self._client(port, request_signer._credentials)
        try:
            status, answer = 200, getattr(client, xform_name(model.name))(**context["members"])
            check_type(answer, getattr(types, f"{model.name}Response"), model.name)
        except NotInContract as refusal:
            context["refusal"] = refusal
            return None
        except DynamoDBError as error:
            status, told = error.http_status, {"Code": error.name(), "Message": error.message or ""}
            answer = {"Error": told, error.message_member: error.message, **error.members}
        metadata = {"HTTPStatusCode": status}
        return AWSResponse("", status, {}, None), answer | {"ResponseMetadata": metadata}

    def _confirm(self, http_response, context, **_):
        if "refusal" in context:
            assert http_response.status_code == 400, f"only the client refuses {context['refusal']}"

    def _client(self, port, key):
        who = (f"127.0.0.1:{port}", key.access_key, key.secret_key)
        if who not in self._clients:
            once = RetryPolicy(attempts_max=1)
            client = BlockingClient(*who, session_token=key.token, tls=False, retry=once)
            self._clients.setdefault(who, client)
        return self._clients[who]


def has_empty_member(value):
    if isinstance(value, dict):
        return any(value.get(name) in ([], {}) for name in ABSENT_IF_EMPTY.split()) or any(
            map(has_empty_member, value.values())
        )
    return isinstance(value, list) and any(map(has_empty_member, value))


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
