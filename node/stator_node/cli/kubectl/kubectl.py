"""Runs `kubectl` for the plugin: gets objects and logs, and executes commands in pods.

In: arguments. Out: JSON or text. The plugin has no client of its own for the Kubernetes API: it may
do what the person's `kubectl` may, and nothing more. Invariant: no Secret is ever asked for.
"""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed, wait
from subprocess import PIPE
from typing import Any

COMMAND_SECONDS = 60.0
SECOND_ANSWER_SECONDS = 1.0
# What Secrets are called where kinds are named; a report must not hold one by mistake.
_SECRETS = frozenset({"secret", "secrets", "all"})


class KubectlFailed(Exception):
    """kubectl could not be run, or said no; the text is for the person who asked."""


class Kubectl:
    """kubectl with the options that say which cluster and namespace is meant."""

    def __init__(self, options: tuple[str, ...], program: str | None = None) -> None:
        self._program = program or os.environ.get("KUBECTL", "kubectl")
        self._options = options

    def __call__(self, *words: str) -> str:
        """What it prints. Raises KubectlFailed."""
        return _output(self._start(*words), words[0])

    def _start(self, *words: str) -> subprocess.Popen[str]:
        command = [self._program, *self._options, *words]
        try:
            return subprocess.Popen(command, stdout=PIPE, stderr=PIPE, text=True)
        except OSError as error:
            raise KubectlFailed(f"{self._program} cannot be run: {error.strerror}") from None

    def items(self, kinds: str, *words: str) -> list[dict[str, Any]]:
        """The objects of these kinds, `kind,kind`. Raises KubectlFailed."""
        assert not _SECRETS & set(kinds.split(","))
        listed = json.loads(self("get", kinds, *words, "--output=json"))
        items: list[dict[str, Any]] = listed["items"]
        return items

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
            outputs = {threads.submit(_output, each, "exec"): pod for pod, each in running.items()}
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

    def namespace(self) -> str:
        """The namespace that is meant."""
        for option in self._options:
            if option.startswith("--namespace="):
                return option.partition("=")[2]
        shown = self("config", "view", "--minify", "--output=jsonpath={..namespace}")
        return shown.strip() or "default"


def _output(process: subprocess.Popen[str], verb: str) -> str:
    """What it has printed at its end. Raises KubectlFailed."""
    with process:
        try:
            printed, complaint = process.communicate(timeout=COMMAND_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            raise KubectlFailed(f"kubectl {verb} did not end in time") from None
    if process.returncode:
        raise KubectlFailed(complaint.strip() or f"kubectl {verb} failed")
    return printed
