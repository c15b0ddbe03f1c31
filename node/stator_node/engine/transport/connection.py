"""One TCP connection between two pods, cut into frames.

`server.py` (inbound) and `link.py` (outbound) make connections and are their `Owner`. All that is
sent in one iteration of the event loop leaves in one write, as do the answers to one read.
Invariants: frames arrive whole and in order; at most `queue_bytes_max` wait to be sent; a peer of
another protocol is told why, if possible, and disconnected; so is one whose certificate is for
another cluster, before any other frame; after `refuse`, `close` or `abort` the owner gets no frame.

With `streams`, each *run* of queued frames that have one history is compressed when it ends. A
frame is refused before it is queued or never, so the receiver gets all that a stream has seen.
"""

from __future__ import annotations

import asyncio
import math
import struct
from collections.abc import Callable
from typing import Final, Protocol, cast

from stator_core.model.sizes import COMPRESSED_BYTES_MAX, MESSAGE_BYTES_MAX, STEP_BYTES_MAX
from stator_node import periodic
from stator_node.engine.transport.compression import (
    PACKED_BYTES_MAX,
    SWEEP_SECONDS,
    Streams,
    is_worth_packing,
)
from stator_node.engine.transport.frame_format import (
    ANSWER,
    FRAME_BYTES_MAX,
    FRAME_HEADER,
    LENGTH_BYTES,
    NO_HISTORY,
    RAFT,
    REQUEST,
    FrameRefused,
    Kind,
    encode_refusal,
    frame_header,
    pack_frame_header,
    read_frame_header,
)
from stator_node.engine.transport.large_messages import TooLarge, busy_seconds, compress, decompress
from stator_node.engine.transport.tls_files import name_mismatch

QUEUE_BYTES_MAX: Final = 64 * 1024 * 1024
SIGNAL_BYTES_MAX: Final = 64 * 1024  # STREAM frames may overfill the queue by this much.
UNPACKED_AT_ONCE_BYTES: Final = 1024 * 1024  # A few received bytes can stand for very many.
LINGER_SECONDS: Final = 1.0  # for the last bytes to leave, and a refusal to be read
TLS_PIECE_BYTES: Final = 128 * 1024
_PLAIN_KINDS: Final = frozenset(map(int, Kind)) - {Kind.COMPRESSED}
_PACKABLE_KINDS: Final = frozenset(map(int, (RAFT, REQUEST, ANSWER)))
_PACKED: Final = int(Kind.PACKED)
_STREAM: Final = int(Kind.STREAM)
_HEADER_BYTES: Final = FRAME_HEADER.size

assert STEP_BYTES_MAX < FRAME_BYTES_MAX
assert _HEADER_BYTES + COMPRESSED_BYTES_MAX < QUEUE_BYTES_MAX


class Owner(Protocol):
    """Receives the events of a connection."""

    def connected(self, connection: FrameConnection) -> None: ...

    def frame_received(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        """Handle a frame. FrameRefused, or struct.error if it is short, refuses the connection."""

    def disconnected(self, connection: FrameConnection, reason: str) -> None: ...


class FrameConnection(asyncio.Protocol):
    """Sends and receives frames on one socket."""

    def __init__(self, owner: Owner, queue_bytes_max: int = QUEUE_BYTES_MAX) -> None:
        self.peer_host = "unknown"
        self.peer_name = "a peer"
        self.is_greeted = False  # Set by the owner. A stranger may send no COMPRESSED frame.
        self.streams: Streams | None = None  # Set by the owner once both HELLOs say `packs`.
        # Called for an answer that was too large, with its partition.
        self.on_too_large: Callable[[TooLarge, int], None] = lambda _refusal, _partition_id: None
        self.tls: object = None  # the transport's `ssl_object`, while it is open
        self._owner = owner
        self._queue_bytes_max = queue_bytes_max
        self._transport: asyncio.Transport | None = None  # None: not yet open, or being closed
        self._was_made = False
        self._loop = asyncio.get_running_loop()
        self._received: list[bytes] = []  # bytes that do not make a whole frame yet
        self._received_bytes = 0
        self._needed_bytes = _HEADER_BYTES
        self._is_behind = False  # Whole frames wait in `_received`, and the socket is not read.
        self.silence = 0  # the latest result of `silent_for`
        self._heard = True
        self._peer_busy_until = -math.inf
        self._queue: list[bytes | memoryview] = []
        self._queue_bytes = 0
        self._run_history = NO_HISTORY
        self._run_pieces = 0  # The run is this many pieces at the end of the queue.
        self._run_bytes = 0
        self._sweeping: asyncio.TimerHandle | None = None
        self._flushing = False
        self._paused = False
        self._reason: str | None = None
        self._leaving: asyncio.Transport | None = None  # with its last frames on the way
        self._lingering: asyncio.TimerHandle | None = None

    @property
    def is_open(self) -> bool:
        return self._transport is not None

    @property
    def is_writable(self) -> bool:
        return self._transport is not None and not self._paused

    @property
    def is_peer_busy(self) -> bool:
        """Whether the peer may be silent because it works on a large item."""
        return self._loop.time() < self._peer_busy_until

    def expect_silence(self, seconds: float) -> None:
        self._peer_busy_until = max(self._peer_busy_until, self._loop.time() + seconds)

    def send(
        self, kind: Kind, head: bytes = b"", body: bytes = b"", history: int = NO_HISTORY
    ) -> bool:
        """Queue a frame. Return False if the queue is full or the connection gone.

        Raises TooLarge if trying again would not help.
        """
        transport = self._transport
        if transport is None:
            return False
        size = len(head) + len(body)
        if size < STEP_BYTES_MAX:
            header = pack_frame_header(size + 1, kind)
        else:
            header, head, body = self._large_frame(kind, head, body)
            size = len(head) + len(body)
            history = NO_HISTORY  # It may be small now, but no PACKED frame holds a COMPRESSED one.
        size += _HEADER_BYTES
        waiting = self._queue_bytes + size
        if self._paused:
            waiting += transport.get_write_buffer_size()
        if waiting > self._queue_bytes_max:
            return False
        if self.streams is not None:
            if history != self._run_history or self._run_bytes + size > PACKED_BYTES_MAX:
                self._end_run()
                self._run_history = history
            self._run_pieces += 3
            self._run_bytes += size
        self._queue += (header, head, body)
        self._queue_bytes += size
        if not self._flushing and not self._paused:
            self._flushing = True
            self._loop.call_soon(self._flush)
        return True

    def _large_frame(self, kind: Kind, head: bytes, body: bytes) -> tuple[bytes, bytes, bytes]:
        """Return the pieces to send, which are compressed if they exceed a frame."""
        size = len(head) + len(body)
        # A peer that is silent already gets no more time, or a dead one would never be dropped.
        if self._heard or not self.silence:
            self.expect_silence(busy_seconds(size))
        if size < FRAME_BYTES_MAX:
            return frame_header(kind, size), head, body
        if size > MESSAGE_BYTES_MAX:
            raise TooLarge(size, self.peer_name)
        if len(payload := compress(kind, head, body)) >= COMPRESSED_BYTES_MAX:
            raise TooLarge(size, self.peer_name)
        return pack_frame_header(len(payload) + 1, Kind.COMPRESSED), b"", payload

    def cork(self) -> None:
        """Schedule no write for the next frames, because the caller will call `flush`."""
        self._flushing = True

    def flush(self) -> None:
        """Write the queued frames now, and not in the next iteration, unless the socket is full."""
        if not self._paused:
            self._flush()

    def silent_for(self) -> int:
        """Return how many calls in a row have found nothing received since the call before.

        Silence is counted in calls and not in seconds, so that a frozen process blames no peer.
        """
        self.silence = 0 if self._heard else self.silence + 1
        self._heard = False
        return self.silence

    def refuse(self, reason: str) -> None:
        """Tell the other side why, and close.

        What the peer sends meanwhile is read and dropped: closing with unread bytes would reset
        the connection, and the reason would be lost.
        """
        if self._transport is not None:
            self.send(Kind.REFUSED, encode_refusal(reason))
            self._leave(f"refused: {reason}")

    def close(self) -> None:
        """Close once the queued frames have left, or after LINGER_SECONDS."""
        self._leave("closed")
        if self._leaving is not None:
            self._leaving.close()
        elif not self._was_made:
            self._reason = "closed"

    def abort(self, reason: str) -> None:
        """Drop the connection now."""
        transport, self._transport = self._transport or self._leaving, None
        if transport is not None:
            self._reason = self._reason or reason
            transport.abort()
        elif not self._was_made:
            self._reason = reason

    # What asyncio calls.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._was_made = True
        if self._reason:
            # Closed or aborted while it was being made. Nobody would close it again.
            cast(asyncio.Transport, transport).abort()
            return
        self._transport = cast(asyncio.Transport, transport)
        peer = transport.get_extra_info("peername")
        if isinstance(peer, tuple):
            self.peer_host = str(peer[0])
        self.tls = transport.get_extra_info("ssl_object")
        strange = name_mismatch(self.tls)
        if strange is not None:
            self.refuse(strange)
            return
        self._owner.connected(self)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = self._leaving = None
        self.tls = None  # Its owner may keep this in a cycle, and the collector counts no bytes.
        self._queue.clear()
        self._queue_bytes = self._run_pieces = self._run_bytes = 0
        if self.streams is not None:
            self.streams.close()
        for timer in (self._lingering, self._sweeping):
            if timer is not None:
                timer.cancel()
        reason = self._reason or (str(error) if error else "the other side closed")
        self._owner.disconnected(self, reason)

    def data_received(self, data: bytes) -> None:
        if self._transport is None:
            return
        self._heard = True
        self._received_bytes += len(data)
        if self._received:
            self._received.append(data)
            if self._received_bytes < self._needed_bytes:
                return  # A large frame comes in many pieces; they are joined once.
            data = b"".join(self._received)
        elif self._received_bytes < self._needed_bytes:
            self._received = [data]
            return
        # Answers given during `_cut` are written right after it, and need no iteration of their
        # own.
        self._flushing = True
        try:
            rest = self._cut(data)
        except FrameRefused as error:
            rest = b""
            self.refuse(str(error))
        except struct.error:
            rest = b""
            self.refuse("a frame is shorter than its kind needs")
        finally:
            self._flushing = False
        if self._queue and not self._paused:
            self._flush()
        self._received = [rest] if rest else []
        self._received_bytes = len(rest)

    def pause_writing(self) -> None:
        self._paused = True

    def resume_writing(self) -> None:
        self._paused = False
        self._flush()

    def _cut(self, data: bytes) -> bytes:
        """Pass every whole frame to the owner, and return the rest. Raises FrameRefused."""
        position, end, header = 0, len(data), _HEADER_BYTES
        self._needed_bytes, unpacked_bytes = header, 0
        while end - position >= header and self._transport is not None:
            if self._is_behind or unpacked_bytes >= UNPACKED_AT_ONCE_BYTES:
                self._cut_later(self._transport)
                break
            length, kind = read_frame_header(data, position)
            is_plain = 1 <= length <= FRAME_BYTES_MAX and kind in _PLAIN_KINDS
            if not is_plain:
                self._check_compressed(length, kind)
            next_position = position + LENGTH_BYTES + length
            if next_position > end:
                self._needed_bytes = LENGTH_BYTES + length
                break
            payload = data[position + header : next_position]
            if not is_plain:
                self._owner.frame_received(self, *decompress(payload))
            elif kind == _PACKED and self.streams is not None:
                frames = self.streams.unpack(payload)
                unpacked_bytes += len(frames)
                self._cut_unpacked(frames)
            elif kind == _STREAM and self.streams is not None:
                self._queue_signals(self.streams.signal_received(payload))
            else:
                self._owner.frame_received(self, kind, payload)
            position = next_position
        return data[position:] if position else data

    def _cut_later(self, transport: asyncio.Transport) -> None:
        if not self._is_behind:
            self._is_behind = True
            transport.pause_reading()
            self._loop.call_soon(self._catch_up, transport)

    def _catch_up(self, transport: asyncio.Transport) -> None:
        self._is_behind = False
        try:
            self.data_received(b"")
        except Exception:
            self.abort("a frame could not be handled")  # as the event loop does after its own call
            raise
        if self.is_open and not self._is_behind:
            transport.resume_reading()

    def _cut_unpacked(self, frames: bytes) -> None:
        """Pass the frames that a PACKED frame held to the owner. Raises FrameRefused."""
        position, end = 0, len(frames)
        while position < end and self._transport is not None:
            length, kind = read_frame_header(frames, position)
            start, position = position + _HEADER_BYTES, position + LENGTH_BYTES + length
            if not start <= position <= end or kind not in _PACKABLE_KINDS:
                raise FrameRefused("a packed frame must hold whole messages, requests or answers")
            self._owner.frame_received(self, kind, frames[start:position])

    def _check_compressed(self, length: int, kind: int) -> None:
        """Raise FrameRefused unless this is the header of a COMPRESSED frame that may come now."""
        is_compressed = kind == Kind.COMPRESSED and self.is_greeted
        limit = COMPRESSED_BYTES_MAX if is_compressed else FRAME_BYTES_MAX
        if not 1 <= length <= limit:
            raise FrameRefused(f"a frame of {length} bytes, the limit is {limit}")
        if not is_compressed:
            raise FrameRefused(f"frame kind {kind} is unknown to this version")

    def _end_run(self) -> None:
        """Replace the frames of the run by their compressed form, if they may have one."""
        streams, pieces, size = self.streams, self._run_pieces, self._run_bytes
        if streams is None or not pieces:
            return
        self._run_pieces = self._run_bytes = 0
        streams.process.bytes_before += size
        if not is_worth_packing(self._run_history, size):
            streams.process.bytes_after += size
            return
        packed = streams.pack(self._run_history, b"".join(self._queue[-pieces:]))
        self._queue[-pieces:] = [packed]
        self._queue_bytes += len(packed) - size
        streams.process.bytes_after += len(packed)
        if self._sweeping is None:
            self._sweeping = self._loop.call_later(SWEEP_SECONDS, self._sweep_streams)

    @periodic.timer
    def _sweep_streams(self) -> None:
        assert self.streams is not None
        self._end_run()  # Otherwise it might open a slot again before the CLOSE of that slot.
        self._queue_signals(self.streams.sweep())
        self.flush()
        self._sweeping = None
        if self.streams.needs_sweeps:
            self._sweeping = self._loop.call_later(SWEEP_SECONDS, self._sweep_streams)

    def _queue_signals(self, frames: bytes) -> None:
        """Queue STREAM frames even if the queue is full, because none may be lost."""
        if self._queue_bytes > self._queue_bytes_max + SIGNAL_BYTES_MAX:
            self.abort("it asks for streams, but does not read the answers")
        elif frames:
            self._end_run()
            self._queue.append(frames)
            self._queue_bytes += len(frames)

    def _flush(self) -> None:
        self._flushing = False
        self._end_run()
        if self._queue_bytes > TLS_PIECE_BYTES and self.tls and self._transport is not None:
            self._write_in_pieces(self._transport)
        else:
            self._write_all()

    def _write_all(self) -> None:
        if self._queue and self._transport is not None:
            pieces, self._queue = self._queue, []
            self._queue_bytes = 0
            self._transport.write(b"".join(pieces))

    def _write_in_pieces(self, transport: asyncio.Transport) -> None:
        """Write until the transport is full, because its TLS buffer grows and never shrinks."""
        queue = self._queue
        queue.reverse()
        while queue and not self._paused and not transport.is_closing():
            piece = bytearray()
            while queue and (room := TLS_PIECE_BYTES - len(piece)):
                part = memoryview(queue.pop())
                piece += part[:room]
                if len(part) > room:
                    queue.append(part[room:])
            self._queue_bytes -= len(piece)
            transport.write(piece)
        queue.reverse()

    def _leave(self, reason: str) -> None:
        """Hand what is queued to the transport and send nothing more."""
        self._end_run()
        self._write_all()
        transport, self._transport = self._transport, None
        if transport is not None:
            self._reason = reason
            self._leaving = transport
            self._lingering = self._loop.call_later(LINGER_SECONDS, transport.abort)
