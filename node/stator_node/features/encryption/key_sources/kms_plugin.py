"""A client of Kubernetes' KMS v2 API at one Unix socket. A failed call raises KeyUnavailable.

a version          "kms:" and the key_id of Encrypt's answer
a wrapped secret   that answer, as protobuf
"""

from __future__ import annotations

import uuid
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

import grpc
from google.protobuf.message import DecodeError

from stator_node.api.generated.stator.kms import plugin_pb2 as contract
from stator_node.features.encryption.key_sources.key_source import KeyUnavailable, Wrapped

PREFIX: Final = "kms:"
KEY_ID_BYTES_MAX: Final = 1_024
ANSWER_BYTES_MAX: Final = 40_000  # the contract allows 32 kB of annotations
SAID_CHARACTERS_MAX: Final = 300
CONTRACTS: Final = ("v2", "v2beta1")
_OPTIONS: Final = (
    ("grpc.max_receive_message_length", ANSWER_BYTES_MAX),
    ("grpc.default_authority", "localhost"),  # Some servers refuse a path in its place.
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),  # No back-off is inherited from an earlier call.
)


class KmsPlugin:
    def __init__(self, socket: Path, call_seconds: float) -> None:
        self._socket = socket
        self._call_seconds = call_seconds

    def status(self) -> str:
        """Return the version that Status names.

        Encrypt may name another, as Google's does at first.
        """
        status = self._call(contract.StatusRequest())
        if status.version not in CONTRACTS:
            raise self.failure(f"speaks {status.version!r}, not v2")
        if status.healthz != "ok":
            raise self.failure(f"is not well: {status.healthz!r}")
        return self._version(status.key_id)

    def encrypt(self, secret: bytes) -> Wrapped:
        answer = self._call(contract.EncryptRequest(plaintext=secret, uid=str(uuid.uuid4())))
        return Wrapped(self._version(answer.key_id), answer.SerializeToString(deterministic=True))

    def decrypt(self, wrapped: Wrapped) -> bytes:
        try:
            stored = contract.EncryptResponse.FromString(wrapped.text)
        except DecodeError:
            raise KeyUnavailable(f"what {wrapped.version} has wrapped is damaged") from None
        asked = contract.DecryptRequest(
            ciphertext=stored.ciphertext,
            uid=str(uuid.uuid4()),
            key_id=stored.key_id,
            annotations=stored.annotations,
        )
        return bytes(self._call(asked).plaintext)

    def failure(self, text: str) -> KeyUnavailable:
        return KeyUnavailable(f"the KMS at {self._socket} {text[:SAID_CHARACTERS_MAX]}")

    def _version(self, key_id: str) -> str:
        if not 0 < len(key_id.encode()) <= KEY_ID_BYTES_MAX:
            raise self.failure(f"names no key_id of 1 to {KEY_ID_BYTES_MAX} bytes")
        return PREFIX + key_id

    def _call(self, asked: Any) -> Any:
        """Call the plugin. Calls are rare, so each has a connection of its own."""
        method = type(asked).__name__.removesuffix("Request")
        with grpc.insecure_channel(f"unix:{quote(str(self._socket))}", _OPTIONS) as channel:
            call = channel.unary_unary(
                f"/v2.KeyManagementService/{method}",
                type(asked).SerializeToString,
                getattr(contract, f"{method}Response").FromString,
            )
            try:
                return call(asked, timeout=self._call_seconds)
            except grpc.RpcError as error:
                # The details of a failed Encrypt might repeat what was to be encrypted.
                said = "" if method == "Encrypt" else f": {error.details()}"
                raise self.failure(f"fails {method} with {error.code().name}{said}") from None
