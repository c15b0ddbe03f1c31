"""Content codings, gzip and deflate: bodies of requests inflated, bodies of answers compressed.

Called by `request.py` and `connection.py`. Invariant: inflating costs memory and time by
the bound that it is given, whatever the body holds.
"""

from __future__ import annotations

import re
import zlib
from typing import Final

from stator_node.api.http.limits import GZIP_LEVEL, GZIP_MEMBERS_MAX

GZIP: Final = b"gzip"
DEFLATE: Final = b"deflate"
# zlib: 15 bits of window, 16 more for the gzip wrapper. The one that is preferred comes first.
_WINDOW_BITS: Final = {GZIP: 31, DEFLATE: 15}
_UNREADABLE: Final = frozenset((b"br", b"zstd", b"compress", b"x-compress"))
_WEIGHT: Final = re.compile(rb"\s*q\s*=\s*(\d+\.?\d*|\.\d+)\s*")
# zlib copies all that it was given behind the end of a member, so it is given little at a time.
_SLICE_BYTES: Final = 16 * 1024


class InflatedTooLarge(Exception):
    """The compressed body holds more than the bound."""


def accepted_coding(accept_encoding: bytes | None) -> bytes | None:
    """Return the coding with the greatest weight in Accept-Encoding (RFC 9110, 12.5.3)."""
    if accept_encoding is None or accept_encoding == b"identity":
        return None
    weights = {}
    for coding in accept_encoding.lower().split(b","):
        name, _, parameter = coding.partition(b";")
        weight = _WEIGHT.fullmatch(parameter)
        weights[name.strip()] = float(weight[1]) if weight else 1.0
    others = weights.get(b"*", 0.0)
    best = max((*_WINDOW_BITS, b"identity"), key=lambda each: weights.get(each, others))
    return best if best in _WINDOW_BITS and weights.get(best, others) else None


def compress(body: bytes, coding: bytes) -> bytes:
    """Compress `body` in a coding that `accepted_coding` returned."""
    return zlib.compress(body, GZIP_LEVEL, _WINDOW_BITS[coding])


def inflate(body: bytes | bytearray, content_encoding: bytes, bytes_max: int) -> bytes | bytearray:
    """Undo a body's Content-Encoding, but never inflate it beyond `bytes_max`.

    What names no compression is passed over: clients that sign by hand send `amz-1.0` or `UTF-8`.
    Raises InflatedTooLarge, or ValueError for another compression and for what is not whole.
    """
    named = (each.strip() for each in content_encoding.lower().split(b","))
    codings = [each for each in named if each in _WINDOW_BITS or each in _UNREADABLE]
    if not codings:
        return body
    coding = codings[0]
    if len(codings) > 1 or coding in _UNREADABLE:
        raise ValueError("only gzip and deflate are known, one at a time")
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
