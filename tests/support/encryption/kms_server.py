"""KMS plugins of the tests' own: real gRPC servers on Unix sockets, with keys in memory.

`Google`, `Aws` and `Azure` differ as the clouds' plugins do by their source. All three hand on
whatever their vault says as UNKNOWN, be it a throttled call or a disabled key.
"""

from __future__ import annotations

import os
import tempfile
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import grpc
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from stator_node.api.generated.stator.kms import plugin_pb2 as contract

NONCE = "nonce.kms.example"


class KmsServer:
    """`key_id` is what Status says; Encrypt uses `encrypts_with` where that is set."""

    def __init__(self, socket: Path) -> None:
        self.socket = socket
        self.keys: dict[str, bytes] = {}
        self.version, self.healthz = "v2", "ok"
        self.key_id, self.encrypts_with = "", ""
        self.answers = threading.Event()  # cleared, every call hangs
        self.hangs = threading.Event()  # one has
        self.fault = ""  # what the vault answers to every call
        self.calls: Counter[str] = Counter()
        self._server: grpc.Server | None = None
        self.answers.set()
        self.rotate("one")

    def rotate(self, key_id: str) -> None:
        self.keys[key_id] = os.urandom(32)
        self.key_id = key_id

    def start(self) -> KmsServer:
        methods = {"Status": self._status, "Encrypt": self._encrypt, "Decrypt": self._decrypt}
        handlers = {name: self._handler(name, method) for name, method in methods.items()}
        service = grpc.method_handlers_generic_handler("v2.KeyManagementService", handlers)
        self._server = grpc.server(ThreadPoolExecutor(8), [service])
        self._server.add_insecure_port(f"unix:{self.socket}")
        self._server.start()
        return self

    def stop(self) -> None:
        self.answers.set()
        if self._server is not None:
            self._server.stop(0).wait()
            self._server = None

    def _handler(self, name, method):
        def answer(request, context):
            if not self.answers.is_set():
                self.hangs.set()
                self.answers.wait()
            self.calls[name] += 1
            if self.fault and name != "Status":
                context.abort(grpc.StatusCode.UNKNOWN, self.fault)
            return method(request, context)

        asked = getattr(contract, f"{name}Request")
        return grpc.unary_unary_rpc_method_handler(
            answer, asked.FromString, lambda message: message.SerializeToString()
        )

    def _status(self, request, context):
        return contract.StatusResponse(
            version=self.version, healthz=self.healthz, key_id=self.key_id
        )

    def _encrypt(self, request, context):
        key_id, nonce = self.encrypts_with or self.key_id, os.urandom(12)
        if key_id not in self.keys:
            context.abort(grpc.StatusCode.NOT_FOUND, f"no key for {request.plaintext!r}")
        text = AESGCM(self.keys[key_id]).encrypt(nonce, request.plaintext, None)
        return contract.EncryptResponse(ciphertext=text, key_id=key_id, annotations={NONCE: nonce})

    def _decrypt(self, request, context):
        if request.key_id not in self.keys:
            context.abort(grpc.StatusCode.NOT_FOUND, f"no key {request.key_id}")
        cipher, nonce = AESGCM(self.keys[request.key_id]), request.annotations[NONCE]
        return contract.DecryptResponse(plaintext=cipher.decrypt(nonce, request.ciphertext, None))


class Google(KmsServer):
    """Status names the id of its last Encrypt, and before any the key without a version."""

    def start(self) -> KmsServer:
        self._last = "projects/p/locations/l/keyRings/r/cryptoKeys/k"
        return super().start()

    def _status(self, request, context):
        healthz = "Cloud KMS key is not reachable" if self.fault else self.healthz
        answer = contract.StatusResponse(version="v2beta1", healthz=healthz, key_id=self._last)
        self._last = self._last if self.fault else self.key_id
        return answer

    def _encrypt(self, request, context):
        self._last = self.key_id
        return super()._encrypt(request, context)


class Aws(KmsServer):
    """Status says "err" for half a minute after a failed call: set `healthz` for that."""

    def _status(self, request, context):
        healthz = "err" if self.fault else self.healthz
        return contract.StatusResponse(version="v2beta1", healthz=healthz, key_id=self.key_id)


class Azure(KmsServer):
    """It has one version of its key, and Status itself fails when the vault does."""

    def _status(self, request, context):
        if self.fault:
            context.abort(grpc.StatusCode.UNKNOWN, self.fault)
        return super()._status(request, context)

    def _decrypt(self, request, context):
        if request.key_id != self.key_id:
            context.abort(grpc.StatusCode.UNKNOWN, f"key id {request.key_id} does not match")
        return super()._decrypt(request, context)


@contextmanager
def running_kms(kind: type[KmsServer] = KmsServer) -> Iterator[KmsServer]:
    """In a folder of its own: the path of a socket has about a hundred characters at most."""
    with tempfile.TemporaryDirectory() as folder:
        server = kind(Path(folder, "kms.sock")).start()
        try:
            yield server
        finally:
            server.stop()
