"""Gives each local function its runner and listener, and binds its name to that."""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import Mapping
from functools import partial

from stator_node.features.triggers.flags import FunctionSettings, targets_of
from stator_node.features.triggers.functions import Functions
from stator_node.features.triggers.local_functions.handlers import Handlers
from stator_node.features.triggers.local_functions.listener import Listener
from stator_node.features.triggers.local_functions.runtime_api import Runtimes
from stator_node.roles.control import ControlRole


class LocalFunctions:
    """The local functions of a control role, which start and stop with it."""

    def __init__(self, role: ControlRole, bound: Functions) -> None:
        self._region = role.settings.region
        self._bound = bound
        self._handlers: dict[FunctionSettings, Handlers] = {}
        for each in targets_of(role.settings).functions:
            arn = f"arn:aws:lambda:{self._region}:{role.settings.account}:function:{each.name}"
            if each.handler:
                self._handlers[each] = Handlers(each, arn)
                listener = Listener(each, self._handlers[each])
            elif each.runtime_port:
                runtimes = Runtimes(each, arn)
                listener = Listener(each, runtimes, runtimes.routes())
            else:
                continue
            role.at_start(partial(self._open, each.name, listener))
            role.at_stop(listener.close)

    async def load(self, endpoint: str, *, takes_any_key: bool) -> None:
        """Load the handlers, once clients are served at `endpoint`. Raises CannotStart."""
        common = environment_of(os.environ, endpoint, self._region, takes_any_key=takes_any_key)
        starts = [it.start(common | of_lambda(each)) for each, it in self._handlers.items()]
        for failure in await asyncio.gather(*starts, return_exceptions=True):
            if failure is not None:
                raise failure

    async def _open(self, name: str, listener: Listener) -> None:
        self._bound.of_flags[name] = await listener.open()
        self._bound.on_changed()


def environment_of(
    own: Mapping[str, str], endpoint: str, region: str, *, takes_any_key: bool
) -> dict[str, str]:
    """Return a handler's environment: the server's without secrets, pointing SDKs at the server."""
    hidden = "STATOR_ACCESS_KEYS", "AWS_ENDPOINT_URL_DYNAMODB"
    kept = {name: value for name, value in own.items() if not name.startswith(hidden)}
    defaults = {"AWS_EC2_METADATA_DISABLED": "true"}
    if takes_any_key and not kept.keys() & {"AWS_ACCESS_KEY_ID", "AWS_PROFILE"}:
        defaults |= {"AWS_ACCESS_KEY_ID": "stator", "AWS_SECRET_ACCESS_KEY": "stator"}
    server = {"AWS_ENDPOINT_URL": endpoint, "AWS_REGION": region, "AWS_DEFAULT_REGION": region}
    return defaults | kept | server


def of_lambda(function: FunctionSettings) -> dict[str, str]:
    return {
        **dict(function.environment),
        "_HANDLER": function.handler,
        "LAMBDA_TASK_ROOT": os.path.abspath(function.folder),
        "AWS_EXECUTION_ENV": f"AWS_Lambda_python3.{sys.version_info.minor}",
        "AWS_LAMBDA_INITIALIZATION_TYPE": "on-demand",
        "AWS_LAMBDA_FUNCTION_NAME": function.name,
        "AWS_LAMBDA_FUNCTION_VERSION": "$LATEST",
        "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": "128",
        "AWS_LAMBDA_LOG_GROUP_NAME": f"/aws/lambda/{function.name}",
        "AWS_LAMBDA_LOG_STREAM_NAME": "stator",
    }
