"""Sends HTTP requests and waits for their answers, for commands and for threads.

It follows no redirect and never retries: only the caller knows whether a request may be repeated.
Code on an event loop uses aiohttp instead, with a `client_context` from here.
"""

from __future__ import annotations

import http.client
import logging
import ssl
from collections.abc import Mapping
from contextlib import closing
from typing import Any, NamedTuple
from urllib.parse import unquote, urlsplit
from urllib.request import getproxies, proxy_bypass

import urllib3
from urllib3.exceptions import HTTPError, LocationValueError, SSLError

from stator_core.tls_verification import verify_flags

# Its warning about a malformed header quotes the URL, which may be signed.
logging.getLogger("urllib3.connection").setLevel(logging.ERROR)


class Response(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes


def client_context(file: str | None = None, text: str | None = None) -> ssl.SSLContext:
    """Trust the authorities in this file or text, or else the system's. Raises OSError."""
    context = empty_context()
    if file or text:
        context.load_verify_locations(file, cadata=text)
    else:
        context.load_default_certs()
    return context


def empty_context() -> ssl.SSLContext:
    """Return a client's context that trusts nobody until authorities are loaded into it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags = verify_flags(context.verify_flags)
    context.set_alpn_protocols(["http/1.1"])
    return context


class HttpClient:
    """Keeps connections to one URL. Threads may share it.

    `uses_proxy` obeys HTTP_PROXY and its like. `options` are those of urllib3's connection pools.
    """

    def __init__(self, url: str, *, uses_proxy: bool, **options: Any) -> None:
        """Raises urllib3's HTTPError."""
        parts = urlsplit(url)
        proxy = uses_proxy and not proxy_bypass(parts.netloc) and getproxies().get(parts.scheme)
        self._url = url
        self._pools = _proxied(proxy, options) if proxy else urllib3.PoolManager(**options)

    def send(
        self,
        method: str,
        body: bytes | None,
        headers: Mapping[str, Any],
        bytes_max: int | None = None,
    ) -> Response:
        """Return the answer, whatever its status. Raises urllib3's HTTPError.

        The body is cut off at `bytes_max`.
        """
        answer = self._pools.urlopen(
            method,
            self._url,
            body=body,
            headers=headers,
            redirect=False,
            retries=False,
            preload_content=False,
        )
        with closing(answer):  # This ends the connection only if some of the body is unread.
            return Response(answer.status, answer.headers, answer.read(bytes_max))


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
    """Send one request on a new connection. Raises OSError, also after `seconds` of silence."""
    if (scheme := urlsplit(url).scheme) == "https":
        tls = tls or client_context()
    elif scheme != "http":
        raise OSError(f"unknown url type: {scheme}")
    try:
        client = HttpClient(url, uses_proxy=uses_proxy, timeout=seconds, ssl_context=tls)
        return client.send(method, body, {**(headers or {}), "connection": "close"}, bytes_max)
    except HTTPError as error:
        raise _cause_of(error) from None


def _proxied(proxy: str, options: dict[str, Any]) -> urllib3.PoolManager:
    url = urllib3.util.parse_url(proxy if "://" in proxy else f"http://{proxy}")
    # urllib3 encodes with Latin-1, so the proxy gets the bytes that the URL stands for.
    headers = urllib3.make_headers(proxy_basic_auth=url.auth and unquote(url.auth, "latin-1"))
    if url.scheme == "https":  # urllib3 would verify the proxy itself by this Python's default.
        try:
            options = options | {"proxy_ssl_context": client_context(options.get("ca_certs"))}
        except OSError as error:
            raise SSLError(error) from None
    return urllib3.ProxyManager(url._replace(auth=None).url, proxy_headers=headers, **options)


def _cause_of(error: BaseException) -> OSError:
    """Find the error that urllib3 has wrapped. Its own texts may quote a signed URL."""
    if isinstance(error, LocationValueError | http.client.InvalidURL):
        return OSError("its URL is not valid")
    if not isinstance(error, http.client.HTTPException):
        if isinstance(error, OSError):
            return error
        for each in (error.__cause__, *error.args):
            if isinstance(each, Exception):
                return _cause_of(each)
    return OSError(f"its answer broke off ({type(error).__name__})")
