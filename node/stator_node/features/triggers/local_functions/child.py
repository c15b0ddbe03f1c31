"""The program of a handler's process: `python child.py MODULE.HANDLER SOCKET`.

It loads the handler and says LOADED, then answers each EVENT. It needs only the standard library,
and ends with all that it has started when its standard input ends.
"""

from __future__ import annotations

import decimal
import fcntl
import importlib
import json
import logging
import os
import select
import signal
import struct
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, BinaryIO, Final

HEAD: Final = struct.Struct("!BI")  # a message's kind, and the length of what follows
EVENT: Final = 0  # a line of JSON with the arguments of `Context`, and then the event
LOADED, MISSING, BROKEN = 1, 2, 3  # The last two say why, and the process ends.
RESULT, ERROR = 4, 5
CHANGED: Final = 6  # instead of either: a source file has changed, and the process ends

Handler = Callable[[Any, "Context"], Any]


class Missing(Exception):
    """The module or its handler."""


class Context:
    """Lambda's."""

    identity = client_context = tenant_id = None

    def __init__(self, request_id: str, arn: str, deadline: float) -> None:
        self.aws_request_id, self.invoked_function_arn = request_id, arn
        self.function_name = os.environ["AWS_LAMBDA_FUNCTION_NAME"]
        self.function_version = os.environ["AWS_LAMBDA_FUNCTION_VERSION"]
        self.memory_limit_in_mb = os.environ["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"]
        self.log_group_name = os.environ["AWS_LAMBDA_LOG_GROUP_NAME"]
        self.log_stream_name = os.environ["AWS_LAMBDA_LOG_STREAM_NAME"]
        self._deadline = deadline

    def get_remaining_time_in_millis(self) -> int:
        return max(0, int(1000 * (self._deadline - time.time())))

    def log(self, text: object) -> None:
        print(text)


class Sources:
    """The loaded modules' files, without installed packages and the standard library."""

    def __init__(self) -> None:
        self._library = os.path.join(os.path.dirname(os.__file__), "")
        self._seen = set(sys.modules)
        self._versions: dict[str, int | None] = {}

    def note(self, since: float) -> None:
        """Those that are new. One that was written meanwhile may have been read before that."""
        for name in sys.modules.keys() - self._seen if len(sys.modules) > len(self._seen) else ():
            self._seen.add(name)
            path = str(getattr(sys.modules.get(name), "__file__", None) or "")
            if path and not path.startswith(self._library) and "-packages/" not in path:
                version = _version(path)
                self._versions[path] = 0 if since < (version or 0) / 1e9 < time.time() else version

    def have_changed(self) -> bool:
        return any(_version(path) != version for path, version in self._versions.items())


def _version(path: str) -> int | None:
    try:
        return os.stat(path).st_ctime_ns
    except OSError:
        return None


def main() -> None:
    _end_with_input()
    logging.basicConfig(format="[%(levelname)s] %(message)s")
    sys.dont_write_bytecode = True  # It may outlast a change within the same second.
    sys.path.insert(0, os.getcwd())
    channel = int(sys.argv[2])
    os.set_inheritable(channel, False)
    with open(channel, "rb", closefd=False) as events, open(channel, "wb") as answers:
        sources, began = Sources(), time.time()
        try:
            handler = _load(sys.argv[1])
        except Missing as error:
            _send(answers, MISSING, str(error).encode(errors="replace"))
            return
        except Exception as error:  # noqa: BLE001 - it is the user's code
            _print(error)
            _send(answers, BROKEN, f"{type(error).__name__}: {error}".encode(errors="replace"))
            return
        _send(answers, LOADED)
        while head := events.read(HEAD.size):
            context, _, event = events.read(HEAD.unpack(head)[1]).partition(b"\n")
            sources.note(began)
            if sources.have_changed():
                _send(answers, CHANGED)
                return
            began = time.time()
            _send(answers, *_call(handler, event, Context(*json.loads(context))))


def _end_with_input() -> None:
    """The handler itself gets an empty input."""
    parent = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)

    def wait() -> None:
        select.select([parent], [], [])  # A waiting read would hold SIGIO back.
        os.killpg(0, signal.SIGKILL)

    threading.Thread(target=wait, daemon=True).start()
    if sys.platform == "linux":  # SIGIO also ends a handler that never lets that thread run.
        fcntl.fcntl(parent, fcntl.F_SETOWN, -os.getpgrp())
        fcntl.fcntl(parent, fcntl.F_SETFL, os.O_ASYNC)


def _load(named: str) -> Handler:
    """Raises Missing, and whatever the module does."""
    module_name, _, name = named.rpartition(".")
    try:
        module = importlib.import_module(module_name)
    except ModuleNotFoundError as error:
        if f"{module_name}.".startswith(f"{error.name}."):
            raise Missing(
                f"there is no {module_name.replace('.', '/')}.py in {os.getcwd()}"
            ) from None
        raise Missing(f"{module_name} imports {error.name}, which {sys.executable} lacks") from None
    handler: Handler | None = getattr(module, name, None)
    if not callable(handler):
        raise Missing(f"{getattr(module, '__file__', None) or module_name} has no function {name}")
    return handler


def _call(handler: Handler, event: bytes, context: Context) -> tuple[int, bytes]:
    try:
        return RESULT, json.dumps(handler(json.loads(event), context), default=_number).encode()
    except Exception as error:  # noqa: BLE001 - it is the user's code
        _print(error)
        said = {"errorType": type(error).__name__, "errorMessage": str(error)}
        return ERROR, json.dumps(said, ensure_ascii=False).encode(errors="replace")


def _number(value: object) -> float:
    """boto3 gives numbers as decimals, and Lambda takes them."""
    if not isinstance(value, decimal.Decimal):
        raise TypeError(f"The handler has returned a {type(value).__name__}, which is no JSON")
    return int(value) if value == value.to_integral_value() else float(value)


def _print(error: Exception) -> None:
    """Without this program's own frame."""
    traceback.print_exception(
        error.with_traceback(error.__traceback__ and error.__traceback__.tb_next)
    )


def _send(answers: BinaryIO, kind: int, body: bytes = b"") -> None:
    answers.write(HEAD.pack(kind, len(body)) + body)
    answers.flush()


if __name__ == "__main__":
    main()
