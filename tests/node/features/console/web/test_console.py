"""Who is let in, what ends a session, and what is said when something fails."""

import asyncio

import aiohttp
import pytest
from aiohttp import test_utils

from stator_node.features.console.web.console import Console
from stator_node.features.console.web.visit import Routes
from support.blackbox import ACCESS_KEY, SECRET, free_port
from support.console.console_visitor import Visitor


def test_a_closed_server_s_console_asks_for_a_key_and_leads_back(closed):
    visitor = Visitor(closed.url)

    form = visitor.get(visitor.get("/pool", table="a&b").location)
    done = visitor.post("/sign-in", id=ACCESS_KEY, secret=SECRET, next="/pool?table=a%26b")

    assert 'value="/pool?table=a%26b"' in form.html
    assert "has ended" not in form.text
    assert done.location == "/pool?table=a%26b"
    assert {"HttpOnly", "SameSite=Lax"} <= set(done.headers["Set-Cookie"].split("; "))
    assert visitor.get(done.location).status == 200


@pytest.mark.parametrize(
    "wanted",
    [
        "//a.example",
        "/\\a.example",
        "https://a.example",
        "javascript:a",
        "/\t/a.example",
        "/a\n",
        "",
    ],
)
def test_next_leads_only_to_own_pages(closed, wanted):
    done = Visitor(closed.url).post("/sign-in", id=ACCESS_KEY, secret=SECRET, next=wanted)

    assert done.location == "/"


@pytest.mark.parametrize(
    "fields",
    [
        {"id": ACCESS_KEY, "secret": "hidden"},
        {"id": ACCESS_KEY, "secret": "hiddén", "token": "hidden"},
        {"id": ACCESS_KEY, "secret": SECRET, "token": "hidden"},
        {"id": ACCESS_KEY, "secret": SECRET, "token": "hidden\r\nA: b"},
        {"id": "hidden/secret", "secret": ACCESS_KEY},
        {"id": "hidden=secret", "secret": ACCESS_KEY},
    ],
)
def test_a_wrong_key_is_refused_without_being_quoted(closed, fields):
    visitor = Visitor(closed.url)

    shown = visitor.post("/sign-in", **fields)

    assert (shown.status, visitor.cookies) == (400, {})
    assert "hidd" not in shown.html + closed.written


def test_a_role_s_secret_and_token_are_in_no_page_cookie_or_log(closed):
    key, secret, token = closed.session("unseen")
    visitor = Visitor(closed.url).sign_in(key, secret, token)

    pages = [visitor.get(path) for path in ("/pool", "/access", "/access/why", "/sign-in")]

    seen = "".join(f"{it.headers}{it.html}" for it in pages) + f"{visitor.cookies}"
    assert "assumed-role/unseen/one" in seen
    assert [it for it in (secret, token) if it in seen + closed.written] == []


def test_a_revoked_key_ends_the_session_and_says_so(closed):
    name, key, secret = closed.user()
    typing, reading = (Visitor(closed.url).sign_in(key, secret) for _ in range(2))

    closed.iam.delete_access_key(UserName=name, AccessKeyId=key)

    refused = typing.post("/access/why", who=name, action="Scan")
    assert (refused.status, "no longer takes your key" in refused.text) == (401, True)
    assert "Your session has ended" in typing.post("/access/why").text
    assert "no longer takes its key" in reading.get(reading.get("/access").location).text


def test_signing_out_or_in_anew_ends_the_session_and_not_only_its_cookie(closed):
    visitor, copy = closed.administrator(), Visitor(closed.url)

    for end in (lambda: visitor.sign_in(ACCESS_KEY, SECRET), lambda: visitor.post("/sign-out")):
        copy.cookies = dict(visitor.cookies)
        assert copy.get("/pool").status == 200
        end()
        assert copy.get("/pool").status == 303
    assert copy.post("/sign-out").location == "/"


def test_a_form_that_is_too_large_or_unreadable_is_refused(closed):
    visitor, headers = Visitor(closed.url), {"Origin": closed.url}
    kind = {"Content-Type": "application/x-www-form-urlencoded; charset=none"}

    assert "at most 64 KB" in visitor.post("/sign-in", id="a" * 70_000).text
    assert "at most 64 KB" in visitor.post("/sign-out", id="a" * 70_000).text
    assert "cannot be read" in visitor.send("POST", "/sign-in", b"a=b", headers | kind).text


def answered(endpoint, view):
    async def run():
        async with aiohttp.ClientSession() as http:
            application = Console(http, endpoint, "r", ()).application(Routes([("GET", "/", view)]))
            async with test_utils.TestClient(test_utils.TestServer(application)) as client:
                response = await client.get("/")
                return response.status, await response.text()

    return asyncio.run(run())


def test_a_server_that_is_away_is_not_taken_for_a_closed_one():
    status, text = answered(f"http://127.0.0.1:{free_port()}", None)

    assert (status, "cannot be reached" in text, "Try again" in text) == (502, True, True)


def test_a_bug_is_logged_and_not_shown(url, caplog):
    async def view(_):
        raise KeyError("inner")

    status, text = answered(url, view)

    assert (status, "inner" in text, "inner" in caplog.text) == (500, False, True)
