"""Compresses the frames of one connection, in a zstd stream for each history.

A *history* is the earlier data that a frame may refer to. Its number is the identifier of a table
or global index, and `cluster_client/histories.py` lists what may have one. Consecutive frames of
one history are packed together:

    PACKED   slot u8 | size u16 | CRC-32 of the frames u32 | whole frames in zstd
    STREAM   signal u8 | slot u8 | with RESTART, a zstd dictionary

A slot names a stream in one direction. The sender asks for it (OPEN), the receiver answers by its
free memory (GRANT or DENY), and the sender ends it (CLOSE). Frames without a stream are compressed
alone: slot and size are then 0, and zstd's own header has the size. The sender may begin a
stream anew with a dictionary (RESTART), which it has trained on that stream (`dictionaries.py`).

Invariants: a stream has one history for life. A process has at most `streams_max` streams in each
direction, however many peers and tables there are. No frame unpacks to more than PACKED_BYTES_MAX.
The connection must send all that these classes return, in order. See docs/design/network.md.

The settings weigh bytes between zones against CPU time. Higher levels cost more than they save, and
a larger window takes three times the memory to save 2 %. A built-in dictionary would suit only one
kind of data. A busy pod compresses too, because the bytes cost more than another pod. A table keeps
its stream with fewer uses than a new one needs, because evicting the least recently used would
thrash. Two followers share no stream, because they get different batches.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from struct import Struct
from typing import Any, Final
from zlib import crc32

import zstandard

from stator_core.exposition import Family
from stator_node.engine.transport.dictionaries import DICTIONARY_BYTES, Trainer
from stator_node.engine.transport.frame_format import (
    COUNTERS,
    NO_HISTORY,
    FrameRefused,
    Hello,
    Kind,
    pack_frame_header,
)

STREAMS_MAX = 256
WINDOW_LOG: Final = 14
WINDOW_BYTES: Final = 1 << WINDOW_LOG  # Anything larger compresses better alone.
PACKED_BYTES_MAX: Final = 256 * 1024  # More would hold the event loop for over two milliseconds.
# Below these sizes, the saved bytes cost less than the CPU time.
PACKED_BYTES_MIN: Final = 128
COUNTERS_BYTES_MIN: Final = 48
ALONE_BYTES_MIN: Final = 384
SKIPS_MAX: Final = 32
SWEEP_SECONDS = 30.0
HISTORIES_MAX: Final = 1024  # A connection counts the uses of this many between two sweeps.
ALONE: Final = 0
SLOTS: Final = range(1, 256)
PACKED_HEADER: Final = Struct(">BHI")
_PACKED_HEADER_BYTES: Final[int] = PACKED_HEADER.size
_SIGNAL: Final = Struct(">BB")
_PACKED: Final = int(Kind.PACKED)
_FLUSH_BLOCK: Final[int] = zstandard.COMPRESSOBJ_FLUSH_BLOCK
_PARAMETERS: Final = zstandard.ZstdCompressionParameters(
    strategy=zstandard.STRATEGY_DFAST, window_log=WINDOW_LOG, hash_log=12, chain_log=12, min_match=5
)


class Signal(IntEnum):
    OPEN = 1
    GRANT = 2
    DENY = 3
    CLOSE = 4
    RESTART = 5


def signal_frame(signal: Signal, slot: int, dictionary: bytes = b"") -> bytes:
    payload = _SIGNAL.pack(signal, slot) + dictionary
    return pack_frame_header(len(payload) + 1, Kind.STREAM) + payload


def is_worth_packing(history: int, size: int) -> bool:
    least = COUNTERS_BYTES_MIN if history == COUNTERS else PACKED_BYTES_MIN
    return history != NO_HISTORY and least <= size <= PACKED_BYTES_MAX


def may_cross_zones(own: Hello, peer: Hello) -> bool:
    """A Region's HELLO names no zone, and the relay of a detour may be in any."""
    return not own.zone or own.zone != peer.zone or peer.origin is not None


class LinkCompression:
    """What the compressed connections of one process share."""

    def __init__(self) -> None:
        self.streams_max = STREAMS_MAX
        self.sending = 0  # streams, with those that have been asked for
        self.receiving = 0
        self.bytes_before = 0
        self.bytes_after = 0  # In a metric, it would let a writer test guesses about other items.
        # These two keep nothing from one call to the next.
        self.compressor = zstandard.ZstdCompressor(1)
        self.decompressor = zstandard.ZstdDecompressor(max_window_size=PACKED_BYTES_MAX)

    def uses_to_open(self) -> int:
        """Return how many uses between two sweeps earn a stream: 2 at first, and 64 when full.

        A quarter of that keeps it. So busy tables replace quiet ones, and equal ones take no turns.
        """
        return 2 << (5 * self.sending // self.streams_max)

    def families(self) -> Iterable[Family]:
        return [
            Family(
                "stator_link_compression_bytes_total",
                "counter",
                "bytes sent on compressed links, before compression",
                [({"stage": "before"}, self.bytes_before)],
            ),
            Family(
                "stator_link_compression_streams",
                "gauge",
                f"zstd streams of this process, of at most {self.streams_max} in each direction",
                [({"direction": "out"}, self.sending), ({"direction": "in"}, self.receiving)],
            ),
        ]


class _Outgoing:
    """What the sender knows of one history."""

    def __init__(self) -> None:
        self.uses = 0  # since the latest sweep
        self.skips = 0  # how many more times its frames go uncompressed
        self.next_skips = 0  # if the next try gains nothing
        self.slot = ALONE
        self.stream: Any = None  # zstandard's compression object, once the slot is granted
        self.trainer = Trainer()

    def start(self, dictionary: bytes = b"") -> None:
        self.stream = zstandard.ZstdCompressor(
            compression_params=_PARAMETERS, dict_data=zstandard.ZstdCompressionDict(dictionary)
        ).compressobj()

    def note_try(self, *, has_gained: bool) -> None:
        """Back off gradually, because a table may mix items that compress with some that do not."""
        self.skips = 0 if has_gained else self.next_skips
        self.next_skips = 0 if has_gained else min(2 * self.skips + 1, SKIPS_MAX)


class _Input:
    """The source of a stream's reader. It holds what the latest frame has brought."""

    def __init__(self) -> None:
        self.data = b""

    def read(self, _size: int = -1) -> bytes:
        data, self.data = self.data, b""
        return data


class _Incoming:
    """The receiving end of a stream. It uses a reader, because `decompressobj` has no limit."""

    def __init__(self, dictionary: bytes = b"") -> None:
        """Raises FrameRefused."""
        self._input = _Input()
        try:
            self._reader = zstandard.ZstdDecompressor(
                zstandard.ZstdCompressionDict(dictionary), max_window_size=WINDOW_BYTES
            ).stream_reader(self._input)
        except zstandard.ZstdError as error:
            raise FrameRefused(f"a stream's dictionary is damaged: {error}") from None

    def decompress(self, data: bytes, size: int) -> bytes:
        self._input.data = data
        return self._reader.read(size)


class Streams:
    """The streams of one connection, in both directions."""

    def __init__(self, process: LinkCompression) -> None:
        self.process = process
        self._histories: dict[int, _Outgoing] = {}
        self._outgoing: dict[int, _Outgoing] = {}  # by slot
        self._incoming: dict[int, _Incoming] = {}  # by slot
        self._was_denied = False  # since the latest sweep

    @property
    def needs_sweeps(self) -> bool:
        return bool(self._histories)

    def pack(self, history: int, frames: bytes) -> bytes:
        """Return the frames to send in the place of these, which have at most PACKED_BYTES_MAX."""
        outgoing = self._histories.get(history)
        if outgoing is None:
            outgoing = _Outgoing()
            if len(self._histories) < HISTORIES_MAX:
                self._histories[history] = outgoing
        if outgoing.skips:
            outgoing.skips -= 1
            return frames
        size, stream = len(frames), outgoing.stream
        if size > WINDOW_BYTES:
            packed = self._pack_alone(frames)
        else:
            outgoing.uses += 1
            if stream is None:
                packed = self._ask_for_stream(outgoing) + self._pack_alone(frames)
            else:
                data = stream.compress(frames) + stream.flush(_FLUSH_BLOCK)
                packed = _packed_frame(outgoing.slot, size, frames, data)
        if size >= ALONE_BYTES_MIN:
            outgoing.note_try(has_gained=len(packed) <= size - size // 32)
        is_sample = stream is not None and size <= WINDOW_BYTES and history != COUNTERS
        if is_sample and (dictionary := outgoing.trainer.note(frames, len(packed))):
            outgoing.start(dictionary)
            packed += signal_frame(Signal.RESTART, outgoing.slot, dictionary)
        return packed

    def _pack_alone(self, frames: bytes) -> bytes:
        if len(frames) < ALONE_BYTES_MIN:
            return frames
        packed = _packed_frame(ALONE, 0, frames, self.process.compressor.compress(frames))
        return packed if len(packed) < len(frames) else frames

    def _ask_for_stream(self, outgoing: _Outgoing) -> bytes:
        """Return an OPEN if the history has earned a stream and there is room, or else nothing."""
        process = self.process
        if outgoing.slot != ALONE or self._was_denied or outgoing.uses < process.uses_to_open():
            return b""
        if process.sending == process.streams_max or len(self._outgoing) == len(SLOTS):
            return b""
        outgoing.slot = min(set(SLOTS).difference(self._outgoing))
        self._outgoing[outgoing.slot] = outgoing
        process.sending += 1
        return signal_frame(Signal.OPEN, outgoing.slot)

    def unpack(self, payload: bytes) -> bytes:
        """Return the frames within a PACKED frame. Raises FrameRefused, struct.error."""
        header: tuple[int, int, int] = PACKED_HEADER.unpack_from(payload)
        slot, size, checksum = header
        data, incoming = payload[_PACKED_HEADER_BYTES:], self._incoming.get(slot)
        try:
            if incoming is not None and size <= WINDOW_BYTES and len(data) <= 2 * WINDOW_BYTES:
                frames = incoming.decompress(data, size)
            elif slot == ALONE and 0 < zstandard.frame_content_size(data) <= PACKED_BYTES_MAX:
                frames = self.process.decompressor.decompress(data)
            else:
                raise FrameRefused("a packed frame is too large, or its stream is not open")
        except zstandard.ZstdError as error:
            raise FrameRefused(f"a packed frame is damaged: {error}") from None
        if crc32(frames) != checksum:
            raise FrameRefused("a packed frame is damaged: its checksum is wrong")
        return frames

    def signal_received(self, payload: bytes) -> bytes:
        """Handle a STREAM frame, and return any reply. Raises FrameRefused, struct.error."""
        signal, slot = _SIGNAL.unpack_from(payload)
        if len(payload) > _SIGNAL.size + DICTIONARY_BYTES:
            raise FrameRefused("a stream's dictionary is too large")
        process = self.process
        is_asked_for = slot in self._outgoing and self._outgoing[slot].stream is None
        if signal == Signal.OPEN and slot != ALONE and slot not in self._incoming:
            if process.receiving == process.streams_max:
                return signal_frame(Signal.DENY, slot)
            self._incoming[slot] = _Incoming()
            process.receiving += 1
            return signal_frame(Signal.GRANT, slot)
        if signal == Signal.CLOSE and slot in self._incoming:
            del self._incoming[slot]
            process.receiving -= 1
        elif signal == Signal.RESTART and slot in self._incoming:
            self._incoming[slot] = _Incoming(payload[_SIGNAL.size :])
        elif signal == Signal.GRANT and is_asked_for:
            self._outgoing[slot].start()
        elif signal == Signal.DENY and is_asked_for:
            self._outgoing.pop(slot).slot = ALONE
            process.sending -= 1
            self._was_denied = True
        else:
            raise FrameRefused(f"signal {signal} is not expected for stream {slot}")
        return b""

    def sweep(self) -> bytes:
        """End the streams that were hardly used since the latest sweep, and return their CLOSEs."""
        closes = []
        for history, outgoing in tuple(self._histories.items()):
            if outgoing.slot == ALONE:
                del self._histories[history]
            elif outgoing.stream is not None and 4 * outgoing.uses < self.process.uses_to_open():
                del self._histories[history], self._outgoing[outgoing.slot]
                self.process.sending -= 1
                closes.append(signal_frame(Signal.CLOSE, outgoing.slot))
            outgoing.uses = 0
        self._was_denied = False
        return b"".join(closes)

    def close(self) -> None:
        """Give all streams back to the process, because the connection has ended."""
        self.process.sending -= len(self._outgoing)
        self.process.receiving -= len(self._incoming)
        self._histories, self._outgoing, self._incoming = {}, {}, {}


def _packed_frame(slot: int, size: int, frames: bytes, data: bytes) -> bytes:
    header = pack_frame_header(1 + _PACKED_HEADER_BYTES + len(data), _PACKED)
    return b"".join((header, PACKED_HEADER.pack(slot, size, crc32(frames)), data))
