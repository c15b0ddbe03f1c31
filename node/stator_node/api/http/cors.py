"""Which web pages may call the API, by their origins. `web_pages.py` finds a request's page.

Every request is judged, and not only the preflight: a browser sends some requests without asking,
such as a form's POST, and those must not be carried out either.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Collection
from ipaddress import ip_address
from typing import Final

from stator_core.errors import AccessDeniedException
from stator_node.api.http.response import Answer
from stator_node.api.json_body import error_body
from stator_node.web_pages import NOT_LISTED

logger = logging.getLogger(__name__)

ANY: Final = "*"
LOOPBACK: Final = "localhost"
FILE: Final = "file://"  # as desktop programs such as NoSQL Workbench name themselves
NONE: Final = "none"
THIS_MACHINE: Final = (LOOPBACK, FILE)
REFUSALS_LOGGED_MAX: Final = 10
SHOWN_BYTES_MAX: Final = 200  # of an origin in the log
REFUSED: Final = Answer(403, error_body(AccessDeniedException(NOT_LISTED)))
# Browsers hide all other headers of an answer from scripts.
_EXPOSED: Final = (
    b"Access-Control-Expose-Headers: x-amzn-RequestId,x-amz-crc32,Content-Length,Date\r\n"
)
_ORIGIN: Final = re.compile(
    r"([a-z][a-z0-9+.-]*)://([a-z0-9_.-]+|\[[0-9a-f:.]+\])(?::([0-9]{1,5}))?"
)
_WEB_PORTS: Final = {"http": 80, "https": 443}


def origins_of(text: str) -> tuple[str, ...]:
    """Parse `--cors-origins` into origins as browsers write them. Raises ValueError."""
    if text.strip().lower() in ("", NONE):
        return ()
    return tuple([_entry(each.strip()) for each in text.split(",")])


class Cors:
    """The allowed origins of all ports of a process, as `origins_of` gives them."""

    def __init__(self, origins: Collection[str] = THIS_MACHINE) -> None:
        self.origins = tuple(origins)
        self._logged: set[bytes] = set()

    def admits(self, origin: bytes) -> bool:
        """Judge a request, and log what its server's owner should know."""
        shown = origin[:SHOWN_BYTES_MAX]
        if self._allows(origin):
            return True
        if len(self._logged) < REFUSALS_LOGGED_MAX and shown not in self._logged:
            self._logged.add(shown)
            logger.warning(
                "a web page of %a is refused, because --cors-origins does not name it%s",
                shown.decode("latin-1"),
                "; no more are logged" if len(self._logged) == REFUSALS_LOGGED_MAX else "",
            )
        return False

    def headers_for(self, origin: bytes) -> bytes:
        """Return the header lines that let this origin read an answer, or none if it is refused."""
        if ANY in self.origins:
            return b"Access-Control-Allow-Origin: *\r\n" + _EXPOSED
        if not self._allows(origin):
            return b""
        return b"Access-Control-Allow-Origin: %b\r\nVary: Origin\r\n%b" % (origin.strip(), _EXPOSED)

    def _allows(self, origin: bytes) -> bool:
        origins, text = self.origins, _text(origin)
        is_listed = text != LOOPBACK and text in origins
        return ANY in origins or is_listed or (LOOPBACK in origins and _is_loopback(origin))


def _entry(given: str) -> str:
    text = given.lower()
    if text in (ANY, LOOPBACK, FILE):
        return text
    found = _ORIGIN.fullmatch(text.removesuffix("/"))
    if found is None or int(found[3] or 0) > 65_535:
        raise ValueError(
            f"{given!r} is no origin. Write SCHEME://HOST or SCHEME://HOST:PORT, without a path "
            f"or a wildcard; or {LOOPBACK}, {FILE}, {ANY} or {NONE}"
        )
    scheme, host, port = found.groups()
    is_usual = port is None or int(port) == _WEB_PORTS.get(scheme)
    return f"{scheme}://{host}" if is_usual else f"{scheme}://{host}:{int(port)}"


def _text(origin: bytes) -> str:
    return origin.strip().lower().decode("latin-1")


def _is_loopback(origin: bytes) -> bool:
    """Return whether the page was served from the browser's own machine."""
    found = _ORIGIN.fullmatch(_text(origin))
    if found is None or found[1] not in _WEB_PORTS:
        return False
    host = found[2]
    if host == LOOPBACK or host.endswith(f".{LOOPBACK}"):  # Browsers never ask DNS for these.
        return True
    try:
        return ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return False
