"""Each cloud's client gets its own credentials, as they are now, and its endpoint."""

from __future__ import annotations

import asyncio
import http.server
import threading
from dataclasses import replace

import pytest

from stator_node.engine.object_store.bucket import (
    AccessRefused,
)
from stator_node.engine.object_store.clouds import client_of
from stator_node.engine.object_store.settings import beside, place_of
from stator_node.engine.object_store.store import open_store


@pytest.mark.parametrize(
    "scheme, credentials, signed",
    [
        ("gs", {"GOOGLE_BEARER_TOKEN": "t"}, "Bearer t"),
        (
            "az",
            {"AZURE_STORAGE_ACCOUNT_NAME": "a", "AZURE_STORAGE_ACCOUNT_KEY": "a2V5"},
            "SharedKey a:",
        ),
    ],
)
def test_the_other_clouds_get_their_credentials(scheme, credentials, signed, tmp_path):
    asked = []

    class Refusing(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append((self.path, self.headers["Authorization"]))
            self.send_error(403)

    for name, value in credentials.items():
        (tmp_path / name).write_text(value)
    with http.server.HTTPServer(("127.0.0.1", 0), Refusing) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        where = {"archive": f"{scheme}://b", "endpoint": f"http://127.0.0.1:{server.server_port}"}
        archive = open_store(replace(beside(tmp_path), credentials=tmp_path, **where)).archive
        with pytest.raises(AccessRefused):
            asyncio.run(archive.get("x"))

    ((path, authorization),) = asked
    assert path == "/b/x"
    assert authorization.startswith(signed)


def test_a_client_is_kept_until_its_credentials_change(tmp_path):
    place, settings = place_of("s3://b"), replace(beside(tmp_path), credentials=tmp_path)
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "GOOGLE_BEARER_TOKEN"):
        (tmp_path / name).write_text("first")
    first = client_of(place, settings)
    assert client_of(place, settings) is first

    (tmp_path / "AWS_ACCESS_KEY_ID").write_text("second\r\n", "utf-8-sig")  # as Windows saves it
    assert client_of(place, settings).config["access_key_id"] == "second"

    (tmp_path / "AWS_ACCESS_KEY_ID").write_text("third", "utf-16")
    assert client_of(place, settings).config["access_key_id"] == "third"

    (tmp_path / "AWS_ACCESS_KEY_ID").write_text("März", "cp1252")
    with pytest.raises(AccessRefused, match="AWS_ACCESS_KEY_ID, line 1: the byte 0xE4"):
        client_of(place, settings)
