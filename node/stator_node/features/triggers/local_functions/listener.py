"""The loopback port of one local function, where deliverers call it as they would any other.

So the storage processes of `--zones 3` reach it too. Invoke needs a secret that only its `Target`
has. The Runtime API has no secret, so every request that may be a web page's is refused.
"""

from __future__ import annotations

import hmac
import secrets
from collections.abc import Iterable
from typing import Final

from aiohttp import web
from aiohttp.typedefs import Handler

from stator_core.features.triggers.trigger import Target
from stator_core.model.sizes import CHANGE_BYTES_MAX
from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.handlers import LOAD_SECONDS
from stator_node.features.triggers.local_functions.invocations import NotRun, Runner
from stator_node.features.triggers.targets import invoke
from stator_node.features.triggers.targets.posts import (
    ANSWER_BYTES_MAX,
    ARN_HEADER,
    ERROR_HEADER,
    LOCAL_HEADER,
)
from stator_node.roles.role import CannotStart

HOST: Final = "127.0.0.1"
HOST_NAMES: Final = (HOST, "localhost", "host.docker.internal")
SECRET_HEADER: Final = "X-Stator-Function-Secret"
REQUEST_BYTES_MAX: Final = CHANGE_BYTES_MAX + ANSWER_BYTES_MAX  # one record and a window's state
SPARE_SECONDS: Final = 5.0
CLOSE_SECONDS: Final = 0.1


class Listener:
    """Serves Invoke for one function, and also the given `routes`."""

    def __init__(
        self, function: FunctionSettings, runner: Runner, routes: Iterable[web.RouteDef] = ()
    ) -> None:
        self._function = function
        self._runner = runner
        self._secret = secrets.token_urlsafe()
        self._path = invoke.path_of(function.name)
        application = web.Application(middlewares=[_no_browser], client_max_size=REQUEST_BYTES_MAX)
        application.add_routes([web.post(self._path, self._invoke), *routes])
        self._server = web.AppRunner(
            application, access_log=None, handler_cancellation=True, shutdown_timeout=CLOSE_SECONDS
        )

    async def open(self) -> Target:
        """Start listening, and return the function's target. Raises CannotStart.

        The target's timeout leaves the runner time to wait, load and run, because the runner
        enforces the deadline itself.
        """
        function = self._function
        await self._server.setup()
        try:
            await web.TCPSite(self._server, HOST, function.runtime_port).start()
        except OSError as error:
            where = f"{HOST}:{function.runtime_port} (--function {function.name})"
            raise CannotStart(f"cannot listen on {where}: {error}") from error
        url = f"http://{HOST}:{self._server.addresses[0][1]}{self._path}"
        seconds = 2 * function.timeout_seconds + LOAD_SECONDS + SPARE_SECONDS
        headers = {SECRET_HEADER: self._secret}
        return Target(url, "invoke", seconds, headers, function.concurrency, function.limit)

    async def close(self) -> None:
        await self._runner.close()
        await self._server.cleanup()

    async def _invoke(self, request: web.Request) -> web.Response:
        given = request.headers.get(SECRET_HEADER, "").encode(errors="replace")
        if not hmac.compare_digest(given, self._secret.encode()):
            return web.json_response({"message": "Only triggers call this function"}, status=403)
        arn, headers = request.headers.get(ARN_HEADER, ""), {LOCAL_HEADER: self._function.name}
        try:
            result = await self._runner.invoke(await request.read(), arn)
        except NotRun as error:
            return web.json_response({"message": str(error)}, status=503, headers=headers)
        if result.is_error:
            headers[ERROR_HEADER] = "Unhandled"
        return web.Response(body=result.body, headers=headers, content_type="application/json")


@web.middleware
async def _no_browser(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Refuse requests from browsers.

    A page's own host name may resolve to this port. Node's `fetch` sends Sec-Fetch-Mode, but not
    -Site.
    """
    host = request.headers.get("Host", HOST).partition(":")[0].lower()
    if host not in HOST_NAMES or "Origin" in request.headers or "Sec-Fetch-Site" in request.headers:
        said = f"Browsers are not served, and the host must be one of {', '.join(HOST_NAMES)}"
        return web.json_response({"message": said}, status=403)
    return await handler(request)
