"""Writes through one `kubectl proxy`, for tests that make hundreds of them, on any cluster.

A kubectl for each would spend most of its time on reading schemas.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import socket
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlencode

from testbed.api import Refused
from testbed.kubectl import COMMAND_SECONDS, Kubectl, Object
from testbed.processes import Processes

APPLY_PATCH = "application/apply-patch+yaml"


class Proxy:
    def __init__(self, file: Path) -> None:
        self._file = file

    def write(self, method: str, path: str, body: Object, **options: str) -> Object:
        """What is stored then. A PATCH applies. Raises Refused, also for an unknown field."""
        query = urlencode({"fieldValidation": "Strict", "fieldManager": "test", **options})
        kind = APPLY_PATCH if method == "PATCH" else "application/json"
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(COMMAND_SECONDS)
            connection.sock.connect(str(self._file))
            connection.request(method, f"{path}?{query}", json.dumps(body), {"Content-Type": kind})
            answer = connection.getresponse()
            found: Object = json.load(answer)
        if answer.status >= 400:
            raise Refused(answer.status, found["message"])
        return found


@contextlib.contextmanager
def proxy_of(kubectl: Kubectl, folder: Path) -> Iterator[Proxy]:
    """It listens at a file in `folder`: a port would let the machine's other users in."""
    processes, file = Processes(folder), folder / "socket"
    try:
        processes.start("proxy", kubectl.command("proxy", f"--unix-socket={file}"))
        processes.wait_for(
            "proxy", "socket", lambda: "to serve" in processes.log("proxy"), COMMAND_SECONDS
        )
        yield Proxy(file)
    finally:
        processes.kill_all()
