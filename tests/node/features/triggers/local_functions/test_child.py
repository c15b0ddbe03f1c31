"""A handler sees and may do the same here as under `awslambdaric`, which is Lambda's runtime."""

import asyncio
import logging
import os
import re
import sys
from contextlib import asynccontextmanager
from pathlib import Path

import orjson
import pytest
import uvloop

from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.handlers import Handlers
from stator_node.features.triggers.local_functions.listener import Listener
from stator_node.features.triggers.local_functions.runtime_api import Runtimes
from stator_node.features.triggers.local_functions.serving import of_lambda
from support.blackbox import free_port, wait_for
from support.triggers.local_functions import ARN

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="awslambdaric is made for Linux")

APP = """
import collections, decimal, enum, logging, os
import beside

Pair = collections.namedtuple("Pair", "a b")
Size = enum.IntEnum("Size", "SMALL")
loop = []
loop.append(loop)

def members(context):
    shown = {name: getattr(context, name) for name in dir(context) if not name.startswith("_")}
    return {name: callable(it) or repr(it) for name, it in shown.items()}

def handler(event, context):
    return eval(event)
"""
SAME = (
    "[beside.NAME, __name__, os.getcwd()]",
    "members(context)",
    "[repr(context), context.identity.cognito_identity_id, context.w3c()]",
    "os.environ['_X_AMZN_TRACE_ID'][:7]",
    "b'\\xff no JSON'",
    "None",
    "{'a': [b'bytes', (1, 2.5), Pair(True, None), Size.SMALL, 'é', float('inf')]}",
    "[decimal.Decimal(it) for it in ('1.10', '1' * 38, '1E+3', 'NaN')]",
    "{1: 1, None: 2, False: 3, 1.5: 4, b'k': 6}",
    "{decimal.Decimal(7): 5}",
    "{1}",
    "[b'\\xff']",
    "bytearray(1)",
    "loop",
    "{'errorType': 'only', 'errorMessage': 'returned'}",
    "{}['key']",
    "exec('raise ValueError')",
)
LOGS = (
    "logging.getLogger('a').info('logged %s', 1, extra={'order': 7})",
    "logging.debug('logged not')",
    "logging.error('logged', exc_info=KeyError('k')) or print()",
    "logging.root.handlers[0].setFormatter(logging.Formatter('%(aws_request_id)s %(msg)s\\n'))",
    "logging.warning('logged in my format')",
    "context.log('logged ') or context.log('last\\n')",
)
VARYING = re.compile(rb"\w{8}(-\w{4}){3}-\w{12}|\d{4}-\d\d-\d\dT[\d:.]+Z")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"orders/app.py": APP, "orders/beside.py": "NAME = 'orders'"})


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


@asynccontextmanager
async def ours(handler, folder="", **variables):
    function = FunctionSettings("f", 60, 1, handler=handler, folder=folder)
    handlers = Handlers(function, ARN)
    try:
        await handlers.start({**os.environ, **of_lambda(function), **variables})
        yield handlers
    finally:
        await handlers.close()


@asynccontextmanager
async def of_aws(output, **variables):
    function = FunctionSettings("f", 60, 1, handler="app.handler", runtime_port=free_port())
    runtimes = Runtimes(function, ARN)
    listener = Listener(function, runtimes, runtimes.routes())
    await listener.open()
    variables["AWS_LAMBDA_RUNTIME_API"] = f"127.0.0.1:{function.runtime_port}"
    runtime = await asyncio.create_subprocess_exec(
        *(sys.executable, "-Bm", "awslambdaric", "app.handler"),
        cwd="orders",
        env={**os.environ, **of_lambda(function), **variables},
        stdout=output,
    )
    try:
        await asyncio.to_thread(wait_for, lambda: runtimes._asking.qsize() or None, "the runtime")
        yield runtimes
    finally:
        runtime.kill()
        await runtime.wait()
        await listener.close()


async def answer_of(runner, expression, arn=f"{ARN}:live"):
    body, is_error = await runner.invoke(orjson.dumps(expression), arn)
    body = VARYING.sub(b"*", body)
    return orjson.loads(body) if is_error else body


def logged(lines):
    return [VARYING.sub(b"*", it.encode()) for it in lines if "logged" in it and "File" not in it]


@pytest.mark.parametrize("log_format, expressions", [("Text", SAME + LOGS), ("JSON", LOGS)])
def test_answers_errors_context_and_log_are_those_of_awslambdaric(log_format, expressions, caplog):
    async def run(output):
        variables = {"AWS_LAMBDA_LOG_FORMAT": log_format, "AWS_LAMBDA_LOG_LEVEL": "INFO"}
        async with (
            ours("app.handler", "orders", **variables) as here,
            of_aws(output, **variables) as there,
        ):
            for each in expressions:
                assert await answer_of(here, each) == await answer_of(there, each), each

    with caplog.at_level(logging.INFO), Path("output").open("w") as output:
        uvloop.run(run(output))

    expected = logged(Path("output").read_text().splitlines())
    assert logged(it.removeprefix("f: ") for it in caplog.messages) == expected
    assert len(expected) == 4


@pytest.mark.parametrize(
    "folder, files",
    [
        ("src/mail", {"beside.py": "NAME = 'of the current folder'"}),
        ("sam", {"sam/__init__.py": ""}),
        ("app", {}),  # The folder has its module's name,
        ("beside", {}),  # or that of the file beside it,
        ("code", {}),  # or that of a module of the standard library.
    ],
)
def test_a_handler_in_a_folder_imports_the_file_beside_it(folder, files):
    async def run():
        async with ours(f"{folder.replace('/', '.')}.app.handler") as handlers:
            assert await answer_of(handlers, "beside.NAME") == b'"its own"'

    write(files | {f"{folder}/app.py": APP, f"{folder}/beside.py": "NAME = 'its own'"})
    uvloop.run(run())


def test_a_package_keeps_its_imports_and_hides_no_library():
    async def run():
        async with ours("shop.app.handler") as handlers:
            assert await answer_of(handlers, "[own.NAME, csv.QUOTE_ALL]") == b'["shop", 1]'

    app = "import csv\nfrom . import csv as own\nhandler = lambda event, _: eval(event)"
    write({"shop/__init__.py": "", "shop/csv.py": "NAME = 'shop'", "shop/app.py": app})
    uvloop.run(run())


def test_a_handler_runs_in_the_region_and_as_the_version_that_it_is_called_by():
    asked = "[os.environ['AWS_REGION'], os.environ['AWS_DEFAULT_REGION'], context.function_version]"

    async def run():
        async with ours("app.handler", "orders") as handlers:
            other = ARN.replace("eu-west-1", "ap-south-1")
            for arn, region, version in (
                (f"{other}:7", "ap-south-1", "7"),
                (ARN, "eu-west-1", "$LATEST"),
            ):
                assert orjson.loads(await answer_of(handlers, asked, arn)) == [
                    region,
                    region,
                    version,
                ]
                assert len(handlers._idle) == 1

    uvloop.run(run())
