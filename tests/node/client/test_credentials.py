"""Where the client finds credentials, when it renews them, and that it shows no secret."""

from __future__ import annotations

import functools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from stator_core import errors
from stator_node.client import Credentials, credentials
from support.api.scripted_gateway import BREAK, BareClient, ScriptedGateway

KEY = {"AWS_ACCESS_KEY_ID": "ASIA", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_SESSION_TOKEN": "hush2"}
TOKEN_FILE = "AWS_WEB_IDENTITY_TOKEN_FILE"


@pytest.fixture(autouse=True)
def variables(monkeypatch):
    """Clear AWS's variables, and return a function that sets some."""
    for name in (*KEY, TOKEN_FILE, "AWS_ROLE_ARN"):
        monkeypatch.delenv(name, raising=False)

    def set_variables(**values):
        for name, value in values.items():
            monkeypatch.setenv(name, str(value))

    return set_variables


@pytest.fixture
def gateway():
    with ScriptedGateway() as gateway:
        yield gateway


def source(*key, **options):
    nothing = {"credentials": None, "token_file": None, "role_arn": None, "has_tls": True}
    return credentials.source_of(*(key or (None, None, None)), **nothing | options)


def connect(gateway, *key, **options):
    return BareClient(gateway.address, *key, tls=False, chance=lambda: 0.0, **options)


def test_a_parameter_comes_before_a_key_in_variables_and_that_before_a_token(variables, tmp_path):
    (tmp_path / "token").write_text("hush\n")
    assert source().current().metadata == ()

    variables(**{TOKEN_FILE: tmp_path / "token"}, AWS_ROLE_ARN="arn")
    bearer = ("authorization", "Bearer hush")
    assert source().current().metadata == (bearer, ("x-stator-role", "arn"))

    variables(**KEY)
    assert source().current().key == Credentials("ASIA", "hush", "hush2")
    assert source("AKID", "mine", None).current().key == Credentials("AKID", "mine")
    assert source(token_file=tmp_path / "token").current().metadata == (bearer,)
    assert "hush" not in repr(source().current())


def test_a_token_is_not_sent_without_tls_and_the_refusal_says_so(gateway, variables, tmp_path):
    (tmp_path / "token").write_text("hush")
    variables(**{TOKEN_FILE: tmp_path / "token"})
    with connect(gateway) as client:
        client.ask()  # A server without keys takes it.
        gateway.script += [errors.MissingAuthenticationTokenException("Missing")] * 9
        with pytest.raises(errors.MissingAuthenticationTokenException, match="only over TLS"):
            client.ask()
    assert "hush" not in repr(gateway.streams)

    with pytest.raises(ValueError, match="only over TLS"):
        connect(gateway, token_file=tmp_path / "token")


def test_a_file_is_read_again_and_its_last_token_outlasts_a_rewrite(tmp_path):
    path, now = tmp_path / "token", [0.0]
    read = functools.partial(credentials._of_token_file, path, None)
    tokens = credentials.CredentialSource(read, is_renewable=True, clock=lambda: now[0])

    def after(seconds, text):
        path.write_text(text)
        now[0] += seconds
        return dict(tokens.current().metadata)["authorization"].removeprefix("Bearer ")

    assert [after(0, "a"), after(1, "b"), after(10, "b"), after(10, "")] == ["a", "a", "b", "b"]
    tokens.forget(tokens.current())
    with pytest.raises(ValueError, match="token is empty"):
        tokens.current()


def test_the_last_credentials_serve_while_the_function_hangs():
    last, now = credentials.Identity(), [0.0]
    is_asked, may_answer = threading.Event(), threading.Event()

    def read():
        if now[0]:
            is_asked.set()
            may_answer.wait(5)
            return credentials.Identity()
        return last

    keys = credentials.CredentialSource(read, is_renewable=True, clock=lambda: now[0])
    keys.current()
    now[0] = 60.0
    with ThreadPoolExecutor() as pool:
        renewal = pool.submit(keys.current)
        is_asked.wait()
        assert keys.current() is last
        may_answer.set()
        assert renewal.result() is keys.current() is not last


@pytest.mark.parametrize(
    "refusal", [errors.ExpiredTokenException(), errors.UnrecognizedClientException()]
)
def test_a_write_keeps_its_id_and_its_doubt_through_a_renewal(gateway, refusal):
    keys = [Credentials("OLD", "hush"), Credentials("NEW", "hush")]
    gateway.script += [BREAK, refusal]
    with connect(gateway, credentials=lambda: keys.pop(0)) as client:
        client.ask("UpdateItem")

    used = [stream.metadata["x-stator-access-key"] for stream in gateway.streams]
    assert used == ["OLD", "OLD", "NEW"]
    assert len({call.invocation_id for call in gateway.calls}) == 1
    assert gateway.calls[-1].is_resent
    assert gateway.streams[1].peer == gateway.streams[2].peer


def test_a_fixed_key_is_refused_at_once(gateway):
    gateway.script.append(errors.ExpiredTokenException())
    with connect(gateway, "AKID", "hush") as client, pytest.raises(errors.ExpiredTokenException):
        client.ask()


def test_a_call_raises_what_the_function_raises_and_the_next_asks_again(gateway):
    keys = []
    with connect(gateway, credentials=keys.pop) as client:
        with pytest.raises(IndexError):
            client.ask()
        keys.append(("AKID", "hush"))
        with pytest.raises(TypeError, match=r"Credentials, not tuple$"):
            client.ask()
        keys.append(Credentials("AKID", "hush"))
        client.ask()


@pytest.mark.parametrize(
    "key, options",
    [
        (("AKID", None), {}),
        ((None, "hush"), {}),
        (("schlüssel", "hush"), {}),
        (("AKID", "hush"), {"session_token": "hush\nhush"}),
        (("AKID", "hush"), {"token_file": "token"}),
        ((), {"role_arn": "arn"}),
    ],
)
def test_what_makes_no_credentials_is_refused_at_once_and_not_shown(key, options):
    with pytest.raises(ValueError, match=r"access|token_file") as raised:
        BareClient("127.0.0.1:1", *key, **options)
    assert "hush" not in str(raised.value)
