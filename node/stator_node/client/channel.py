"""Opens the client's gRPC channel, and names the cause if it cannot connect."""

from __future__ import annotations

import functools
import json
import re

import grpc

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
    "http1.x server": (
        "{target} speaks HTTP/1, as for AWS's SDKs. Pass the gRPC port, which is 8001 by default."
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


@functools.cache
def _keep_grpc_running() -> grpc.Channel:
    """Hold a channel that never connects, for the life of the process.

    When its last channel is closed, gRPC shuts down in a thread of its own. A child that is forked
    meanwhile inherits that thread's locks, and hangs at its first call.
    """
    return grpc.insecure_channel("localhost:0")


class Target:
    """Where the gateways are, and whether they speak TLS."""

    def __init__(self, address: str, tls: bool | grpc.ChannelCredentials) -> None:
        if not isinstance(tls, bool | grpc.ChannelCredentials):
            raise TypeError(
                "tls must be True, False or the result of grpc.ssl_channel_credentials(), "
                f"not {type(tls).__name__}"
            )
        if address.startswith(("http://", "https://")):
            raise ValueError("The target is no URL. Pass the gRPC port's address, as host:port.")
        self.address = address
        self._tls = tls

    def open_channel(self) -> grpc.Channel:
        """Return a channel, which connects for its first stream."""
        _keep_grpc_running()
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
