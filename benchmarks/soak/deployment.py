"""The servers of a soak: the measured one with every feature on, a second Region and a function."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import shutil
import signal
import threading
import time
import urllib.request
from dataclasses import replace
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import boto3

from harness.clusters import stator_single, stator_zones
from harness.load import Signer
from harness.processor_time import children_of, given_to
from harness.servers import ACCESS_KEY, SECRET, SIGNER, free_port, link_or_copy
from soak.client import Client

FAR_REGION = "eu-west-1"
FUNCTION = "sink"
# A small pod's, so that RocksDB's cache and write buffers reach their limits with little data.
MEMORY = "256Mi"
IDLE_CHECK_SECONDS = 0.001
IDLE_SECONDS_MAX = 2.0
POLICY = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"},
        {
            "Effect": "Deny",
            "Action": ["dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:Query"],
            "Resource": "*",
            "Condition": {"ForAnyValue:StringLike": {"dynamodb:LeadingKeys": "secret#*"}},
        },
    ],
}


class Sink(BaseHTTPRequestHandler):
    """A function that accepts every batch of records."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1  # The head and the body leave together.

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # The restarted copies are killed.
            super().handle()

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    def log_message(self, *_: object) -> None:
        pass


class Deployment:
    """Everything is below `folder`, and ends with `stack`."""

    def __init__(
        self, stack: contextlib.ExitStack, folder: Path, zones: int, *, is_sped_up: bool
    ) -> None:
        self._stack = stack
        self._folder = folder
        self._key = folder / "key"
        self._metrics_port, cache_port = free_port(), free_port()
        self.ahead_seconds = 0.0
        self.rotate_key()
        shutil.copy(self._key, folder / "archive-key")
        sink = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Sink))
        threading.Thread(target=sink.serve_forever, daemon=True).start()
        stack.callback(sink.shutdown)
        regions = ",".join(f"{it}=127.0.0.1:{free_port()}" for it in (SIGNER.region, FAR_REGION))
        common = [f"--regions={regions}", *["--test-clock"] * is_sped_up]
        flags = [
            *(f"--memory={MEMORY}", f"--metrics-port={self._metrics_port}"),
            *(f"--encryption-key={self._key}", f"--archive-keys={folder}/archive-key"),
            *("--enforce-capacity", "--deduplicate-retries", f"--cache-port={cache_port}"),
            *(f"--audit={folder}/audit.log", "--audit-data=refusals"),
            f"--keep-deleted-seconds={86_400 if is_sped_up else 600}",  # one period of the soak
            f"--function={FUNCTION}=http://127.0.0.1:{sink.server_port}",
        ]
        near, far = stator_single() if zones == 1 else stator_zones(), stator_single()
        self._server = replace(near, name="near", words=[*near.words, *common, *flags])
        far_words = [*far.words, *common, f"--region={FAR_REGION}", "--no-sync"]
        self._far = replace(far, name="far", words=far_words)
        for server in (self._server, self._far):
            stack.callback(server.end)
            server.start(folder)
        self.data, self.log = folder / "near" / "data", folder / "near" / "log"
        self.process_ids = self._process_ids()
        self._user = self._new_user()
        self.call, self.cached = self._client(self._server.port), self._client(cache_port)
        self._far_client = self._client(self._far.port)

    def now(self) -> float:
        return time.time() + self.ahead_seconds

    def advance_clock(self, seconds: float) -> None:
        self.ahead_seconds += seconds
        self._far_client.advance_clock(seconds)
        self.call.advance_clock(seconds)

    def service(self, name: str) -> Any:
        """Return an administrator's boto3 client."""
        keys = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
        url = f"http://127.0.0.1:{self._server.port}"
        client = boto3.client(name, SIGNER.region, endpoint_url=url, **keys)
        return self._stack.enter_context(contextlib.closing(client))

    def rotate_key(self) -> None:
        """Put a new key first in the file, and keep only the one before it."""
        previous = self._key.read_bytes().splitlines()[:1] if self._key.exists() else []
        written = self._key.with_name("next-key")
        written.touch(0o600)
        written.write_bytes(b"\n".join([base64.b64encode(os.urandom(32)), *previous]))
        written.replace(self._key)

    def metrics(self) -> list[str]:
        """Return a line for each series of all processes."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self._metrics_port}/metrics") as page:
            return [line for line in page.read().decode().splitlines() if line[:1] not in "#"]

    def cpu_seconds(self) -> float:
        return sum(map(given_to, self.process_ids)) / 1e9

    def wait_until_idle(self, *, with_nodes: bool = True) -> None:
        """Wait until no event loop has work, twice in a row."""
        deadline, idle_checks = time.monotonic() + IDLE_SECONDS_MAX, 0
        process_ids = self.process_ids if with_nodes else self.process_ids[:1]
        while idle_checks < 2 and time.monotonic() < deadline:
            time.sleep(IDLE_CHECK_SECONDS)
            is_idle = all(_state_of(each, each) == b"S" for each in process_ids)
            idle_checks = idle_checks + 1 if is_idle else 0

    def copy_to(self, copy: Path) -> None:
        """Copy the data and its key, as `kill -9` would leave them now."""
        try:
            for each in self.process_ids:
                os.kill(each, signal.SIGSTOP)
            while not all(map(_is_stopped, self.process_ids)):
                time.sleep(IDLE_CHECK_SECONDS)
            with contextlib.suppress(shutil.Error):  # A worker process removes its scratch files.
                shutil.copytree(self.data, copy / "data", copy_function=_link_or_copy)
        finally:
            for each in self.process_ids:
                os.kill(each, signal.SIGCONT)
        shutil.copy(self._key, copy)

    def stop(self) -> None:
        """End both Regions, and keep the log."""
        self._server.end()
        self.log = self.log.rename(self._folder / "server.log")
        self._server.stop()
        self._far.stop()

    def restart_cpu_seconds(self, copy: Path, ahead_seconds: float, tables: list[str]) -> float:
        """Start a copy after `stop`, and return its CPU time until all tables have answered."""
        shutil.copy(copy / self._key.name, self._key)
        self._server.start(self._folder, copy / "data")
        with contextlib.closing(Client(self._server.port, self._user)) as call:
            if ahead_seconds:
                call.advance_clock(ahead_seconds)
            for table in tables:
                call("Scan", TableName=table, Limit=1, ConsistentRead=True)
        self.process_ids = self._process_ids()
        seconds = self.cpu_seconds()
        for each in self.process_ids:  # A clean stop would only take time.
            os.kill(each, signal.SIGKILL)
        self._server.stop()
        return seconds

    def _process_ids(self) -> list[int]:
        assert self._server.process is not None
        own = self._server.process.pid
        nodes = {int(lock.read_text()) for lock in self.data.glob("node-*/LOCK")}
        return [own, *nodes.intersection(children_of(own))]

    def _client(self, port: int) -> Client:
        return self._stack.enter_context(contextlib.closing(Client(port, self._user)))

    def _new_user(self) -> Signer:
        iam, user = self.service("iam"), {"UserName": "applications"}
        iam.create_user(**user)
        iam.put_user_policy(**user, PolicyName="own", PolicyDocument=json.dumps(POLICY))
        key = iam.create_access_key(**user)["AccessKey"]
        return Signer(key["AccessKeyId"], key["SecretAccessKey"])


def _state_of(process_id: int, thread_id: int) -> bytes:
    descriptor = os.open(f"/proc/{process_id}/task/{thread_id}/stat", os.O_RDONLY)
    try:
        return os.read(descriptor, 64).rpartition(b") ")[2][:1]
    finally:
        os.close(descriptor)


def _is_stopped(process_id: int) -> bool:
    threads = [int(each.name) for each in Path(f"/proc/{process_id}/task").iterdir()]
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # A thread has just ended.
        return all(_state_of(process_id, each) in b"TZ" for each in threads)
    return False


def _link_or_copy(source: str, target: str) -> None:
    """The archive replaces an object whole, so a link to it keeps the old content."""
    (os.link if "/archive/" in source else link_or_copy)(source, target)
