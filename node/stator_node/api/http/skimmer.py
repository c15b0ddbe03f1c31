"""Skims a request for its target and body, so that an overloaded gateway need not parse it.

Collecting headers is the most expensive part of a refusal. Here llhttp only says where the request
ends, and the rest is searched for. Nothing that was skimmed is executed: `connection.py` refuses
it, or has `parser.py` read the same bytes. Invariant: bytes are taken for a request only if llhttp
finds exactly one in them, whole, so the parser can go on behind them as if it had read them.
"""

from __future__ import annotations

import re
from typing import Final

import httptools

from stator_node.api.http.response import JSON_TYPE

_END_OF_HEAD: Final = b"\r\n\r\n"
# These two are searched for in a head in lower case.
_TARGET: Final = re.compile(rb"\r\nx-amz-target: ([^\r]*)")
_USUAL_TYPE: Final = b"\r\ncontent-type: " + JSON_TYPE


class Skimmer:
    """Skims requests. Each HTTP server has one."""

    __slots__ = ("_begun", "_parser", "_stays_open")

    def __init__(self) -> None:
        self._begun, self._stays_open = 0, False
        self._parser = httptools.HttpRequestParser(self)

    def skim(self, data: bytes) -> tuple[bytes, bytes] | None:
        """Return the X-Amz-Target and the body, if `data` is one request as SDKs send it.

        Return None for anything else, also if the answer would need other headers than the usual.
        """
        length = data.find(_END_OF_HEAD)
        if length < 0 or not data.startswith(b"POST "):
            return None
        head = data[:length].lower()
        target = _TARGET.search(head)
        if target is None or _USUAL_TYPE not in head or b"origin:" in head:
            return None
        if not self._is_one_request(data):
            self._parser = httptools.HttpRequestParser(self)  # It may stand within a request.
            return None
        start, end = target.span(1)
        return data[start:end], data[length + len(_END_OF_HEAD) :]

    def _is_one_request(self, data: bytes) -> bool:
        """Return whether `data` is one whole request, after which its connection stays open."""
        self._begun, self._stays_open = 0, False
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserError, httptools.HttpParserUpgrade:
            return False
        return self._begun == 1 and self._stays_open

    # ------------------------------------------------------------------ called by httptools

    def on_message_begin(self) -> None:
        self._begun += 1

    def on_message_complete(self) -> None:
        self._stays_open = self._parser.should_keep_alive()
