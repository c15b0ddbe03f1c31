"""The plain forms of `kubectl get`, answered without a process: tests ask them again and again.

kubectl takes a tenth of a second of a processor each time, and a test that waits with it takes a
whole processor from the cluster that it waits for. Used by kubectl.py on clusters of our own.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any
from urllib.parse import urlencode

from testbed.api import Api, Refused

Object = dict[str, Any]

AGAIN_SECONDS = 0.4  # the same question waits so long for its next answer, which is a fresh one
SELECTORS = {"--selector": "labelSelector", "--field-selector": "fieldSelector"}
# What tests wait for, by the API that serves it. All of it lies in namespaces.
RESOURCES = {
    "/api/v1": ("pods", "persistentvolumeclaims", "secrets", "services", "events"),
    "/apis/apps/v1": ("statefulsets", "deployments"),
    "/apis/policy/v1": ("poddisruptionbudgets",),
    "/apis/networking.k8s.io/v1": ("networkpolicies",),
    "/apis/stator.dev/v1alpha1": (
        "storagepools",
        "tables",
        "partitions",
        "globaltables",
        "backups",
    ),
}
PATHS = {
    word: f"{api}/namespaces/{{}}/{plural}"
    for api, plurals in RESOURCES.items()
    for plural in plurals
    for word in (plural, plural.removesuffix("s"))
}
PATHS["pvc"] = PATHS["persistentvolumeclaims"]


class Reader:
    """Reads objects as the administrator."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._answered: dict[tuple[str, ...], float] = {}

    def get(self, *words: str) -> Object | None:
        """What kubectl would print. None where it has to be asked: other words, and all errors."""
        paths = _paths(words)
        if not paths:
            return None
        time.sleep(max(0.0, self._answered.get(words, 0.0) + AGAIN_SECONDS - time.monotonic()))
        try:
            answers = [self._api.request("GET", path) for path in paths]
        except Refused, OSError, ValueError:
            return None
        finally:
            self._answered[words] = time.monotonic()
        if "items" not in answers[0]:
            return _shown(answers[0], answers[0])
        return {"items": [_shown(each, answer) for answer in answers for each in answer["items"]]}


def _paths(words: Sequence[str]) -> list[str]:
    """Of `KIND NAME` or `KIND,KIND…`, with a namespace and selectors. Else none."""
    kinds, *names = [word for word in words if not word.startswith("-")] or [""]
    options = dict(word.partition("=")[::2] for word in words if word.startswith("-"))
    namespace = options.pop("--namespace", "")
    asked = [kinds] if names else kinds.split(",")
    is_known = set(asked) <= set(PATHS) and set(options) <= set(SELECTORS)
    if not (is_known and namespace and all(options.values()) and len(names) <= 1):
        return []
    query = urlencode({SELECTORS[option]: value for option, value in options.items()})
    return ["/".join([PATHS[kind].format(namespace), *names]) + f"?{query}" for kind in asked]


def _shown(found: Object, answer: Object) -> Object:
    found["metadata"].pop("managedFields", None)
    return {"apiVersion": answer["apiVersion"], "kind": answer["kind"].removesuffix("List")} | found
