"""The `KeySource` of `--kms-socket PATH`: caches and retries calls to KMS plugins.

A plugin has one key, so the key NAME is the plugin at `PATH.NAME`. What it cannot unwrap is given
to the plugin of `--old-kms-socket`. Plugins report a throttled call and a disabled key alike, so
only time tells them apart: a failure is `KeyFailing` until it has lasted, and then
`KeyUnavailable`. Invariant: a key_id that this process has seen Encrypt replace by another never
wraps again.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from stator_node import machine
from stator_node.features.encryption.key_sources.key_source import (
    DEFAULT_KEY,
    KeyFailing,
    KeyUnavailable,
    KeyUnknown,
    Wrapped,
    path_of,
)
from stator_node.features.encryption.key_sources.kms_plugin import PREFIX, KmsPlugin

CALL_SECONDS_MAX: Final = 3.0
# An answer is cached this long, because a KMS charges for calls and throttles them.
ANSWER_SECONDS: Final = 60.0
RETRY_SECONDS_MIN: Final = 1.0
RETRY_SECONDS_MAX: Final = 10.0
PATIENCE_SECONDS: Final = 120.0  # of failures without one success
FORGET_SECONDS: Final = 300.0  # A question that nobody has asked for this long is forgotten.

_Question = tuple[str, str | bytes]  # a key's name, and "version", "wrap" or a text to unwrap


@dataclass(frozen=True, slots=True)
class _Outcome:
    until: float  # The plugin is not asked again before.
    answer: Any = None
    failure: str | None = None
    failed_since: float = 0.0


class KmsKeySource:
    """Keys in a KMS. Only one thread may use it at a time, but another may call `check`."""

    def __init__(
        self,
        socket: Path,
        old_socket: Path | None = None,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._socket = socket.absolute()
        self._old_socket = old_socket and old_socket.absolute()
        self._monotonic = monotonic
        self.call_seconds = CALL_SECONDS_MAX
        self._outcomes: dict[_Question, _Outcome] = {}
        self._versions: dict[str, list[str]] = {}  # by name: those of Encrypt, the newest last
        self._known = {DEFAULT_KEY}  # A plugin that restarts has no socket for a moment.

    def check(self, name: str) -> None:
        if name not in self._known:
            path = path_of(self._socket, name)
            if not os.path.exists(path):
                raise KeyUnknown(f"there is no socket {path}")
            self._known.add(name)

    def version(self, name: str) -> str:
        self._patiently((name, "version"), lambda: self._look_for_rotation(name), ANSWER_SECONDS)
        return self._versions[name][-1]

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        wrapped = self._patiently((name, "wrap"), lambda: self._wrap(name, secret), 0.0)
        self._outcomes[name, wrapped.text] = _Outcome(self._monotonic() + ANSWER_SECONDS, secret)
        return wrapped

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        if not wrapped.version.startswith(PREFIX):
            raise KeyUnavailable(
                f"the key {wrapped.version} is a file's: give --encryption-key too"
            )
        question = name, wrapped.text
        return self._patiently(question, lambda: self._unwrap(name, wrapped), ANSWER_SECONDS)

    def _look_for_rotation(self, name: str) -> None:
        """Learn a key's new version by an Encrypt, if Status hints at one.

        The key_id that counts is that of Encrypt.
        """
        if [self._plugin(self._socket, name).status()] != self._versions.get(name, [])[-1:]:
            self._encrypt(name, b"stator")

    def _encrypt(self, name: str, secret: bytes) -> Wrapped:
        plugin = self._plugin(self._socket, name)
        wrapped = plugin.encrypt(secret)
        versions = self._versions.setdefault(name, [])
        if wrapped.version not in versions:
            versions.append(wrapped.version)
            self._forget_secrets(name)
        if wrapped.version != versions[-1]:
            raise plugin.failure(f"went back from {versions[-1]} to {wrapped.version}")
        return wrapped

    def _forget_secrets(self, name: str) -> None:
        """Forget the cached secrets of a key that has a new version.

        That version may be another plugin's, which cannot unwrap what the last one could.
        """
        for question, outcome in list(self._outcomes.items()):
            if question[0] == name and isinstance(outcome.answer, bytes):
                del self._outcomes[question]

    def _wrap(self, name: str, secret: bytes) -> Wrapped:
        plugin, wrapped = self._plugin(self._socket, name), self._encrypt(name, secret)
        if plugin.decrypt(wrapped) != secret:
            raise plugin.failure("does not give back what it has wrapped")
        return wrapped

    def _unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        try:
            return self._plugin(self._socket, name).decrypt(wrapped)
        except KeyUnavailable as error:
            if self._old_socket is None:
                raise
            try:
                return self._plugin(self._old_socket, name).decrypt(wrapped)
            except KeyUnavailable as old_error:
                raise KeyUnavailable(f"{error}; {old_error}") from None

    def _plugin(self, socket: Path, name: str) -> KmsPlugin:
        return machine.part(KmsPlugin)(path_of(socket, name), self.call_seconds)

    def _patiently[Answer](
        self, question: _Question, ask: Callable[[], Answer], keep: float
    ) -> Answer:
        """Ask, or return an answer of the last `keep` seconds.

        Raises KeyFailing, and KeyUnavailable once the failure has lasted.
        """
        now, outcome = self._monotonic(), self._outcomes.get(question)
        if outcome is None or now >= outcome.until:
            self._outcomes = {
                key: each
                for key, each in self._outcomes.items()
                if now < each.until + FORGET_SECONDS
            }
            try:
                outcome = _Outcome(now + keep, ask())
                self._known.add(question[0])
            except KeyUnavailable as error:
                last = self._outcomes.get(question)
                since = last.failed_since if last and last.failure else now
                pause = min(max(now - since, RETRY_SECONDS_MIN), RETRY_SECONDS_MAX)
                outcome = _Outcome(self._monotonic() + pause, None, str(error), since)
            self._outcomes[question] = outcome
        if outcome.failure is not None:
            has_lasted = now - outcome.failed_since >= PATIENCE_SECONDS
            raise (KeyUnavailable if has_lasted else KeyFailing)(outcome.failure)
        answer: Answer = outcome.answer
        return answer
