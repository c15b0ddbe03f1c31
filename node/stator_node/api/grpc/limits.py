"""The limits of a gRPC server. Everything that a client can make it hold has one."""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.limits import REQUEST_BYTES_MAX
from stator_node import open_files


@dataclass(frozen=True, slots=True)
class GrpcLimits:
    """What one server takes. The defaults are the product's; tests make them small."""

    request_bytes_max: int = REQUEST_BYTES_MAX
    # As `json_body.BODY_TOKENS_MAX`: a legal item of the smallest values has half of that.
    # Actions and names count too, and have the last thousands.
    values_max: int = 430_000
    values_without_items_max: int = 50_000  # likewise, for the operations that carry no items
    metadata_bytes_max: int = 16_384  # as the HTTP server's header block
    # Calls that gRPC has not handed over yet. It cancels further ones, so this is far more than
    # admission lets wait.
    backlog_max: int = 65_536
    watchers_max: int = 10_000  # open calls of health and reflection
    streams_per_connection_max: int = 1_024
    wait_seconds_max: float = 60.0  # for requests that come without a deadline
    ping_seconds_min: float = 10.0  # a client that pings more often is told to calm down and leave
    keepalive_seconds: float = 60.0  # how often we ask a silent connection whether it lives
    keepalive_timeout_seconds: float = 20.0
    idle_seconds_max: float = 900.0  # a connection without requests
    # Then a client is asked to connect again, so that gateways that came later get their share.
    age_seconds_max: float = 240.0  # gRPC adds a jitter of a tenth
    # For what is under way at that moment: a stream that is new then, and its last call.
    age_grace_seconds: float = 120.0

    # Streams of calls.
    streams_max: int = 10_000
    heartbeat_seconds: float = 1.0
    stream_ending_seconds: float = 40.0  # At this age its client is asked to open another.
    stream_seconds_max: float = 60.0  # From this age on, none of its calls begins.
    stream_stop_seconds: float = 1.0  # the same, from the server's stop
    paused_seconds_max: float = 1.5  # that a heartbeat may be late; then no call begins either
    stream_request_bytes_max: int = 8 * 1_048_576  # With more unanswered, a stream is not read.
    lane_bytes_max: int = 100 * 1_048_576  # for the answers of a lane
    held_bytes_max: int = 256 * 1_048_576  # by all streams together, and by all unary calls
    unread_seconds_max: float = 30.0  # that one message may wait for its client
    stalled_seconds_max: float = 3.0  # the same, while the streams have used up their memory

    def options(self) -> list[tuple[str, int]]:
        """Return the limits as gRPC's channel arguments."""
        return [
            # A longer message breaks its stream. A call that is merely too large fails alone.
            ("grpc.max_receive_message_length", 2 * self.request_bytes_max),
            # An answer of 16 MB of items is larger as a message; only the core bounds it.
            ("grpc.max_send_message_length", -1),
            ("grpc.max_metadata_size", self.metadata_bytes_max),
            ("grpc.absolute_max_metadata_size", self.metadata_bytes_max),
            ("grpc.max_concurrent_streams", self.streams_per_connection_max),
            ("grpc.http2.min_recv_ping_interval_without_data_ms", _ms(self.ping_seconds_min)),
            ("grpc.http2.max_ping_strikes", 2),
            ("grpc.keepalive_permit_without_calls", 1),
            ("grpc.keepalive_time_ms", _ms(self.keepalive_seconds)),
            ("grpc.keepalive_timeout_ms", _ms(self.keepalive_timeout_seconds)),
            ("grpc.max_connection_idle_ms", _ms(self.idle_seconds_max)),
            ("grpc.max_connection_age_ms", _ms(self.age_seconds_max)),
            ("grpc.max_connection_age_grace_ms", _ms(self.age_grace_seconds)),
            ("grpc.max_allowed_incoming_connections", open_files.grpc_connections_max()),
            ("grpc.server.max_pending_requests", self.backlog_max),
            ("grpc.server.max_pending_requests_hard_limit", self.backlog_max),
            ("grpc.server_max_unrequested_time_in_server", int(self.age_seconds_max) + 1),
            # Otherwise gRPC takes 4 MB of each call before anybody has asked for its request.
            ("grpc.http2.bdp_probe", 0),
            ("grpc.enable_channelz", 0),  # Nothing serves its counts.
            # Two servers that share a port by accident would each get half of the requests.
            ("grpc.so_reuseport", 0),
        ]


def _ms(seconds: float) -> int:
    return int(seconds * 1_000)
