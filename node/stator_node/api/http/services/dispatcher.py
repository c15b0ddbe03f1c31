"""Dispatches a request for another AWS service: size, signature, body, operation.

Asked by `request.py` about what names no operation of DynamoDB. Invariants: nothing is parsed
before its signature is verified, or, for the one operation without, before `UnauthenticatedLimit`
admits it; each service has a verifier of its own, so a signature for one opens no other; an
executor gets plain JSON, whatever the protocol.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from typing import Any, Final

import orjson

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    MissingAuthenticationTokenException,
    RequestEntityTooLargeException,
    SerializationException,
    UnknownOperationException,
)
from stator_node.api.http.response import Answer
from stator_node.api.http.services.cbor import CborDialect
from stator_node.api.http.services.definitions import SERVICES
from stator_node.api.http.services.dialect import Dialect, JsonDialect
from stator_node.api.http.services.form import FormDialect
from stator_node.api.http.services.rest import RestDialect
from stator_node.api.origins import Peer
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.sigv4_claim import Body, Headers, split_target
from stator_node.api.unauthenticated_limit import NOBODY, UnauthenticatedLimit
from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending, Tasks, answer_to

log = logging.getLogger(__name__)

BODY_BYTES_MAX: Final = 1024 * 1024
UNSIGNED_BYTES_MAX: Final = 48 * 1024
UNSIGNED_FIELDS_MAX: Final = 32


class ServiceDispatcher:
    def __init__(
        self,
        executor: Executor,
        verifier: SignatureVerifier,
        request_id: Callable[[], bytes],
        strangers: UnauthenticatedLimit,
        region: str,
    ) -> None:
        self._unauthenticated = strangers
        self._nobody = Caller("", verifier.account, region, principal=NOBODY)
        self._executor = executor
        self._request_id = request_id
        self._verifier_of = cache(lambda name: verifier.of_service(name))
        self._dialects: list[Dialect] = [
            *(JsonDialect(each) for each in SERVICES if each.target),
            *(CborDialect(each) for each in SERVICES if each.speaks_cbor),
            *(FormDialect(each) for each in SERVICES if each.version),
        ]
        self._tasks = Tasks()

    def take(
        self, method: bytes, url: bytes, headers: Headers, body: Body, peer: Peer
    ) -> Pending[Answer] | None:
        """Return the pending answer, which never fails, or None if it is for no service here."""
        path, beginning = split_target(url)[0], bytes(body[: BODY_BYTES_MAX + 1])
        for dialect in (RestDialect(method, url), *(self._dialects if method == b"POST" else ())):
            if dialect.is_spoken(path, headers, beginning):
                answer = self._answer(dialect, method, url, headers, beginning, peer)
                return self._tasks.start(answer)
        return None

    async def _answer(
        self, dialect: Dialect, method: bytes, url: bytes, headers: Headers, body: bytes, peer: Peer
    ) -> Answer:
        service, request_id = dialect.service, self._request_id()
        peer.receipt.request_id = request_id
        try:
            operation, result = await self._execute(dialect, method, url, headers, body, peer)
            answer = dialect.result(operation, result, request_id)
        except DynamoDBError as error:
            answer = dialect.failure(service.error(error), request_id)
        except Exception:
            log.exception("request %s, for %s, failed", request_id.decode(), service.name)
            internal = service.error(InternalServerError("Internal server error"))
            answer = dialect.failure(internal, request_id)
        return replace(answer, request_id=request_id)

    async def _execute(
        self, dialect: Dialect, method: bytes, url: bytes, headers: Headers, body: bytes, peer: Peer
    ) -> tuple[str, bytes]:
        service = dialect.service.name
        if isinstance(dialect, RestDialect):
            dialect.route()  # Who sends a function's code is told why not, however large it is.
        if len(body) > BODY_BYTES_MAX:
            raise RequestEntityTooLargeException(f"A request has at most {BODY_BYTES_MAX} bytes")
        unsigned = dialect.service.unsigned
        is_unsigned = unsigned and f"&Action={unsigned}&".encode() in b"&%b&" % body
        verify = self._verifier_of(service).verify
        caller = self._nobody if is_unsigned else verify(method, url, headers, body)
        caller = peer.calling(caller, headers.get(b"user-agent", b""))
        if is_unsigned:
            self._admit(caller, body)
        operation, members = dialect.read(split_target(url)[0], headers, body)
        if is_unsigned and operation != unsigned:
            raise MissingAuthenticationTokenException("Request is missing Authentication Token")
        name = f"{service}:{operation}"
        if name not in self._executor.operations:
            raise UnknownOperationException(f"Stator does not serve {name[:200]}")
        answer = self._executor.execute(name, _plain(members), caller)
        return operation, await answer_to(answer)

    def _admit(self, caller: Caller, body: bytes) -> None:
        if len(body) > UNSIGNED_BYTES_MAX or body.count(b"&") >= UNSIGNED_FIELDS_MAX:
            raise RequestEntityTooLargeException(
                f"This request has at most {UNSIGNED_BYTES_MAX} bytes and "
                f"{UNSIGNED_FIELDS_MAX} fields"
            )
        self._unauthenticated.admit(caller.origin.address, len(body))


def _plain(members: Any) -> dict[str, Any]:
    """Return the members as a supervisor or another Region would get them inside a message."""
    try:
        [[plain]] = orjson.loads(orjson.dumps([[members]]))
    except orjson.JSONEncodeError as error:
        raise SerializationException(f"The request cannot be read: {error}") from None
    if not isinstance(plain, dict):
        raise SerializationException("The request must be a structure")
    return plain
