"""Content codings, gzip and deflate: bodies of requests inflated, bodies of answers compressed.

Called by `request.py` and `connection.py`. Invariant: inflating costs memory and time by
the bound that it is given, whatever the body holds.
"""

from __future__ import annotations

import zlib
from typing import Final

from stator_node.gateway.http.limits import GZIP_LEVEL, GZIP_MEMBERS_MAX

GZIP: Final = b"gzip"
DEFLATE: Final = b"deflate"
# zlib: 15 bits of window, 16 more for the gzip wrapper. The one that is preferred comes first.
_WINDOW_BITS: Final = {GZIP: 31, DEFLATE: 15}
# zlib copies all that it was given behind the end of a member, so it is given little at a time.
_SLICE_BYTES: Final = 16 * 1024


class InflatedTooLarge(Exception):
    """The compressed body holds more than the bound."""


def accepted_coding(accept_encoding: bytes | None) -> bytes | None:
    """The coding that an Accept-Encoding header names (RFC 9110, 12.5.3); `*` names none."""
    if accept_encoding is None or accept_encoding == b"identity":
        return None
    accepted = set()
    for coding in accept_encoding.lower().split(b","):
        name, _, weight = coding.partition(b";")
        quality = weight.partition(b"=")[2].strip()
        if quality.strip(b"0.") or not quality:
            accepted.add(name.strip())
    return next((coding for coding in _WINDOW_BITS if coding in accepted), None)


def compress(body: bytes, coding: bytes) -> bytes:
    """`body` in a coding that `accepted_coding` gave."""
    return zlib.compress(body, GZIP_LEVEL, _WINDOW_BITS[coding])


def inflate(body: bytes | bytearray, content_encoding: bytes, bytes_max: int) -> bytes | bytearray:
    """A body without its Content-Encoding, never inflated beyond `bytes_max`.

    Raises InflatedTooLarge, or ValueError for an unknown coding and for what is not whole.
    """
    coding = content_encoding.strip().lower()
    if coding in (b"", b"identity"):
        return body
    if coding not in _WINDOW_BITS:
        raise ValueError("only gzip and deflate are known")
    inflated = bytearray()
    position = 0
    for _ in range(GZIP_MEMBERS_MAX):
        member = zlib.decompressobj(_WINDOW_BITS[coding])
        while not member.eof:
            piece = body[position : position + _SLICE_BYTES]
            if not piece:
                raise ValueError("it ends too early")
            try:
                inflated += member.decompress(piece, bytes_max + 1 - len(inflated))
            except zlib.error as error:
                raise ValueError(str(error)) from None
            if len(inflated) > bytes_max:
                raise InflatedTooLarge
            position += len(piece) - len(member.unused_data)
        if position == len(body):
            return inflated
        if coding != GZIP:
            raise ValueError("there are bytes behind its end")
    raise InflatedTooLarge
