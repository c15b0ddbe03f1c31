"""The signature of a request to Kinesis."""

import asyncio

import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition, Settings
from stator_node.features.triggers.renewed_target import kinesis_endpoint
from stator_node.features.triggers.targets import kinesis
from stator_node.features.triggers.targets.credentials import KEY_ID, SECRET, TOKEN, sent_headers
from stator_node.features.triggers.targets.posts import Answer

URL = "http://127.0.0.1:4567"


@pytest.mark.parametrize("token", [None, "session"])
def test_a_request_is_signed_as_botocore_does_it_and_has_no_secret(tmp_path, token):
    for name, text in {KEY_ID: "id\n", SECRET: "hidden\n", TOKEN: token or ""}.items():
        (tmp_path / name).write_text(text)
    arn, sent = "arn:aws:kinesis:eu-west-1:111122223333:stream/changes", []

    async def post(target, body, headers):
        sent.extend((body, {**sent_headers(target), **headers}))
        return Answer(500, {}, b"")

    definition = Definition("u", arn, Settings(), kinesis_endpoint(URL, tmp_path).target())
    asyncio.run(kinesis.send(post, definition, Event([Record(1, "", "", "", b"{}", "K")])))

    body, headers = sent
    assert "hidden" not in str(headers)
    authorization = headers.pop("authorization")
    request = AWSRequest("POST", URL, headers, body)
    request.context["timestamp"] = headers["x-amz-date"]
    signer = SigV4Auth(Credentials("id", "hidden", token), "kinesis", "eu-west-1")
    to_sign = signer.string_to_sign(request, signer.canonical_request(request))
    signer._inject_signature_to_request(request, signer.signature(to_sign, request))
    assert authorization == request.headers["Authorization"]
    assert headers.get("x-amz-security-token") == token
