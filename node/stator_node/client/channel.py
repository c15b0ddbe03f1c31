"""Opens the client's gRPC channel, and turns its failures into exceptions that name the cause."""

from __future__ import annotations

import json
import re

import grpc
import grpc.aio

from stator_core import errors
from stator_core.limits import BATCH_GET_ANSWER_BYTES_MAX, REQUEST_BYTES_MAX
from stator_core.model.sizes import JSON_BYTES_PER_BYTE_MAX
from stator_node.api.grpc import errors as grpc_errors

# BatchGetItem answers with up to 16 MB of items, whose protobuf is no longer than their JSON.
ANSWER_BYTES_MAX = JSON_BYTES_PER_BYTE_MAX * BATCH_GET_ANSWER_BYTES_MAX

RECONNECT_MILLISECONDS_MAX = 1_000

# gRPC has only a text to tell why it could not connect. The first pattern that matches counts.
NOT_CONNECTED = "failed to connect to all addresses"
ADVICE_WITH_TLS = {
    "WRONG_VERSION_NUMBER": (
        "{target} does not speak TLS. Pass tls=False to Client, or give the server a certificate."
    ),
    "certificate has expired|certificate is not yet valid": (
        "The certificate of {target} is not valid at this time, so the setting tls refuses it. "
        "Renew the certificate, or correct this machine's clock."
    ),
    "CERTIFICATE_VERIFY_FAILED": (
        "The certificate of {target} is signed by an authority that the setting tls does not "
        "trust. Pass tls=grpc.ssl_channel_credentials(pem) to Client, where pem holds the bytes "
        "of that authority's certificate."
    ),
    "Hostname Verification|is not in peer certificate": (
        "The certificate of {target} is for another host name. Pass a name that the certificate "
        "has as Client's target, or add this name to the certificate."
    ),
}
# A TLS port hangs up on plain text without a word, and so does a server that is just ending.
ADVICE_WITHOUT_TLS = {
    "Socket closed|reset by peer|Broken pipe|End of TCP stream": (
        "{target} closed the connection before it spoke gRPC. If it expects TLS, remove tls=False "
        "from Client."
    ),
}

CHANNEL_OPTIONS = (
    ("grpc.max_receive_message_length", -1),  # The gateway bounds its answers.
    # Each client has a connection of its own, to the first of the shuffled addresses that answers.
    ("grpc.use_local_subchannel_pool", 1),
    (
        "grpc.service_config",
        json.dumps({"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": True}}]}),
    ),
    ("grpc.enable_retries", 0),
)


class Target:
    """Where the gateways are, and whether they speak TLS."""

    def __init__(self, address: str, tls: bool | grpc.ChannelCredentials) -> None:
        if not isinstance(tls, bool | grpc.ChannelCredentials):
            raise TypeError(
                "tls must be True, False or the result of grpc.ssl_channel_credentials(), "
                f"not {type(tls).__name__}"
            )
        self.address = address
        self._tls = tls

    def open_channel(self) -> grpc.Channel:
        """Return a channel, which connects for its first stream."""
        if self._tls is False:
            return grpc.insecure_channel(self.address, CHANNEL_OPTIONS)
        credentials = grpc.ssl_channel_credentials() if self._tls is True else self._tls
        return grpc.secure_channel(self.address, credentials, CHANNEL_OPTIONS)

    def explain(self, text: str) -> str:
        """Return gRPC's text of a failure, after the advice for a wrong setting of TLS."""
        if text.startswith(NOT_CONNECTED):
            advices = ADVICE_WITHOUT_TLS if self._tls is False else ADVICE_WITH_TLS
            for pattern, advice in advices.items():
                if re.search(pattern, text):
                    return f"{advice.format(target=self.address)} gRPC: {text}"
        return text


def open_channel(target: str, tls: bool | grpc.ChannelCredentials) -> grpc.aio.Channel:
    """Return a channel, which connects at its first call."""
    if not isinstance(tls, bool | grpc.ChannelCredentials):
        raise TypeError(
            "tls must be True, False or the result of grpc.ssl_channel_credentials(), "
            f"not {type(tls).__name__}"
        )
    # Error details travel as headers and may hold an item; see grpc_errors.pack.
    header_bytes = 2 * grpc_errors.DETAIL_BYTES_CEILING
    options = (
        ("grpc.max_send_message_length", REQUEST_BYTES_MAX),
        ("grpc.max_receive_message_length", ANSWER_BYTES_MAX),
        ("grpc.max_metadata_size", header_bytes),
        ("grpc.absolute_max_metadata_size", header_bytes),
        # A peer that vanished without a word is noticed while a call waits for it.
        ("grpc.keepalive_time_ms", 30_000),
        ("grpc.keepalive_timeout_ms", 10_000),
        # gRPC's own pauses between two tries to connect grow to two minutes: a server that was down
        # for one would stay unavailable for its clients long after it has come back.
        ("grpc.max_reconnect_backoff_ms", RECONNECT_MILLISECONDS_MAX),
    )
    if tls is False:
        return grpc.aio.insecure_channel(target, options=options)
    credentials = grpc.ssl_channel_credentials() if tls is True else tls
    return grpc.aio.secure_channel(target, credentials, options=options)


def exception_of(error: grpc.aio.AioRpcError, target: str, *, has_tls: bool) -> Exception:
    """Return what the client raises for a call that failed."""
    text = error.details() or ""
    if error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
        return TimeoutError(text or "no answer in time; a write may have happened")
    if error.code() is grpc.StatusCode.UNAVAILABLE and text.startswith(NOT_CONNECTED):
        for pattern, advice in (ADVICE_WITH_TLS if has_tls else ADVICE_WITHOUT_TLS).items():
            if re.search(pattern, text):
                return errors.ServiceUnavailable(f"{advice.format(target=target)} gRPC: {text}")
    trailing = error.trailing_metadata() or ()
    details = next((value for key, value in trailing if key == grpc_errors.STATUS_DETAILS), None)
    return grpc_errors.unpack(error.code(), text, details)
