"""Decompresses and decodes an object's bytes into small pieces of text.

Bytes that are not UTF-8 come out as lone surrogates, so that only their rows are refused.
Everything here raises Unreadable.
"""

from __future__ import annotations

import asyncio
import codecs
import zlib
from collections.abc import AsyncIterable, AsyncIterator
from typing import Any, Final

from stator_node.item_files.rows import Unreadable

PIECE_BYTES: Final = 32 << 10  # then the event loop serves others
ZSTD_WINDOW_BYTES_MAX: Final = 32 << 20  # levels up to 20
# So many bytes unpack to at most 4 MB.
_STEP_BYTES: Final = {"GZIP": 4096, "ZSTD": 128}
_HEAD_BYTES: Final = 8
_NO_TEXT: Final = {
    b"\x1f\x8b": "is compressed with gzip: set InputCompressionType to GZIP",
    b"\x28\xb5\x2f\xfd": "is compressed with zstd: set InputCompressionType to ZSTD",
    b"PK\x03\x04": "is a ZIP archive or a workbook: unpack it, or save it as CSV",
    b"\xd0\xcf\x11\xe0": "is an Excel workbook: save it as CSV",
    b"\xe0\x01\x00\xea": "is binary Ion: write it as Ion text",
}
_MARKS: Final = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}


async def unpacked(chunks: AsyncIterable[bytes], compression: str) -> AsyncIterator[bytes]:
    """Files that were joined after compression are read as one."""
    import zstandard

    zstd = zstandard.ZstdDecompressor(max_window_size=ZSTD_WINDOW_BYTES_MAX)
    frame: Any = None
    step = _STEP_BYTES[compression]
    async for chunk in chunks:
        for start in range(0, len(chunk), step):
            rest = chunk[start : start + step]
            while rest := rest if frame else rest.lstrip(b"\0"):  # Some tools pad with zeros.
                if frame is None:
                    is_gzip = compression == "GZIP"
                    frame = zlib.decompressobj(wbits=31) if is_gzip else zstd.decompressobj()
                try:
                    content, rest = frame.decompress(rest), b""
                except (zlib.error, zstandard.ZstdError) as error:
                    raise Unreadable(
                        f"The file cannot be unpacked as {compression}, which "
                        f"InputCompressionType says it is: {error}"
                    ) from None
                if frame.eof:
                    frame, rest = None, frame.unused_data
                if content:
                    yield content
            if start % PIECE_BYTES == 0:
                await asyncio.sleep(0)
    if frame is not None:
        raise Unreadable(f"The file is cut off: its {compression} data has no end")


async def decoded(chunks: AsyncIterable[bytes]) -> AsyncIterator[str]:
    """No piece but the last ends between a carriage return and what follows it."""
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


def _decoder(head: bytes) -> codecs.IncrementalDecoder:
    for magic, what in _NO_TEXT.items():
        if head.startswith(magic):
            raise Unreadable(f"The file {what}")
    for mark, encoding in _MARKS.items():
        if head.startswith(mark):
            return codecs.getincrementaldecoder(encoding)()
    for first, encoding in enumerate(("utf-16-be", "utf-16-le")):
        if head[first:4:2] == b"\0\0":
            return codecs.getincrementaldecoder(encoding)()
    return codecs.getincrementaldecoder("utf-8-sig")("surrogateescape")
