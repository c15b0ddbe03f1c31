"""Asks a console by HTTP as its own pages do, without a browser."""

from __future__ import annotations

import html
import http.client
import json
import re
from contextlib import closing
from dataclasses import dataclass
from http.cookies import SimpleCookie
from urllib.parse import urlencode, urlsplit

from support.blackbox import ANSWER_SECONDS


@dataclass(frozen=True)
class Shown:
    status: int
    headers: http.client.HTTPMessage
    html: str

    @property
    def text(self) -> str:
        """Without tags, and with single spaces."""
        return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", self.html)).split())

    @property
    def location(self) -> str:
        """Where `Visit.done` leads."""
        assert self.status in (200, 303), self.text
        return self.headers["Location"] or json.loads(self.html)["location"]

    def link(self, name: str) -> str:
        """Where the first link of this text leads."""
        found = re.search(rf'href="([^"]*)"[^>]*>\s*{re.escape(name)}\s*</a>', self.html)
        assert found, f"no link {name} in {self.text}"
        return html.unescape(found[1])


class Visitor:
    """It keeps cookies, and follows no redirect."""

    def __init__(self, url: str) -> None:
        self.url, self.cookies = url, {}

    def get(self, path: str, /, **query) -> Shown:
        return self.send("GET", f"{path}?{urlencode(query, doseq=True)}" if query else path)

    def post(self, path: str, /, **fields) -> Shown:
        """As `console.js` sends a form."""
        kind = "application/x-www-form-urlencoded"
        headers = {"Content-Type": kind, "Origin": self.url, "X-Console": "1"}
        return self.send("POST", path, urlencode(fields, doseq=True).encode(), headers)

    def sign_in(self, name: str, secret: str, token: str = "") -> Visitor:
        assert self.post("/sign-in", id=name, secret=secret, token=token).location == "/"
        return self

    def send(self, method: str, path: str, body: bytes | None = None, headers=None) -> Shown:
        cookies = "; ".join(f"{name}={value}" for name, value in self.cookies.items() if value)
        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=ANSWER_SECONDS)
        with closing(connection):
            connection.request(method, path, body, {"Cookie": cookies, **(headers or {})})
            response = connection.getresponse()
            shown = Shown(response.status, response.headers, response.read().decode())
        given = SimpleCookie(shown.headers["Set-Cookie"] or "")
        self.cookies |= {name: each.value for name, each in given.items()}
        return shown
