"""AWS's DAX clients, unchanged, get from a real server what boto3 gets by HTTP."""

from __future__ import annotations

import contextlib
import json

import pytest

from clients.programs import LANGUAGES, answers, command_of
from support.blackbox import ACCESS_KEY, SECRET, Stator, boto3_client
from support.cache.dax_calls import CALLS, OTHER, PREFIX, TABLES, body, comparable, renamed, s
from support.dax_wire import dax_url
from support.machine.certificates import Authority
from support.table_bodies import create_body
from support.variants import thorough_but

# The first run fetches and builds the clients, which has limits of its own.
pytestmark = [pytest.mark.long, pytest.mark.timeout(120, func_only=True)]

KEY = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET}
TEMPORARY = {"AccessKeyId": "ASIATEMPORARY", "SecretAccessKey": "other", "SessionToken": "token"}
# The calls that a client gets wrong by itself. docs/cache/clients.md lists them.
OWN_FAULTS = {
    "python": {"be cancelled with the item"},
    "javascript": {f"{read} #list[2].deep[1], #list[0]" for read in ("get", "query")},
    "go": {"query extreme sort keys"},
    "java": set(),
}


@contextlib.contextmanager
def started(folder, *options):
    (folder / "keys").write_text(json.dumps([KEY, TEMPORARY]))
    server = Stator(folder, "--dax-port=0", f"--access-keys={folder / 'keys'}", *options)
    try:
        yield server.start()
        assert "Traceback" not in server.written
    finally:
        server.kill()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with started(tmp_path_factory.mktemp("dax")) as made:
        yield made


@pytest.fixture(scope="module")
def with_tls(tmp_path_factory):
    """The URL of a server that has one table, and the file of its authority."""
    authority = Authority(folder := tmp_path_factory.mktemp("daxs"), "authority")
    certificate, key = authority.sign("server")
    with started(folder, f"--https-certificate={certificate}", f"--https-key={key}") as made:
        url, trusted = made.url.replace("http", "https"), str(authority.certificate)
        with contextlib.closing(boto3_client(url, verify=trusted)) as client:
            client.create_table(**create_body(TableName=OTHER))
        yield dax_url(made), authority.certificate


@pytest.fixture(scope="module", params=thorough_but("python", LANGUAGES))
def program(request):
    return request.param, command_of(request.param)


def played(server, name, command, url):
    """The answers to all calls, on tables of this name's own."""
    with contextlib.closing(boto3_client(server.url)) as client:
        for table in renamed(TABLES, PREFIX, f"{name}."):
            client.create_table(**table)
    calls = renamed([call[1:] for call in CALLS], PREFIX, f"{name}.")
    return comparable(renamed(answers(command, url, calls, KEY), f'"{name}.', f'"{PREFIX}'))


@pytest.fixture(scope="module")
def by_boto3(server):
    return played(server, "boto3", command_of("python"), server.url)


def is_same(got, expected):
    """Clients put words of their own around a message."""
    said, meant = got.get("Message", ""), expected.get("Message", "")
    return got | {"Message": ""} == expected | {"Message": ""} and meant in said


def test_it_gets_what_boto3_gets(program, server, by_boto3):
    language, command = program

    got = played(server, f"in-{language}", command, dax_url(server))

    differences = {
        label: f"{label}: {str(ours)[:2000]}\n  boto3: {str(theirs)[:2000]}"
        for (label, *_), ours, theirs in zip(CALLS, got, by_boto3, strict=True)
        if not is_same(ours, theirs)
    }
    unexpected = [it for label, it in differences.items() if label not in OWN_FAULTS[language]]
    assert differences.keys() == OWN_FAULTS[language], "\n".join(unexpected[:5])


def test_only_the_calls_that_are_meant_to_fail_do(by_boto3):
    failed = {label for (label, *_), it in zip(CALLS, by_boto3, strict=True) if "Error" in it}

    assert failed == {
        *(f"{write} if it fails" for write in ("put", "update", "delete")),
        *("be cancelled with the item", "be cancelled without the item"),
        *("use a token with other actions", "Expected"),
        *("no such table", "no such index", "too large", "an index key of another type"),
        *("an update of a key", "a sum of texts", "no partition key", "a strong global index"),
    }


def test_it_speaks_tls_and_signs_with_a_temporary_key(program, with_tls):
    (language, command), (url, authority) = program, with_tls
    key = {"pk": s(language)}
    item = key | {"large": s("x" * 100_000)}
    calls = [("PutItem", body(OTHER, Item=item)), ("GetItem", body(OTHER, Key=key))]

    got = answers(command, url, calls, TEMPORARY, authority)

    assert url.startswith("daxs://")
    assert comparable(got) == [{}, {"Item": item}]
