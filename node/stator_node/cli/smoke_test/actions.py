"""Runs the steps of `stator smoke-test`, says what to change if one fails, and cleans up."""

from __future__ import annotations

import math
import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from stator_node.api.access_keys import AccessKeysRefused, read_keys
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused
from stator_node.cli.smoke_test import scratch
from stator_node.cli.smoke_test.arguments import SmokeTestSettings
from stator_node.cli.smoke_test.deadline import Deadline, Interrupted, NotYet
from stator_node.cli.smoke_test.steps import Steps
from stator_node.features.console.client.trust import Trust, TrustRefused

ANSWER_SECONDS_MAX = 15.0  # A gateway gives up sooner, and says why.
CLEANUP_SECONDS_MAX = 60.0
ADVICE = {
    "connect": "Check that the pool is Ready (`kubectl describe storagepool`), that its Secret"
    " POOL-access-keys has a valid key, and that NetworkPolicies let this pod reach DNS and the"
    " gateways' port 8000.",
    "find three healthy zones": "`kubectl stator status` shows the pods that do not serve. Each"
    " zone needs a node with room, a volume, and port 8002 open to the other zones.",
    "create a table": "The operator must run, and must be allowed to create a Table in the pool's"
    " namespace. See its log, and the namespace's ResourceQuota.",
    "write and read": "`kubectl stator status` shows the problems of disks, clocks and links.",
    "back up and restore": "Check the pool's spec.archive, its Secrets, and that storage pods and"
    " supervisors may reach the bucket. The pool's condition Archiving says more.",
    "clean up": "Run the test again once the pool is healthy. It removes what earlier runs left.",
}


class Failed(Exception):
    """The text says what has failed, and what to change."""


def run(settings: SmokeTestSettings) -> int:
    """Returns the exit code."""
    deadline = Deadline(settings.timeout_seconds)
    for each in (signal.SIGTERM, signal.SIGINT):
        signal.signal(each, lambda *_: deadline.interrupt())
    try:
        with _trying_to("connect"):
            call = deadline.retry(partial(_connect, settings))
    except Failed as failure:
        print(failure)
        return 1
    return 0 if passes(call, deadline) else 1


def passes(call: Call, deadline: Deadline) -> bool:
    """Run all steps and the cleanup, and print their reports."""
    steps, failures = Steps(call, deadline), []
    try:
        for goal, step in (
            ("find three healthy zones", steps.check_zones),
            ("create a table", steps.create_table),
            ("write and read", steps.write_and_read),
            ("back up and restore", steps.restore),
        ):
            with _trying_to(goal):
                print(step(), flush=True)
    except Failed as failure:
        failures.append(str(failure))
    try:
        with _trying_to("clean up"):
            Deadline(CLEANUP_SECONDS_MAX).retry(partial(scratch.remove_all, call))
        print("No scratch table or backup is left.")
    except Failed as failure:
        failures.append(str(failure))
    print("\n".join(failures) or "PASSED")
    return not failures


@contextmanager
def _trying_to(goal: str) -> Iterator[None]:
    try:
        yield
    except Refused as error:
        raise Failed(f"FAILED to {goal}: {error}\n{ADVICE[goal]}") from None
    except Interrupted:
        raise Failed(f"FAILED to {goal}: the test was interrupted.") from None


def _connect(settings: SmokeTestSettings) -> Call:
    """A new pool's Secrets may reach this pod only after its start, so files are waited for."""
    certificate = settings.endpoint_certificate
    try:
        key = _key_variables(settings.access_keys) if settings.access_keys else {}
        tls = Trust(certificate).context if certificate else None
    except (OSError, AccessKeysRefused, TrustRefused) as error:
        raise NotYet(str(error)) from None
    variables = {**OWN_REGION, **os.environ, **key}
    endpoint = Endpoint(settings.endpoint_url, variables, tls, ANSWER_SECONDS_MAX)
    endpoint.call("ListTables", {"Limit": 1})
    return endpoint.call


def _key_variables(file: Path) -> dict[str, str]:
    keys = read_keys(file)
    if not keys:
        raise AccessKeysRefused(f"{file} has no key")
    key = max(keys.values(), key=lambda each: each.expiration or math.inf)
    return {
        "AWS_ACCESS_KEY_ID": key.access_key_id,
        "AWS_SECRET_ACCESS_KEY": key.secret_access_key,
        "AWS_SESSION_TOKEN": key.session_token or "",
    }
