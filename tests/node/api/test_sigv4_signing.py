"""What Stator signs, botocore signs the same."""

import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature

NOW, DATE = 1_700_000_000.0, "20231114T221320Z"
HEADERS = {"host": "streams.example:4567", "x-amz-target": "Kinesis_20131202.PutRecords"}


@pytest.mark.parametrize("token", [None, "a token"])
def test_botocore_signs_the_same(token):
    key = AccessKey("id", "secret", token)

    signed = with_signature(HEADERS, b"{}", key, "eu-west-1", b"kinesis", NOW)

    sent = HEADERS | {"x-amz-date": DATE} | ({"x-amz-security-token": token} if token else {})
    request = AWSRequest("POST", "http://streams.example:4567/", sent, b"{}")
    request.context["timestamp"] = DATE
    peer = SigV4Auth(Credentials("id", "secret", token), "kinesis", "eu-west-1")
    to_sign = peer.string_to_sign(request, peer.canonical_request(request))
    authorization = (
        f"AWS4-HMAC-SHA256 Credential={peer.scope(request)}, "
        f"SignedHeaders={';'.join(sorted(sent))}, Signature={peer.signature(to_sign, request)}"
    )
    assert signed == sent | {"authorization": authorization}


@pytest.mark.parametrize("target", ["/a/b/", "/tags/arn%3Aaws%3Aa%2Fb?z=1&a=%20%2F&a=%C3%A9&e="])
def test_and_so_with_a_path_and_a_query(target):
    key, host = AccessKey("id", "secret"), {"host": HEADERS["host"]}

    signed = with_signature(
        host, b"", key, "eu-west-1", b"lambda", NOW, method="GET", target=target
    )

    request = AWSRequest("GET", f"http://{host['host']}{target}", host | {"x-amz-date": DATE})
    request.context["timestamp"] = DATE
    peer = SigV4Auth(Credentials("id", "secret"), "lambda", "eu-west-1")
    to_sign = peer.string_to_sign(request, peer.canonical_request(request))
    assert signed["authorization"].endswith(peer.signature(to_sign, request))
