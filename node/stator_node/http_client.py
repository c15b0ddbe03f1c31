"""Sends one HTTP request and waits for its answer, for commands and for threads.

It follows no redirect and never retries: only the caller knows whether a request may be repeated.
Code on an event loop uses aiohttp instead, and `stator migrate` needs urllib3's kept connections.
"""

from __future__ import annotations

import http.client
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from typing import Any, NamedTuple


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes


def fetch(
    method: str,
    url: str,
    seconds: float,
    body: bytes | None = None,
    headers: Mapping[str, Any] | None = None,
    *,
    tls: ssl.SSLContext | None = None,
    uses_proxy: bool = False,
    bytes_max: int | None = None,
) -> Response:
    """Return the answer, whatever its status. Raises OSError, also after `seconds` of silence.

    `uses_proxy` obeys HTTP_PROXY and its like. The body is cut off at `bytes_max`.
    """
    opener = urllib.request.OpenerDirector()  # without the handlers for redirects, errors and files
    opener.add_handler(urllib.request.ProxyHandler(None if uses_proxy else {}))
    opener.add_handler(urllib.request.HTTPHandler())
    opener.add_handler(urllib.request.HTTPSHandler(context=tls))
    opener.add_handler(urllib.request.UnknownHandler())
    request = urllib.request.Request(url, body, dict(headers or {}), method=method)
    try:
        with opener.open(request, timeout=seconds) as answer:
            return Response(answer.status, answer.headers, answer.read(bytes_max))
    except urllib.error.URLError as error:
        raise (error.reason if isinstance(error.reason, OSError) else error) from None
    except http.client.InvalidURL:  # Its text may quote a signed URL.
        raise OSError("its URL is not valid") from None
    except http.client.HTTPException as error:
        raise OSError(f"its answer broke off ({type(error).__name__})") from None
