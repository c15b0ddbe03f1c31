"""The client of a supervisor's operator API: JSON over HTTP, one request at a time.

In: the address of the supervisor's pod, as `supervisor_address` reads it off the pod, and what is
asked for; the supervisor's operator API, in the node package, says what may be. Out: the answer's
members; `SupervisorRefused` with the reason, where it says no, `SupervisorAway` where nobody
answers. The operator asks, the supervisor never does: so storage pods need no access to the
Kubernetes API. Used by `observe.py`, `apply.py` and every reconcile that a pool answers for.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from urllib.parse import quote

import aiohttp

from stator_core.evidence import Evidence
from stator_core.features.operator_api.protocol import PROTOCOL_HEADER, PROTOCOL_VERSION
from stator_core.json_types import Members
from stator_core.tls_verification import explained
from stator_operator import naming
from stator_operator.certificates.supervisor_tls import Identity, IdentityRefused, context_of
from stator_operator.kubernetes.kinds import Object, has_labels, is_live
from stator_operator.objects.supervisor import OPERATOR_PORT

ANSWER_SECONDS_MAX = 5.0
ANSWER_BYTES_MAX = 64 << 20


class SupervisorAway(Exception):
    """Nobody answered. Whether what was asked is done is open; asking again does it once."""


class SupervisorRefused(Exception):
    """The supervisor said no. `reason` is one word of its own, `message` says what to change."""

    def __init__(self, status: int, reason: str, message: str, asked: str = "") -> None:
        super().__init__(f"{asked}: {status} {reason}: {message}")
        self.status = status
        self.reason = reason
        self.message = message


@dataclass(frozen=True, slots=True)
class SupervisorAddress:
    """Where a pool's supervisor answers, and under which name, where it proves it."""

    host: str
    name: str
    port: int = OPERATOR_PORT
    identity: Identity | None = None  # what is shown there; None: both speak plainly
    pool: tuple[str, str] = ("", "")  # namespace, name
    pod: str = ""


def is_unborn(error: SupervisorAway | SupervisorRefused) -> bool:
    """Return whether a supervisor has said that it hears no storage node with an incarnation."""
    return isinstance(error, SupervisorRefused) and error.reason == "Unborn"


def supervisor_address(
    pod: Object | None, identity: Identity | None = None
) -> SupervisorAddress | None:
    """Return where the supervisor of this pod answers, or None if it does not run.

    An evicted pod goes on showing its address, which another pool's supervisor may have by now.
    One without `MIN_RELEASE` speaks another protocol, and is never asked.
    """
    if pod is None or not is_live(pod) or not has_labels(pod, naming.MIN_RELEASE):
        return None
    host = pod.get("status", {}).get("podIP")
    if not host:
        return None
    metadata = pod["metadata"]
    namespace, pool = metadata["namespace"], metadata["labels"][naming.POOL_LABEL]
    name = f"{naming.supervisor_name(pool)}.{namespace}.svc"
    return SupervisorAddress(
        host, name, OPERATOR_PORT, identity, (namespace, pool), metadata["name"]
    )


def path_of(collection: str, name: str) -> str:
    """Return the path of a table, a node or the like.

    Its name stays one segment, whatever it is.
    """
    return f"/v1/{collection}/{quote(name, safe='')}"


def reason_query(evidence: Evidence) -> str:
    """Return the query that brings the reason for a deletion into the pool's audit."""
    return "?reason=" + quote(f"{evidence.reason} ({type(evidence).__name__})")


class SupervisorClient:
    """Asks by HTTP. Made and closed by `operator_process.py`.

    `may_write`: asked before whatever changes something; see `kubernetes/api.py`.
    """

    def __init__(self, may_write: Callable[[], bool] = lambda: True) -> None:
        self._may_write = may_write
        self._session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True))

    async def close(self) -> None:
        await self._session.close()

    async def ask(
        self,
        address: SupervisorAddress,
        method: str,
        path: str,
        members: Members | None = None,
        *,
        seconds: float = ANSWER_SECONDS_MAX,
    ) -> Members:
        """Send a request to a `path` under `/v1/`, and return the answer.

        Raises SupervisorRefused and SupervisorAway.
        """
        host = f"[{address.host}]" if ":" in address.host else address.host
        asked = f"{method} {path} of {address.name}"
        if {".", ".."} & set(path.split("/")):  # aiohttp would follow them, quoted or not.
            raise SupervisorRefused(404, "NotFound", f"there is no {path}", asked)
        if method != "GET" and not self._may_write():
            raise SupervisorAway(f"{asked}: nothing was asked, another operator may be at work")
        scheme = "http" if address.identity is None else "https"
        try:
            tls = True if address.identity is None else context_of(address.identity)
            async with self._session.request(
                method,
                f"{scheme}://{host}:{address.port}{path}",
                data=None if members is None else json.dumps(members).encode(),
                headers={"Content-Type": "application/json", PROTOCOL_HEADER: PROTOCOL_VERSION},
                timeout=aiohttp.ClientTimeout(total=seconds),
                ssl=tls,
                server_hostname=None if address.identity is None else address.name,
            ) as answer:
                if (answer.content_length or 0) > ANSWER_BYTES_MAX:
                    raise SupervisorAway(f"{asked}: an answer of {answer.content_length} bytes")
                read = json.loads(await answer.read())
        except (aiohttp.ClientError, TimeoutError, OSError, ValueError, IdentityRefused) as error:
            raise SupervisorAway(explained(f"{asked}: {error!r}")) from error
        if not isinstance(read, dict):
            raise SupervisorAway(f"{asked}: the answer is no JSON object")
        if answer.status >= 400:
            reason, message = str(read.get("reason", "")), str(read.get("message", ""))
            raise SupervisorRefused(answer.status, reason, message, asked)
        return read
