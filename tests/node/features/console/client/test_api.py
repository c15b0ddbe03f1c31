"""Requests to a server that answers as a test says."""

import asyncio
import json

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from stator_node.api.access_key_forms import AccessKey
from stator_node.features.console.client.api import Api, Away, Problem, Refused
from support.blackbox import free_port

KEY = AccessKey("id", "the/secret", "the+token/=")


def asking(answer, work=lambda api: api("ListTables")):
    async def run():
        async with RawTestServer(answer) as server, aiohttp.ClientSession() as http:
            return await work(Api(http, f"http://127.0.0.1:{server.port}", "eu-west-1", KEY))

    return asyncio.run(run())


def refusal(code, message="", status=400):
    async def answer(_):
        return web.json_response({"__type": f"a#{code}", "message": message}, status=status)

    with pytest.raises(Refused) as raised:
        asking(answer)
    return raised.value


def test_a_request_is_signed_and_leaves_out_none():
    async def answer(request):
        return web.json_response({"body": await request.json(), "headers": dict(request.headers)})

    seen = asking(answer, lambda api: api("Scan", Limit=0, Segment=None))

    assert seen["body"] == {"Limit": 0}
    assert "/eu-west-1/dynamodb/" in seen["headers"]["Authorization"]
    assert "the/secret" not in json.dumps(seen)


def test_pages_go_on_until_there_is_no_last():
    async def answer(request):
        start = (await request.json()).get("Start", 0)
        return web.json_response({"Last": start + 1} if start < 2 else {})

    async def work(api):
        return [page async for page in api.pages("ListTables", "Last", "Start")]

    assert asking(answer, work) == [{"Last": 1}, {"Last": 2}, {}]


def test_a_refusal_says_whose_fault_it_is():
    assert refusal("AccessDeniedException").status == 403
    assert refusal("InternalServerError", status=500).status == 502
    assert str(refusal("ValidationException")) == "ValidationException"
    assert refusal("ExpiredTokenException").is_bad_key
    assert not refusal("InvalidSignatureException", "Signature expired: 2026").is_bad_key


def test_a_token_that_an_error_quotes_is_left_out():
    refused = refusal("InvalidSignatureException", f"x-amz-security-token:{KEY.session_token}\n")

    assert KEY.session_token not in f"{refused} {refused!r} {refused.members} {KEY!r}"


def test_a_redirect_is_not_followed():
    asked = []

    async def answer(request):
        asked.append(request.path)
        return web.Response(status=307, headers={"Location": "/elsewhere"})

    with pytest.raises(Away, match="answers 307, not as Stator does"):
        asking(answer)
    assert asked == ["/"]


def test_a_lost_answer_is_told_and_the_change_not_repeated():
    asked = []

    async def answer(request):
        asked.append(request.transport.abort())
        return web.Response()

    with pytest.raises(Away, match="A change may have been made"):
        asking(answer, lambda api: api("PutItem"))
    assert len(asked) == 1


def test_a_server_that_is_away_is_named():
    async def run():
        async with aiohttp.ClientSession() as http:
            await Api(http, endpoint, "eu-west-1", KEY)("ListTables")

    endpoint = f"http://127.0.0.1:{free_port()}"
    with pytest.raises(Away, match=f"{endpoint} cannot be reached"):
        asyncio.run(run())


@pytest.mark.parametrize(
    "operation,value", [("Scan", "\ud800"), ("Scan", 2**70), ("iam:GetUser", "\ud800")]
)
def test_what_has_no_encoding_is_a_problem(operation, value):
    async def answer(_):
        raise AssertionError

    with pytest.raises(Problem, match="cannot be sent"):
        asking(answer, lambda api: api(operation, Member=value))
