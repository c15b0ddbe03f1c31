"""The `KeySource` of `--kms-socket PATH`: a plugin of Kubernetes' KMS v2, over a Unix socket.

A plugin has one key, so the key NAME is the plugin at `PATH.NAME`.

    a version          "kms:" and the plugin's key_id
    a wrapped secret   the plugin's EncryptResponse, as protobuf

A plugin that restarts must not close its tables, so for a while its last answers stand for it.
Invariant: a key_id that this process has seen succeeded by another never wraps again.
"""

from __future__ import annotations

import os
import threading
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

import grpc
from google.protobuf.message import DecodeError

from stator_node.gateway.generated.stator.kms import plugin_pb2 as contract
from stator_node.sealing.key_source import DEFAULT_KEY, KeyAway, KeyUnknown, Wrapped, path_of

PREFIX: Final = "kms:"
CALL_SECONDS_MAX: Final = 3.0
PATIENCE_SECONDS: Final = 60.0  # with a plugin that does not answer; a refusal counts at once
DECRYPT_SECONDS: Final = 10.0  # between two questions for one secret: a KMS may charge for each
SILENT: Final = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)
KEY_ID_BYTES_MAX: Final = 1_024
ANSWER_BYTES_MAX: Final = 40_000  # the contract allows 32 kB of annotations
SAID_CHARACTERS_MAX: Final = 200
CONTRACTS: Final = ("v2", "v2beta1")
_OPTIONS: Final = (
    ("grpc.max_receive_message_length", ANSWER_BYTES_MAX),
    ("grpc.default_authority", "localhost"),  # Some servers refuse a path in its place.
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),  # No back-off is inherited from an earlier call.
)


class _Silent(KeyAway):
    """The plugin has said neither yes nor no."""


class KmsPlug:
    def __init__(self, socket: Path, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._last: dict[tuple[str, bytes], tuple[float, Any]] = {}  # by name and ciphertext
        self._socket = socket.absolute()
        self.call_seconds = CALL_SECONDS_MAX
        self._seen: dict[str, list[str]] = {}  # by name: key_ids, the newest last
        self._lock = threading.Lock()

    def check(self, name: str) -> None:
        path = path_of(self._socket, name)
        if name != DEFAULT_KEY and name not in self._seen and not os.path.exists(path):
            raise KeyUnknown(f"there is no socket {path}")

    def version(self, name: str) -> str:
        status = self._patiently(name, b"", contract.StatusRequest())
        if status.version not in CONTRACTS:
            raise self._away(name, f"speaks {status.version!r}, not v2")
        if status.healthz != "ok":
            raise self._away(name, f"is not well: {status.healthz!r}")
        if not 0 < len(status.key_id.encode()) <= KEY_ID_BYTES_MAX:
            raise self._away(name, f"names no key_id of 1 to {KEY_ID_BYTES_MAX} bytes")
        with self._lock:
            seen = self._seen.setdefault(name, [])
            if status.key_id not in seen:
                seen.append(status.key_id)
            return PREFIX + seen[-1]

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        version = self.version(name)
        asked = contract.EncryptRequest(plaintext=secret, uid=str(uuid.uuid4()))
        answer = self._call(name, asked)
        if PREFIX + answer.key_id != version:
            newest = version.removeprefix(PREFIX)
            raise self._away(name, f"encrypts with {answer.key_id!r}, not with {newest!r}")
        return Wrapped(version, answer.SerializeToString(deterministic=True))

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        if not wrapped.version.startswith(PREFIX):
            raise KeyAway(f"the key {wrapped.version} is a file's: give --encryption-key too")
        try:
            stored = contract.EncryptResponse.FromString(wrapped.text)
        except DecodeError:
            raise KeyAway(f"what {wrapped.version} has wrapped is damaged") from None
        asked = contract.DecryptRequest(
            ciphertext=stored.ciphertext,
            uid=str(uuid.uuid4()),
            key_id=stored.key_id,
            annotations=stored.annotations,
        )
        return bytes(self._patiently(name, wrapped.text, asked).plaintext)

    def _patiently(self, name: str, text: bytes, asked: Any) -> Any:
        """The answer to Status, or to the Decrypt of `text`; perhaps the one before."""
        now = self._monotonic()
        then, answer = self._last.get((name, text), (float("-inf"), None))
        if text and now - then < DECRYPT_SECONDS:
            return answer
        try:
            self._last[name, text] = now, (answer := self._call(name, asked))
        except KeyAway as error:
            if not isinstance(error, _Silent) or now - then >= PATIENCE_SECONDS:
                self._last.pop((name, text), None)
                raise
        return answer

    def _call(self, name: str, asked: Any) -> Any:
        """Calls are rare, so each has a connection of its own."""
        self.check(name)
        method = type(asked).__name__.removesuffix("Request")
        target = f"unix:{quote(str(path_of(self._socket, name)))}"
        with grpc.insecure_channel(target, _OPTIONS) as channel:
            call = channel.unary_unary(
                f"/v2.KeyManagementService/{method}",
                type(asked).SerializeToString,
                getattr(contract, f"{method}Response").FromString,
            )
            try:
                return call(asked, timeout=self.call_seconds)
            except grpc.RpcError as error:
                # The details of a failed Encrypt might repeat what was to be encrypted.
                said = "" if method == "Encrypt" else f": {error.details()}"
                away = self._away(name, f"fails {method} with {error.code().name}{said}")
                raise (_Silent(*away.args) if error.code() in SILENT else away) from None

    def _away(self, name: str, text: str) -> KeyAway:
        return KeyAway(f"the KMS at {path_of(self._socket, name)} {text[:SAID_CHARACTERS_MAX]}")
