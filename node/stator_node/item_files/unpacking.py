"""Decompresses and decodes an object's bytes into small pieces of text.

Bytes that are not UTF-8 come out as lone surrogates, so that only their rows are refused.
Everything here raises Unreadable.
"""

from __future__ import annotations

import asyncio
import codecs
import zlib
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterator
from functools import partial
from typing import Any, Final

import zstandard

from stator_core import text_files
from stator_node.item_files.rows import Unreadable, as_sentence

PIECE_BYTES: Final = 32 << 10  # then the event loop serves others
THREAD_BYTES: Final = 512 << 10  # A thread unpacks so much at a time.
ZSTD_WINDOW_BYTES_MAX: Final = 32 << 20  # levels up to 20
# So many bytes unpack to at most 4 MB.
_STEP_BYTES: Final = {"GZIP": 4096, "ZSTD": 128}
_HEAD_BYTES: Final = 8
_COMPRESSIONS: Final = {b"\x1f\x8b": "GZIP", b"\x28\xb5\x2f\xfd": "ZSTD"}
_NO_TEXT: Final = {
    **{
        magic: f"is compressed with {name.lower()}: set InputCompressionType to {name}"
        for magic, name in _COMPRESSIONS.items()
    },
    b"BZh91AY&": "is compressed with bzip2: unpack it",
    b"\xfd7zXZ\0": "is compressed with xz: unpack it",
    b"PK\x03\x04": "is a ZIP archive or a workbook: unpack it, or save it as CSV",
    b"\xd0\xcf\x11\xe0": "is an Excel workbook: save it as CSV",
    b"\xe0\x01\x00\xea": "is binary Ion: write it as Ion text",
}


class _Unpacker:
    """Feeds the decompressors of `zlib` and `zstandard`. Joined files are read as one.

    Their file objects will not do: they cannot wait for the next chunk, and that of `zstandard`
    takes a file that is cut off for a whole one.
    """

    def __init__(self, compression: str) -> None:
        self._compression = compression
        self._frame: Any = None
        self._new_frame: Callable[[], Any] = (
            partial(zlib.decompressobj, wbits=31)
            if compression == "GZIP"
            else zstandard.ZstdDecompressor(max_window_size=ZSTD_WINDOW_BYTES_MAX).decompressobj
        )

    def feed(self, chunk: bytes) -> Iterator[bytes]:
        step = _STEP_BYTES[self._compression]
        for start in range(0, len(chunk), step):
            rest = chunk[start : start + step]
            while rest := rest if self._frame else rest.lstrip(b"\0"):  # Some tools pad with zeros.
                self._frame = frame = self._frame or self._new_frame()
                try:
                    content, rest = frame.decompress(rest), b""
                except (zlib.error, zstandard.ZstdError) as error:
                    raise Unreadable(
                        f"The file cannot be unpacked as {self._compression}, which "
                        f"InputCompressionType says it is: {error}"
                    ) from None
                if frame.eof:
                    self._frame, rest = None, frame.unused_data
                if content:
                    yield content

    def end(self) -> None:
        if self._frame is not None:
            raise Unreadable(f"The file is cut off: its {self._compression} data has no end")


def unpacked(chunks: AsyncIterable[bytes], compression: str) -> AsyncIterable[bytes]:
    return chunks if compression == "NONE" else _decompressed(chunks, compression)


async def _decompressed(chunks: AsyncIterable[bytes], compression: str) -> AsyncIterator[bytes]:
    unpacker = _Unpacker(compression)
    async for chunk in chunks:
        pieces = unpacker.feed(chunk)
        while True:
            content, error = await asyncio.to_thread(_next_pieces, pieces)
            yield content
            if error is not None:
                raise error
            if len(content) < THREAD_BYTES:
                break
    unpacker.end()


def _next_pieces(pieces: Iterator[bytes]) -> tuple[bytes, Unreadable | None]:
    """Join pieces up to `THREAD_BYTES`, or to their end.

    Return a fault beside them, so that what comes before it is still read.
    """
    found, size = [], 0
    try:
        for piece in pieces:
            found.append(piece)
            if (size := size + len(piece)) >= THREAD_BYTES:
                break
    except Unreadable as error:
        return b"".join(found), error
    return b"".join(found), None


def unpacked_whole(content: bytes, bytes_max: int) -> bytes:
    """Unpack a file if its first bytes say that it is compressed."""
    for magic, compression in _COMPRESSIONS.items():
        if content.startswith(magic):
            unpacker, whole = _Unpacker(compression), bytearray()
            for piece in unpacker.feed(content):
                whole += piece
                if len(whole) > bytes_max:
                    raise Unreadable(
                        f"Unpacked, the file has over {bytes_max >> 20} MB. Divide it, or import it"
                    )
            unpacker.end()
            return bytes(whole)
    return content


def check_is_text(head: bytes) -> None:
    """Refuse a file that people may well take for a table, but that is no text."""
    for magic, what in _NO_TEXT.items():
        if head.startswith(magic):
            raise Unreadable(f"The file {what}")


async def decoded(chunks: AsyncIterable[bytes]) -> AsyncIterator[str]:
    """Yield pieces of text. Only the last may end between a carriage return and what follows."""
    decoder, head, held = None, b"", ""
    try:
        async for chunk in chunks:
            if decoder is None:
                head += chunk
                if len(head) < _HEAD_BYTES:
                    continue
                decoder, chunk, head = _decoder(head), head, b""
            for start in range(0, len(chunk), PIECE_BYTES):
                text = held + decoder.decode(chunk[start : start + PIECE_BYTES])
                held = "\r" if text.endswith("\r") else ""
                yield text.removesuffix(held)
                await asyncio.sleep(0)
        yield held + (decoder or _decoder(head)).decode(head, final=True)
    except UnicodeDecodeError as error:
        raise Unreadable(f"The file is damaged {error.encoding.upper()}: {error.reason}") from None
    except text_files.NotText as error:
        raise Unreadable(as_sentence(error.cause)) from None


def _decoder(head: bytes) -> codecs.IncrementalDecoder:
    check_is_text(head)
    encoding = text_files.encoding_of(head)
    text_files.check_beginning(head[:_HEAD_BYTES].decode(encoding, "ignore"))
    errors = "surrogateescape" if encoding.startswith("utf-8") else "strict"
    return codecs.getincrementaldecoder(encoding)(errors)
