"""Tells the request of a web page from that of a program, for every port that speaks HTTP. Pure.

A browser names the page in `Origin`, except in a GET or HEAD to the page's own host. That host is
this server if the page's owner has rebound its name. `Host` alone proves nothing, because programs
reach a server under any name, such as that of a Compose service.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

NOT_LISTED: Final = "This web page may not call. Add its origin to the server's --cors-origins."
# Addresses and `localhost`, for which no browser asks DNS.
_FIXED_HOST: Final = re.compile(rb"(?:[0-9.]+|\[[0-9a-f:.]+\]|(?:[^:]*\.)?localhost)(?::[0-9]*)?")


def page_of(method: bytes, headers: Mapping[bytes, bytes]) -> bytes | None:
    """Return the origin of the page that may have sent a request, or None if no page has.

    A script cannot remove `Accept-Language`, nor add `Sec-Fetch-Mode`. Node's `fetch` sends both. A
    browser sends the second only to loopback or under TLS, where no name can be rebound.
    """
    if b"origin" in headers:
        return headers[b"origin"]
    if method == b"POST" or b"accept-language" not in headers or b"sec-fetch-mode" in headers:
        return None
    host = headers.get(b"host", b"localhost").strip().lower()
    return None if _FIXED_HOST.fullmatch(host) else b"http://" + host
