"""The Kubernetes API: one request for each call, objects as dicts, refusals as exceptions.

In: kinds, names and objects, from those who look and those who write (`observe.py`, `apply.py` and
the others of the contract in `pyproject.toml`), never from a planner. Out: requests, and what the
API server answered. Nothing is tried again here: what may be done again, and when, the caller
knows. Every call but `create` may be made twice with the effect of one.

Requests are made by the `kubernetes` package's `ApiClient`, which takes any kind as a dict. Its
typed classes drop fields that they do not know, and its dynamic client writes a file.

Kubernetes: "Kubernetes API Concepts", "Server-Side Apply", "API-initiated Eviction".
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from typing import Final

import aiohttp
from kubernetes.aio.client import ApiClient
from kubernetes.aio.client.exceptions import ApiException, UnauthorizedException
from kubernetes.aio.client.rest import RESTResponse

from stator_core.tls_verification import explained
from stator_operator.kubernetes.connection import AUTHORIZATION, Connection
from stator_operator.kubernetes.errors import (
    Conflict,
    Gone,
    LeaseInDoubt,
    NotFound,
    Unavailable,
    error_of,
)
from stator_operator.kubernetes.kinds import KINDS, Kind, Object, kind_of

FIELD_MANAGER: Final = "stator-operator"
# Of a status another manager: its fields are not children's, and each owns what it wrote.
STATUS_FIELD_MANAGER: Final = "stator-operator-status"
REQUEST_SECONDS_MAX = 30.0
LIST_PAGE = 500
# A list that is too old to be continued is begun again; one that is always too old is given up.
LISTS_BEGUN_MAX = 3
APPLY_PATCH: Final = "application/apply-patch+yaml"  # JSON is YAML
MERGE_PATCH: Final = "application/merge-patch+json"
JSON: Final = "application/json"
KEY_SET: Final = "application/jwk-set+json"
METADATA: Final = f"{JSON};as=PartialObjectMetadata;g=meta.k8s.io;v=v1"


class KubernetesApi:
    """The API of one cluster. Made and closed by `operator_process.py`.

    `may_write`: asked before each write. A process that was frozen and wakes is kept by it from
    doing what it was about to do, while its successor is at work. `count_write` is told the kind
    of each object that is to be written.
    """

    def __init__(
        self,
        connection: Connection,
        may_write: Callable[[], bool] = lambda: True,
        count_write: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._connection = connection
        self._may_write = may_write
        self._count_write = count_write
        self._is_dry_run = False

    def dry_run(self) -> KubernetesApi:
        """Return a client whose writes are judged like any other, and change nothing."""
        client = KubernetesApi(self._connection, self._may_write)
        client._is_dry_run = True
        return client

    async def open(self) -> None:
        """Find the cluster now, and not at the first request. Raises NoCluster."""
        await self._connection.client()

    async def close(self) -> None:
        await self._connection.close()

    async def get(self, kind: str, namespace: str | None, name: str) -> Object | None:
        """Return an object, or None if there is none of that name. Raises ApiError.

        `namespace` is None for a kind that has no namespaces.
        """
        try:
            return await self._ask("GET", KINDS[kind].path(namespace, name))
        except NotFound:
            return None

    async def metadata(self, kind: str, namespace: str | None, name: str) -> Object | None:
        """Return an object's metadata, or None if it is missing. The API server sends no more.

        Raises ApiError.
        """
        try:
            found = await self._ask("GET", KINDS[kind].path(namespace, name), accept=METADATA)
        except NotFound:
            return None
        metadata: Object = found["metadata"]
        return metadata

    async def items(
        self,
        kind: str,
        namespace: str | None,
        labels: str = "",
        fields: str = "",
        kept: Callable[[Object], Object] = lambda body: body,
    ) -> list[Object]:
        """List the objects with these labels and fields, as of one moment. Raises ApiError.

        `kept` returns what is needed of each, if there are too many to hold whole.
        """
        selectors = {"labelSelector": labels, "fieldSelector": fields}
        query = {name: value for name, value in selectors.items() if value}
        for _ in range(LISTS_BEGUN_MAX - 1):
            with suppress(Gone):
                return [kept(each) async for each in self._pages(KINDS[kind], namespace, query)]
        return [kept(each) async for each in self._pages(KINDS[kind], namespace, query)]

    async def _pages(
        self, kind: Kind, namespace: str | None, selectors: dict[str, str]
    ) -> AsyncIterator[Object]:
        query = {"limit": str(LIST_PAGE), **selectors}
        while True:
            page = await self._ask("GET", kind.path(namespace), query)
            for item in page["items"]:
                # An item of a list does not say what it is: its list does.
                yield {"apiVersion": kind.api_version, "kind": kind.name, **item}
            following = page["metadata"].get("continue")
            if not following:
                return
            query["continue"] = following

    async def apply(self, body: Object) -> Object:
        """Apply `body` on the server's side, and return the resulting object.

        Raises ApiError; where the body says its uid or version, Conflict if it has another.
        """
        query = {"fieldManager": FIELD_MANAGER, "force": "true"}
        self._count_write(body["kind"])
        return await self._ask("PATCH", _path(body), query, body, APPLY_PATCH)

    async def apply_status(self, body: Object) -> Object:
        """Apply the body's status to its object, if that is still there. Raises ApiError.

        `metadata.uid` must be in the body, so that a status does not go to another object of the
        same name, nor make one.
        """
        assert "uid" in body["metadata"]
        query = {"fieldManager": STATUS_FIELD_MANAGER, "force": "true"}
        self._count_write(body["kind"])
        return await self._ask("PATCH", f"{_path(body)}/status", query, body, APPLY_PATCH)

    async def merge(self, kind: str, namespace: str, name: str, patch: Object) -> Object:
        """Change these members of an object (RFC 7386). Raises ApiError."""
        query = {"fieldManager": FIELD_MANAGER}
        path = KINDS[kind].path(namespace, name)
        self._count_write(kind)
        return await self._ask("PATCH", path, query, patch, MERGE_PATCH)

    async def merge_if_unchanged(self, body: Object, patch: Object) -> Object:
        """Change an object that was read as `body`. Raises Conflict if it has changed since."""
        own = body["metadata"]
        metadata = {**patch.get("metadata", {}), "resourceVersion": own["resourceVersion"]}
        guarded = {**patch, "metadata": metadata}
        return await self.merge(body["kind"], own["namespace"], own["name"], guarded)

    async def annotate(
        self, kind: str, namespace: str, name: str, uid: str, annotations: Mapping[str, str | None]
    ) -> None:
        """Annotate this very object, unless it is gone. None removes one. Raises ApiError."""
        patch = {"metadata": {"uid": uid, "annotations": annotations}}
        with suppress(NotFound, Conflict):
            await self.merge(kind, namespace, name, patch)

    async def create(self, body: Object) -> Object:
        """Make the object. Raises Conflict where there is one of that name, and ApiError."""
        metadata = body["metadata"]
        path = kind_of(body).path(metadata["namespace"])
        if body["kind"] != "Event":  # An Event only reports a change.
            self._count_write(body["kind"])
        return await self._ask("POST", path, {"fieldManager": FIELD_MANAGER}, body)

    async def replace(self, body: Object) -> Object:
        """Replace an object by this one. Raises Conflict if it has another version by now."""
        assert "resourceVersion" in body["metadata"]
        self._count_write(body["kind"])
        return await self._ask("PUT", _path(body), {"fieldManager": FIELD_MANAGER}, body)

    async def delete(
        self,
        kind: str,
        namespace: str,
        name: str,
        uid: str,
        *,
        orphan: bool = False,
        grace_seconds: int | None = None,
    ) -> None:
        """Delete the object with this uid, unless it is gone already. Raises ApiError.

        With `orphan`, its children stay. With `grace_seconds` 0, a pod goes although nobody has
        ended it.
        """
        options: Object = {
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "preconditions": {"uid": uid},
            "propagationPolicy": "Orphan" if orphan else "Background",
        }
        if self._is_dry_run:  # A deletion that has options ignores its query.
            options["dryRun"] = ["All"]
        if grace_seconds is not None:
            options["gracePeriodSeconds"] = grace_seconds
        self._count_write(kind)
        with suppress(NotFound, Conflict):
            await self._ask("DELETE", KINDS[kind].path(namespace, name), {}, options)

    async def evict(self, namespace: str, name: str, uid: str) -> None:
        """Evict the pod with this uid as far as budgets allow, unless it is gone already.

        Raises TooManyRequests where a budget does not allow it now, and ApiError.
        """
        body = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": {"name": name, "namespace": namespace},
            "deleteOptions": {"preconditions": {"uid": uid}},
        }
        self._count_write("Pod")
        with suppress(NotFound, Conflict):
            await self._ask("POST", f"{KINDS['Pod'].path(namespace, name)}/eviction", {}, body)

    async def knows(self, kind: str) -> bool:
        """Return whether the API server has this kind, and so its CRD. Raises ApiError."""
        wanted = KINDS[kind]
        try:
            found = await self._ask("GET", f"/apis/{wanted.api_version}")
        except NotFound:
            return False
        return any(each["name"] == wanted.plural for each in found["resources"])

    async def issuer(self) -> tuple[Object, Object]:
        """Return the OpenID configuration of service accounts' tokens, and its key set.

        Raises ApiError.

        Both come from the API server, wherever the configuration says that the keys are.
        """
        configuration = await self._ask("GET", "/.well-known/openid-configuration")
        return configuration, await self._ask("GET", "/openid/v1/jwks", accept=KEY_SET)

    async def _ask(
        self,
        method: str,
        path: str,
        query: dict[str, str] | None = None,
        body: Object | None = None,
        content_type: str = JSON,
        accept: str = JSON,
    ) -> Object:
        """Send a request, and return the answer's JSON. Raises ApiError."""
        asked = f"{method} {path}"
        if self._is_dry_run and method != "GET":
            query = {**(query or {}), "dryRun": "All"}
        client = await self._connection.client()
        request = await client.param_serialize(
            method,
            path,
            query_params=query,
            header_params={"Accept": accept, "Content-Type": content_type},
            body=body,
            auth_settings=[AUTHORIZATION],
        )
        # This is checked last, because getting a token may have taken a while.
        if method != "GET" and not self._may_write():
            raise LeaseInDoubt(0, "LeaseInDoubt", asked)
        try:
            answer = await client.call_api(*request, _request_timeout=REQUEST_SECONDS_MAX)
            await answer.read()
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            # The package has no types of its own for these.
            if isinstance(error, aiohttp.ClientSSLError):
                self._connection.refused()
            raise Unavailable(0, "NoAnswer", explained(f"{asked}: {error!r}")) from error
        return self._object_of(client, answer, asked)

    def _object_of(self, client: ApiClient, answer: RESTResponse, asked: str) -> Object:
        """Return the JSON object of an answer. Raises ApiError."""
        try:
            read: object = client.response_deserialize(answer, {"2XX": "object"}).data
        except ApiException as error:
            if isinstance(error, UnauthorizedException):
                self._connection.refused()
            raise error_of(error, asked) from error
        except (ValueError, LookupError) as error:
            raise Unavailable(answer.status, "NotJson", asked) from error
        if not isinstance(read, dict):
            raise Unavailable(answer.status, "NotJson", asked)
        return read


def _path(body: Object) -> str:
    metadata = body["metadata"]
    return kind_of(body).path(metadata.get("namespace"), metadata["name"])
