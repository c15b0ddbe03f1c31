"""For tests of `stator migrate`: the command, moto, a load that knows its result, and a proxy."""

from __future__ import annotations

import itertools
import json
import os
import random
import sys
import threading
import time
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from support import blackbox, forked
from support.blackbox import Connection, Server, free_port, wait_for
from support.linked_regions import signed_for

# boto3 is to look nowhere else.
ENVIRONMENT = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "AWS_ACCESS_KEY_ID": blackbox.ACCESS_KEY,
    "AWS_SECRET_ACCESS_KEY": blackbox.SECRET,
    "AWS_DEFAULT_REGION": blackbox.REGION,
}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
EVERY_TYPE = {
    "big": {"N": "12345678901234567890123456789012345678"},
    "small": {"N": "-0.00000000000000000000000000000000000001"},
    "bytes": {"B": "AP/+gA=="},
    "text": {"S": 'é\U0001f600\n"\x00'},
    "empty": {"S": ""},
    "texts": {"SS": ["b", "a", "c"]},
    "numbers": {"NS": ["10", "9", "0.5"]},
    "blobs": {"BS": ["/w==", "AA=="]},
    "nested": {"L": [{"M": {"no": {"NULL": True}, "yes": {"BOOL": True}}}, {"L": []}]},
}
_numbers = itertools.count()


def key(number):
    return {"pk": {"S": f"key-{number // 3}"}, "sk": {"N": str(number)}}


class Side:
    """A server, asked in the JSON of the wire."""

    def __init__(self, url, region=None):
        self.url = url
        self._headers = signed_for(region) if region else {}

    def call(self, operation, **body):
        connection = Connection(self.url)
        try:
            answer = connection.surely(operation, body, **self._headers)
        finally:
            connection.close()
        assert answer.error is None, answer.text
        return answer.body

    def create(self, items=0, name=None, stream=STREAM, **members):
        name = name or f"Migrated{os.getpid()}-{next(_numbers)}"
        request = {
            "KeySchema": [
                {"AttributeName": "pk", "KeyType": "HASH"},
                {"AttributeName": "sk", "KeyType": "RANGE"},
            ],
            "AttributeDefinitions": [
                {"AttributeName": "pk", "AttributeType": "S"},
                {"AttributeName": "sk", "AttributeType": "N"},
            ],
            "BillingMode": "PAY_PER_REQUEST",
        }
        self.call("CreateTable", TableName=name, **request | members)
        self.wait_until_active(name)
        self.fill(name, (key(number) | EVERY_TYPE for number in range(items)))
        if stream:  # Only now, so that the items can arrive by the copy alone.
            self.call("UpdateTable", TableName=name, StreamSpecification=stream)
            self.wait_until_active(name)
        return name

    def fill(self, name, items):
        items = iter(items)
        while batch := [{"PutRequest": {"Item": each}} for each in itertools.islice(items, 25)]:
            left = {name: batch}
            while left:
                left = self.call("BatchWriteItem", RequestItems=left).get("UnprocessedItems")

    def put(self, name, number, **members):
        self.call("PutItem", TableName=name, Item=key(number) | members)

    def describe(self, name):
        return self.call("DescribeTable", TableName=name)["Table"]

    def wait_until_active(self, name):
        wait_for(lambda: self.describe(name)["TableStatus"] == "ACTIVE" or None, "ACTIVE")

    def items(self, name):
        """By their number."""
        found, start = {}, {}
        while True:
            page = self.call("Scan", TableName=name, ConsistentRead=True, **start)
            found |= {int(each["sk"]["N"]): plain(each) for each in page["Items"]}
            if "LastEvaluatedKey" not in page:
                return found
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}


def plain(item):
    """Comparable without the product's help."""

    def value(kind, content):
        if kind in ("N", "NS"):
            return Decimal(content) if kind == "N" else set(map(Decimal, content))
        return set(content) if kind in ("SS", "BS") else content

    return {name: {k: value(k, v) for k, v in each.items()} for name, each in item.items()}


class Moto(Server):
    """It answers one request at a time, for its tables have no locks."""

    def __init__(self, folder):
        port = free_port()
        program = (
            "from moto.moto_server.werkzeug_app import *; from werkzeug.serving import run_simple;"
            f"run_simple('127.0.0.1', {port}, DomainDispatcherApplication(create_backend_app))"
        )
        super().__init__([sys.executable, "-c", program], folder, port)
        self.environment = ENVIRONMENT


class Migrate:
    """`stator migrate` between two endpoints, without its waits. As a context, it ends its runs."""

    def __init__(self, folder, source, target):
        self._folder, self._source, self._target = folder, source, target
        self._started = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in self._started:
            each.kill()

    def start(self, action, *words, **environment):
        flags = [f"--target-endpoint-url={self._target.url}"]
        if action in ("run", "compare"):
            flags += [f"--source-endpoint-url={self._source.url}", "--workers=2"]
            flags += ["--quiet-seconds=0.3", "--report-seconds=0.2"]
        if action == "run":
            flags += ["--lease-seconds=1"]
        command = [blackbox.STATOR, "migrate", action, *flags, *words]
        self._started.append(Run(command, self._folder / f"said-{next(_numbers)}", environment))
        return self._started[-1]

    def interrupt_when_ready(self, name):
        run = self.start("run", name)
        run.wait_until_said("ready")
        run.process.terminate()
        run.ends_with(4)

    def __call__(self, action, *words, code=0, **environment):
        """What it printed."""
        return self.start(action, *words, **environment).ends_with(code)


class Run:
    def __init__(self, command, log, environment):
        self._log = log
        others = {k: v for k, v in os.environ.items() if not k.startswith("AWS_")}
        given = {k: v for k, v in (others | ENVIRONMENT | environment).items() if v is not None}
        self.process = forked.start(command, ".", given, log)

    @property
    def said(self):
        return self._log.read_text()

    def wait_until_said(self, text):
        def look():
            has_ended = self.process.poll() is not None
            assert text in self.said or not has_ended, self.said
            return text in self.said or None

        wait_for(look, text, 90)

    def ends_with(self, code):
        wait_for(self.process.poll, "the end of the command", 90)
        assert self.process.returncode == code and "Traceback" not in self.said, self.said
        return self.said

    def kill(self):
        self.process.kill()
        self.process.wait()


class Load:
    """Puts, updates and deletes. `expected` is what the table must hold at the end.

    Each write can be repeated, and is until it is answered. No two threads share a key.
    """

    def __init__(self, side, name, keys, seed, threads=2):
        self.expected, self.writes = side.items(name), 0
        self._side, self._name = side, name
        self._end, self._errors = threading.Event(), []
        self._threads = [
            threading.Thread(target=self._write, args=(range(n, keys, threads), seed + n))
            for n in range(threads)
        ]

    def __enter__(self):
        for each in self._threads:
            each.start()
        return self

    def __exit__(self, *_):
        self._end.set()
        for each in self._threads:
            each.join()
        assert not self._errors

    def wait_for_writes(self, more):
        goal = self.writes + more
        wait_for(lambda: self.writes >= goal or self._errors or None, "writes")

    def _write(self, numbers, seed):
        chance = random.Random(seed)
        try:
            while not self._end.wait(0.01):
                self._one(chance.choice(numbers), chance.random(), {"S": f"{chance.random()}"})
                self.writes += 1
        except (AssertionError, OSError) as error:
            self._errors.append(error)

    def _one(self, number, kind, value):
        where = {"TableName": self._name, "Key": key(number)}
        if kind < 0.3:
            self._side.call("DeleteItem", **where)
            self.expected.pop(number, None)
        elif kind < 0.6:
            self._side.put(self._name, number, put=value)
            self.expected[number] = plain(key(number) | {"put": value})
        else:
            change = {"UpdateExpression": "SET v = :v", "ExpressionAttributeValues": {":v": value}}
            self._side.call("UpdateItem", **where, **change)
            self.expected[number] = self.expected.get(number, plain(key(number))) | {"v": value}


def killed_at_random(migrate, words, load, seed, kills, between=lambda _: None):
    """Kills runs while they are at work. Returns a last one, which is ready."""
    print(f"seed {seed}")
    chance = random.Random(seed)
    for number in range(kills):
        units = chance.choice((20, 400)) if number > 2 else 5  # The first are killed in the copy.
        run = migrate.start("run", *words, f"--read-units={units}")
        run.wait_until_said("lag" if number else "created")
        between(number)
        load.wait_for_writes(chance.randrange(100))
        assert run.process.poll() is None, run.said
        run.kill()
        print(run.said.splitlines()[-1])
    run = migrate.start("run", *words)
    run.wait_until_said("ready")
    return run


def error(name, status=400):
    return status, {"__type": f"com.amazonaws.dynamodb.v20120810#{name}", "message": "as told"}


class Proxy:
    """Passes requests on, and lists them. A context manager.

    `rules[operation](body, send)` answers in the server's place, with a status and a body.
    """

    def __init__(self, side):
        self.rules, self.requests = {}, []
        self.seconds_ahead = 0  # of the time in its answers
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                target = self.headers["X-Amz-Target"]
                operation = target.rpartition(".")[2]
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                proxy.requests.append((operation, body))

                def send(body):
                    connection = Connection(side.url)
                    answer = connection.call(operation, body, **{"X-Amz-Target": target})
                    connection.close()
                    return answer.status, answer.body

                status, answer = proxy.rules.get(operation, lambda b, s: s(b))(body, send)
                text = json.dumps(answer).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def date_time_string(self):
                return super().date_time_string(time.time() + proxy.seconds_ahead)

            def log_message(self, *_):
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.handle_error = lambda *_: None  # A killed run leaves requests behind.
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def __enter__(self):
        threading.Thread(target=self._server.serve_forever, args=(0.02,)).start()
        return self

    def __exit__(self, *_):
        self._server.shutdown()
        self._server.server_close()
