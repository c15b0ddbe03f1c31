"""Calls views: refuses other sites, finds the user's key, and turns problems into pages."""

from __future__ import annotations

import asyncio
import logging
import math
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Final

import aiohttp
from aiohttp import web

from stator_node.api.access_key_forms import AccessKey
from stator_node.features.console.client.api import Api, Problem, Refused
from stator_node.features.console.web import other_sites, rendering
from stator_node.features.console.web.sessions import Sessions
from stator_node.features.console.web.visit import Routes, View, Visit, url

logger = logging.getLogger(__name__)

Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]

SIGN_IN: Final = "/sign-in"
SIGN_OUT: Final = "/sign-out"
ANY_KEY: Final = AccessKey("console", "any")  # An open server takes it.
OPEN_SECONDS: Final = 60.0  # So long it is believed that the server is open, or is not.
BODY_BYTES_MAX: Final = 64 * 2**20
_AGAIN: Final = "Sign in again, in another tab. This one keeps your input."


class SignInNeeded(Problem):
    status = 401


def cookie_of(request: web.Request) -> str:
    """Return the cookie's name. It has the port, since browsers share cookies among ports."""
    return f"stator-console-{request.url.port}"


class Console:
    """The console's web application. It answers to `names`, to addresses and to `localhost`."""

    def __init__(
        self, http: aiohttp.ClientSession, endpoint: str, region: str, names: Collection[str]
    ) -> None:
        self._anybody = Api(http, endpoint, region, ANY_KEY)
        self._names = names
        self._templates = rendering.environment()
        self._sessions = Sessions(time.monotonic)
        self._is_open, self._asked_at = False, -math.inf

    def application(self, routes: Routes) -> web.Application:
        made = web.Application(middlewares=[self._guard], client_max_size=BODY_BYTES_MAX)
        made.on_response_prepare.append(_add_headers)
        made.cleanup_ctx.append(self._compiling)
        for prefix in (rendering.STATIC_URL, "/static"):  # Probes ask for the second.
            made.router.add_static(prefix, rendering.STATIC)
        for method, path, view in (*routes, ("GET", "/{rest:.*}", _no_page)):
            made.router.add_route(method, path, partial(self._serve, view))
        return made

    async def _compiling(self, _: web.Application) -> AsyncIterator[None]:
        task = asyncio.create_task(rendering.compile_all(self._templates))
        yield
        task.cancel()

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        if (why := other_sites.refusal(request.method, request.headers, self._names)) is not None:
            return web.Response(status=403, text=why)
        return await handler(request)

    async def _serve(self, view: View, request: web.Request) -> web.StreamResponse:
        key = self._sessions.key_of(request.cookies.get(cookie_of(request), ""))
        api = replace(self._anybody, key=key or ANY_KEY)
        visit = Visit(request, api, request.query, self._templates, self._sessions, key is not None)
        try:
            needs_key = key is None and request.path not in (SIGN_IN, SIGN_OUT)
            if needs_key and not await self._is_server_open():
                raise SignInNeeded(f"Your session has ended. {_AGAIN}")
            if request.method == "POST":
                await _read_form(visit)
            return await view(visit)
        except Problem as problem:
            return self._show(visit, problem)
        except web.HTTPException, ConnectionError:
            raise
        except Exception:
            logger.exception("%s failed", view.__name__)
            return self._show(visit, _Bug("The console has a bug here. Its log has the trace."))

    def _show(self, visit: Visit, problem: Problem) -> web.Response:
        request = visit.request
        if isinstance(problem, Refused) and problem.is_bad_key and request.path != SIGN_IN:
            self._sessions.end(request.cookies.get(cookie_of(request), ""))
            self._asked_at = -math.inf
            problem = SignInNeeded(f"The server no longer takes your key. {_AGAIN}")
        if isinstance(problem, SignInNeeded) and not visit.is_by_script:
            wanted = request.raw_path if request.method == "GET" else None
            return visit.done(url("sign-in", next=wanted))
        template = "problem.html" if visit.is_by_script else "problem_page.html"
        return visit.page(template, status=problem.status, problem=problem)

    async def _is_server_open(self) -> bool:
        """Return whether the server accepts any key.

        The server judges every request anyway, so this only spares people a refusal.
        """
        if time.monotonic() - self._asked_at > OPEN_SECONDS:
            try:
                await self._anybody("sts:GetCallerIdentity")
                self._is_open = True
            except Refused as refused:
                if not refused.is_bad_key:
                    raise
                self._is_open = False
            self._asked_at = time.monotonic()
        return self._is_open


class _Bug(Problem):
    status = 500


class _NoPage(Problem):
    status = 404


async def _no_page(_: Visit) -> web.Response:
    raise _NoPage("There is no such page.")


async def _read_form(visit: Visit) -> None:
    request = visit.request
    if request.path in (SIGN_IN, SIGN_OUT):  # Who has no key yet may not send much.
        request = request.clone(client_max_size=64 * 2**10)
    try:
        visit.fields = await request.post()
    except web.HTTPRequestEntityTooLarge:
        raise Problem(f"This form takes at most {request.client_max_size >> 10:,} KB.") from None
    except ValueError, LookupError:
        raise Problem("The form cannot be read.") from None


async def _add_headers(request: web.Request, response: web.StreamResponse) -> None:
    response.headers.update(other_sites.HEADERS)
    is_kept = request.path.startswith(f"{rendering.STATIC_URL}/") and response.status < 400
    response.headers["Cache-Control"] = "max-age=31536000, immutable" if is_kept else "no-store"
