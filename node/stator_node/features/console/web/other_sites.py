"""Keeps other sites from framing the console, posting to it, and rebinding a name to it."""

from __future__ import annotations

import ipaddress
from collections.abc import Collection, Mapping
from typing import Final
from urllib.parse import urlsplit

HEADERS: Final = {
    "Content-Security-Policy": (
        "default-src 'self'; frame-ancestors 'none'; form-action 'self'; base-uri 'none'"
    ),
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}


def refusal(method: str, headers: Mapping[str, str], names: Collection[str]) -> str | None:
    """Return why a request is not served, or None. `names` are the console's allowed hosts."""
    host, site = headers.get("Host", ""), headers.get("Sec-Fetch-Site")
    if not _is_own(host, names):
        return "The console is not served under this name. Start it with --allowed-host NAME."
    if site in ("same-origin", "none"):
        return None
    if method in ("GET", "HEAD"):
        is_link = site is None or headers.get("Sec-Fetch-Dest") == "document"
        return None if is_link else "Other sites may only link to the console."
    # Without TLS a browser sends Sec-Fetch-Site only to loopback, but Origin with every POST.
    is_own_page = site is None and headers.get("Origin", "").partition("://")[2] == host
    return None if is_own_page else "Only the console's own pages may post to it."


def _is_own(host: str, names: Collection[str]) -> bool:
    """Return whether a Host is allowed.

    Addresses and `localhost` are, as nobody can rebind them.
    """
    try:
        parts = urlsplit(f"//{host}")
        name, _ = parts.hostname or "", parts.port  # which must be a number
        return name == "localhost" or name in names or bool(ipaddress.ip_address(name))
    except ValueError:
        return False
