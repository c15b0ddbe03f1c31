"""Runs `kubectl` for the plugin: gets objects and logs, and executes commands in pods.

In: arguments. Out: JSON or text. The plugin has no client of its own for the Kubernetes API: it may
do what the person's `kubectl` may, and nothing more. Invariant: no Secret is ever asked for.
"""

from __future__ import annotations

import json
import os
import re
import select
import subprocess
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed, wait
from contextlib import contextmanager, suppress
from subprocess import PIPE
from typing import Any, NamedTuple

COMMAND_SECONDS = 60.0
SECOND_ANSWER_SECONDS = 1.0
# What Secrets are called where kinds are named; a report must not hold one by mistake.
_SECRETS = frozenset({"secret", "secrets", "all"})


class KubectlFailed(Exception):
    """kubectl could not be run, or said no; the text is for the person who asked."""

    def __init__(self, text: str, printed: str = "") -> None:
        super().__init__(text)
        self.printed = printed  # its standard output


class KubectlLate(KubectlFailed):
    """kubectl was given up, because it did not end in time."""


class Forward(NamedTuple):
    port: int  # on 127.0.0.1
    output: int  # a descriptor that must be read, and that ends with the forwarding


class Kubectl:
    """kubectl with the options that say which cluster and namespace is meant."""

    def __init__(
        self, options: tuple[str, ...], program: str | None = None, seconds: float = COMMAND_SECONDS
    ) -> None:
        """`seconds` is how long each call may take."""
        self._seconds = seconds
        self._program = program or os.environ.get("KUBECTL", "kubectl")
        self._options = options

    def within(self, seconds: float) -> Kubectl:
        """Return the same kubectl, but give up each of its calls after this time."""
        return Kubectl(self._options, self._program, seconds)

    def __call__(self, *words: str) -> str:
        """What it prints. Raises KubectlFailed."""
        return _output(self._start(*words), words[0], self._seconds)

    def _start(self, *words: str, stderr: int | None = PIPE) -> subprocess.Popen[str]:
        command = [self._program, *self._options, *words]
        try:
            return subprocess.Popen(
                command, stdout=PIPE, stderr=stderr, text=True, errors="replace"
            )
        except OSError as error:
            raise KubectlFailed(f"{self._program} cannot be run: {error.strerror}") from None

    def items(self, kinds: str, *words: str) -> list[dict[str, Any]]:
        """The objects of these kinds, `kind,kind`. Raises KubectlFailed."""
        assert not _SECRETS & set(kinds.split(","))
        listed = json.loads(self("get", kinds, *words, "--output=json"))
        items: list[dict[str, Any]] = listed["items"]
        return items

    def user(self) -> str:
        """Return the person's name in Kubernetes, or `kubectl` if the server does not tell it."""
        with suppress(KubectlFailed):
            return self("auth", "whoami", "--output=jsonpath={.status.userInfo.username}").strip()
        return "kubectl"

    def execute(self, pod: str, container: str, *command: str) -> str:
        """What a command in a container prints. Raises KubectlFailed."""
        return self("exec", pod, f"--container={container}", "--", *command)

    def execute_in_each(self, pods: Sequence[str], container: str, *command: str) -> dict[str, str]:
        """What it prints, by pod. Once it has succeeded in one, the others are hardly waited for:
        their machine may be lost. Raises KubectlFailed where it succeeds in none.
        """
        running = {
            pod: self._start("exec", pod, f"--container={container}", "--", *command)
            for pod in pods
        }
        with ThreadPoolExecutor(len(pods)) as threads:
            outputs = {
                threads.submit(_output, each, "exec", self._seconds): pod
                for pod, each in running.items()
            }
            try:
                if any(each.exception() is None for each in as_completed(outputs)):
                    wait(outputs, SECOND_ANSWER_SECONDS)
            finally:
                for each in running.values():
                    each.kill()
        printed = {pod: each.result() for each, pod in outputs.items() if not each.exception()}
        if not printed:
            raise KubectlFailed(
                "; ".join(f"{pod}: {it.exception()}" for it, pod in outputs.items())
            )
        return printed

    @contextmanager
    def forwarding(self, pod: str, port: int) -> Iterator[Forward]:
        """kubectl complains on standard error. Raises KubectlFailed, also if it has broken off."""
        words = "port-forward", f"pod/{pod}", f":{port}", "--address=127.0.0.1"
        with self._start(*words, stderr=None) as process:
            assert process.stdout is not None
            try:
                has_spoken = select.select([process.stdout], [], [], COMMAND_SECONDS)[0]
                line = process.stdout.readline() if has_spoken else ""
                if (found := re.search(r"127\.0\.0\.1:(\d+)", line)) is None:
                    raise KubectlFailed(f"no port is forwarded to pod {pod}")
                yield Forward(int(found[1]), process.stdout.fileno())
            finally:
                process.terminate()
        if process.returncode > 0:
            raise KubectlFailed(f"the connection to pod {pod} is lost: run this again")

    def namespace(self) -> str:
        """The namespace that is meant."""
        for option in self._options:
            if option.startswith("--namespace="):
                return option.partition("=")[2]
        shown = self("config", "view", "--minify", "--output=jsonpath={..namespace}")
        return shown.strip() or "default"


def _output(process: subprocess.Popen[str], verb: str, seconds: float) -> str:
    """What it has printed at its end. Raises KubectlFailed."""
    with process:
        try:
            printed, complaint = process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            raise KubectlLate(f"kubectl {verb} did not end in time") from None
    if process.returncode:
        raise KubectlFailed(complaint.strip() or f"kubectl {verb} failed", printed)
    return printed
