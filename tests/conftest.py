"""Fixtures for every folder: servers, clients, tables of one's own, and hypothesis' settings.

`--url` points the tests that ask for `url`, `client`, `resource` or `connection` at any server that
speaks DynamoDB; without it each test worker starts one `stator local` in a temporary folder,
with as many zones as `--zones` says.
"""

from __future__ import annotations

import functools
import gc
import itertools
import logging
import os
import random
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import orjson
import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from stator_node.migrations.converters import install_converters
from support import blackbox, json_guard

# Examples are the same on every run, so that a failure is the change's own. To look for new ones:
# HYPOTHESIS_PROFILE=search EXAMPLES=1000 make test
settings.register_profile(
    "repeatable",
    derandomize=True,
    deadline=None,
    print_blob=True,
    max_examples=int(os.environ.get("EXAMPLES", "100")),
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)
settings.register_profile("search", settings.get_profile("repeatable"), derandomize=False)
PROFILE = os.environ.get("HYPOTHESIS_PROFILE", "repeatable")
settings.load_profile(PROFILE)
if PROFILE == "repeatable":
    # Hypothesis also draws the constants of whatever source is imported, and has no setting for it.
    pytest.MonkeyPatch().setattr(providers, "is_local_module_file", lambda _: False)

install_converters()
orjson.dumps = json_guard.dumps
gc.set_threshold(50_000, 20, 100)  # as in a server: few of the product's objects are in cycles

for name in [name for name in os.environ if name.startswith("OTEL_")]:
    del os.environ[name]  # The tests' servers must not push to the machine's own collector.

CreateTable = Callable[..., str]
BEGUN_FIRST = ("tests/cluster/", "tests/released/")
ALL_LONG = re.compile(r"^pytestmark = \[?pytest\.mark\.long\b", re.MULTILINE)
# Few files of these folders have long tests, and those that do have one of these words.
MOSTLY_QUICK = ("tests/node/", "tests/operator/")
SOME_LONG = re.compile(r"mark\.long\b|support\.backups\.ingesting")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--url", help="test the server at this address instead of one of our own")
    parser.addoption("--zones", choices=("1", "3"), default="1", help="of the server of our own")
    parser.addoption("--cached", action="store_true", help="ask it at its cache's HTTP port")
    parser.addoption("--through-client", action="store_true", help="send by the Python client")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """A run need not compile and import a file that has no test for it."""
    if not collection_path.match("test_*.py"):
        return None
    match config.getoption("markexpr"):
        case "not long":
            return bool(ALL_LONG.search(collection_path.read_text(encoding="utf-8"))) or None
        case "long and not thorough":
            return looks_quick(collection_path, config) or None
    return None


@functools.cache
def looks_quick(path: Path, config: pytest.Config) -> bool:
    is_likely = path.relative_to(config.rootpath).as_posix().startswith(MOSTLY_QUICK)
    return is_likely and not SOME_LONG.search(path.read_text(encoding="utf-8"))


def pytest_itemcollected(item: pytest.Item) -> None:
    """`make test` fails for a long test that CI would overlook."""
    if item.get_closest_marker("long") and looks_quick(item.path, item.config):
        raise pytest.UsageError(f"{item.nodeid} is long: add its mark to SOME_LONG in conftest.py")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector):
    """Each worker collects in an order of its own, and so finds most files compiled by another.

    In one order, all workers of a new checkout would compile the same file at the same time.
    """
    report = yield
    worker = getattr(collector.config, "workerinput", None)
    if worker is not None and isinstance(collector, pytest.Dir):
        random.Random(worker["workerid"]).shuffle(report.result)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items: list[pytest.Item]):
    """Give all workers one order. It begins with the longest tests, which would end alone."""
    items.sort(key=lambda item: (not item.nodeid.startswith(BEGUN_FIRST), item.path.parts))
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Modules and collected tests stay to the end, so the garbage collector need not walk them."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None):
    """Nor need it walk again what has outlived a file's tests: reports, caches and more modules."""
    try:
        return (yield)
    finally:
        if nextitem is None or nextitem.path != item.path:
            gc.collect()
            gc.freeze()


def pytest_runtest_setup() -> None:
    """Some commands disable logging in the process that runs them, which would empty `caplog`."""
    logging.disable(logging.NOTSET)


@pytest.fixture(scope="session")
def server_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("stator")


@pytest.fixture(scope="session")
def url(request: pytest.FixtureRequest, server_folder: Path) -> Iterator[str]:
    """The address of the server under test."""
    given = request.config.getoption("--url")
    if given:
        yield given
        return
    # With a delay, so that tests can meet a table that is CREATING or DELETING.
    options = "--zones", request.config.getoption("--zones"), "--table-delay-seconds", "0.02"
    cache = ["--cache-port=0"] * request.config.getoption("--cached")
    server = blackbox.Stator(server_folder, *options, *cache).start()
    yield server.cache_url if cache else server.url
    server.stop()


@pytest.fixture(scope="session")
def client(url: str) -> Iterator[Any]:
    """A boto3 client of the server under test, without retries."""
    made = blackbox.boto3_client(url)
    yield made
    made.close()


@pytest.fixture(scope="session")
def streams(url: str) -> Iterator[Any]:
    """A boto3 client of DynamoDB Streams on the server under test."""
    made = blackbox.boto3_streams(url)
    yield made
    made.close()


@pytest.fixture(scope="session")
def resource(url: str) -> Iterator[Any]:
    """A boto3 resource of the server under test."""
    made = blackbox.boto3_resource(url)
    yield made
    made.meta.client.close()


@pytest.fixture(scope="session")
def connection(url: str) -> Iterator[blackbox.Connection]:
    """A connection that sends what no SDK would send."""
    opened = blackbox.Connection(url)
    yield opened
    opened.close()


@pytest.fixture
def start_stator(tmp_path: Path) -> Iterator[blackbox.Start]:
    """Start `stator local` with these options, as often as a test likes.

    Without `data=` all of them use the one folder of the test, so a second start after a stop or a
    kill finds what the first one wrote. What still runs at the end of the test is killed.
    """
    started: list[blackbox.Stator] = []

    def start(*options: str, data: Path | None = None) -> blackbox.Stator:
        folder = tmp_path / f"server-{len(started)}"
        folder.mkdir()
        server = blackbox.Stator(folder, *options, data=data or tmp_path / "data")
        started.append(server)
        server.start()
        return server

    yield start
    for server in started:
        server.kill()


numbers = itertools.count()


@pytest.fixture
def create_table(client: Any) -> Iterator[CreateTable]:
    """Create a table and wait until it is ACTIVE; it is deleted after the test.

    `create_table()` has the HASH key `pk` (S); `create_table(range_key="N")` a RANGE key `sk` too.
    Further keyword arguments are CreateTable's own members.
    """
    created: list[str] = []

    def create(hash_key: str = "S", range_key: str | None = None, **members: Any) -> str:
        name = f"table.{os.getpid()}.{next(numbers)}"
        keys = [("pk", hash_key, "HASH")] + ([("sk", range_key, "RANGE")] if range_key else [])
        defaults = {
            "TableName": name,
            "KeySchema": [{"AttributeName": key, "KeyType": role} for key, _, role in keys],
            "AttributeDefinitions": [
                {"AttributeName": key, "AttributeType": kind} for key, kind, _ in keys
            ],
            "BillingMode": "PAY_PER_REQUEST",
        }
        extra_definitions = members.pop("MoreAttributeDefinitions", [])
        defaults["AttributeDefinitions"] = defaults["AttributeDefinitions"] + extra_definitions
        client.create_table(**defaults | members)
        created.append(name)
        blackbox.wait_until_active(client, name)
        return name

    yield create
    for name in created:
        delete_table(client, name)


def delete_table(client: Any, name: str) -> None:
    """Delete a table if the test has not; protection is taken off first."""
    try:
        if client.describe_table(TableName=name)["Table"].get("DeletionProtectionEnabled"):
            client.update_table(TableName=name, DeletionProtectionEnabled=False)
            blackbox.wait_until_active(client, name)
        client.delete_table(TableName=name)
    except client.exceptions.ResourceNotFoundException:
        return
    except client.exceptions.ResourceInUseException:
        return  # Already on its way out, or left in the middle of a change on purpose.
