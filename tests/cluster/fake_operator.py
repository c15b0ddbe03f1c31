"""A fake operator that keeps `Table` objects for a supervisor with `--tables-by-operator`."""

from __future__ import annotations

import json
import threading
import urllib.request
from typing import Any

from stator_core.features.operator_api.protocol import PROTOCOL_HEADER, PROTOCOL_VERSION

HEADERS = {PROTOCOL_HEADER: PROTOCOL_VERSION}


def claim(revision, **more):
    """What an operator claims for a spec whose losses a person has accepted."""
    names = {"namespace": "", "name": "object", "digest": "", "table_id": ""}
    return (
        names | {"revision": revision, "origin": "confirmed", "deletes": 0, "mirrored": {}} | more
    )


class FakeOperator:
    """What an operator does, with objects in memory: takes up what clients ask for."""

    def __init__(self, port: int, namespace: str = "") -> None:
        self._namespace = namespace
        self._address = f"http://127.0.0.1:{port}/v1/"
        self._ending = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self.objects: dict[str, dict[str, Any]] = {}

    def __enter__(self) -> FakeOperator:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ending.set()
        self._thread.join()

    def ask(self, method: str, path: str, **members: Any) -> Any:
        body = json.dumps(members).encode() if members else None
        request = urllib.request.Request(self._address + path, body, HEADERS, method=method)
        with urllib.request.urlopen(request, timeout=10) as answer:
            return json.load(answer)

    def put(self, name: str) -> None:
        """The object of a table as it is now."""
        spec = self.objects[name]
        table_id = (self.ask("GET", f"tables/{name}")["description"] or {}).get("TableId", "")
        seen = {"namespace": self._namespace, "table_id": table_id}
        spec = spec | {"claim": claim(spec["generation"], **seen)}
        self.ask("PUT", f"tables/{name}", uid=f"uid of {name}", **spec)

    def _run(self) -> None:
        while not self._ending.is_set():
            for ask in self.ask("GET", "asks?wait=1")["asks"]:
                self._take_up(ask)

    def _take_up(self, ask: dict[str, Any]) -> None:
        name, path = ask["name"], f"asks/{ask['id']}"
        if not self.ask("PUT", path)["is_carried_out"]:
            return
        if ask["after"] is None:
            del self.objects[name]
        else:
            before = self.objects.get(name, {"generation": 0})
            self.objects[name] = {"generation": before["generation"] + 1, "table": ask["after"]}
            self.put(name)
        self.ask("DELETE", path)
