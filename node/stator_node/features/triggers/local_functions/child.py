"""The program of a handler's process: `python child.py MODULE.HANDLER SOCKET`.

It loads the handler and says LOADED, then answers each EVENT. It needs only the standard library,
and ends with all that it has started when its standard input ends. What a handler sees and may
answer is as under Lambda's `awslambdaric`, which is not installed with Stator because it is made
for Linux. The tests compare the two.
"""

from __future__ import annotations

import decimal
import fcntl
import importlib
import importlib.machinery
import importlib.util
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
from types import ModuleType
from typing import Any, BinaryIO, Final

HEAD: Final = struct.Struct("!BI")  # a message's kind, and the length of what follows
EVENT: Final = 0  # a line of JSON (trace id, request id, ARN, deadline), and then the event
LOADED, MISSING, BROKEN = 1, 2, 3  # The last two say why, and the process ends.
RESULT, ERROR = 4, 5
CHANGED: Final = 6  # instead of either: a source file has changed, and the process ends

Handler = Callable[[Any, "LambdaContext"], Any]


class Missing(Exception):
    """The module or its handler does not exist."""


class CognitoIdentity:
    """An empty Cognito identity. A stream's event has none, but handlers read its members."""

    cognito_identity_id = cognito_identity_pool_id = None

    def __repr__(self) -> str:
        return "CognitoIdentity([cognito_identity_id=None,cognito_identity_pool_id=None])"


class LambdaContext:
    def __init__(self, request_id: str, arn: str, deadline: float) -> None:
        self.aws_request_id = request_id
        self.log_group_name = os.environ.get("AWS_LAMBDA_LOG_GROUP_NAME")
        self.log_stream_name = os.environ.get("AWS_LAMBDA_LOG_STREAM_NAME")
        self.function_name = os.environ.get("AWS_LAMBDA_FUNCTION_NAME")
        self.memory_limit_in_mb = os.environ.get("AWS_LAMBDA_FUNCTION_MEMORY_SIZE")
        self.function_version = os.environ.get("AWS_LAMBDA_FUNCTION_VERSION")
        self.invoked_function_arn = arn
        self.client_context = None
        self.identity = CognitoIdentity()
        self.tenant_id = None
        self._deadline = deadline

    def get_remaining_time_in_millis(self) -> int:
        return max(0, int(1000 * (self._deadline - time.time())))

    def w3c(self) -> dict[str, str]:
        """Return the caller's trace context, which is empty for a stream."""
        return {}

    def log(self, msg: object) -> None:
        sys.stdout.write(str(msg))

    def __repr__(self) -> str:
        shown = (f"{name}={it}" for name, it in vars(self).items() if not name.startswith("_"))
        return f"LambdaContext([{','.join(shown)}])"


class RequestFilter(logging.Filter):
    """Gives each log record the members that formats written for Lambda use."""

    request_id = ""

    def filter(self, record: logging.LogRecord) -> bool:
        record.aws_request_id, record.tenant_id = self.request_id, None
        return True


class JsonFormatter(logging.Formatter):
    """Formats logs for AWS_LAMBDA_LOG_FORMAT=JSON. A record's `extra` becomes further members."""

    _USUAL: Final = frozenset((*vars(logging.makeLogRecord({})), "aws_request_id", "tenant_id"))

    def format(self, record: logging.LogRecord) -> str:
        is_object = isinstance(record.msg, dict) and not record.args
        _, error, trace = record.exc_info or (None, None, None)
        members = {
            "timestamp": self.formatTime(record, "%Y-%m-%dT%H:%M:%SZ"),
            "level": record.levelname,
            "message": record.msg if is_object else record.getMessage(),
            "logger": record.name,
            "stackTrace": error and traceback.format_tb(trace),
            "errorType": error and type(error).__name__,
            "errorMessage": error and str(error),
            "requestId": getattr(record, "aws_request_id", None),
            "location": error and f"{record.pathname}:{record.funcName}:{record.lineno}",
        }
        for name, value in vars(record).items():
            if name not in self._USUAL:
                members.setdefault(name, value)
        shown = {name: value for name, value in members.items() if value is not None}
        return json.dumps(shown, ensure_ascii=False, default=str)


class Sources:
    """The loaded modules' files, without installed packages and the standard library."""

    def __init__(self) -> None:
        self._library = os.path.join(os.path.dirname(os.__file__), "")
        self._seen = set(sys.modules)
        self._versions: dict[str, int | None] = {}

    def note(self, since: float) -> None:
        """Note the files of newly loaded modules.

        One that was written after `since` counts as changed, because it may have been read before
        that.
        """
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
    log = _begin_logging()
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
            os.environ["_X_AMZN_TRACE_ID"], log.request_id, arn, deadline = json.loads(context)
            _send(answers, *_call(handler, event, LambdaContext(log.request_id, arn, deadline)))


def _end_with_input() -> None:
    """Kill this process group when the parent closes its input. The handler gets an empty input."""
    parent = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)

    def wait() -> None:
        select.select([parent], [], [])  # A waiting read would hold SIGIO back.
        os.killpg(0, signal.SIGKILL)

    threading.Thread(target=wait, daemon=True).start()
    if sys.platform == "linux":  # SIGIO also ends a handler that never lets that thread run.
        fcntl.fcntl(parent, fcntl.F_SETOWN, -os.getpgrp())
        fcntl.fcntl(parent, fcntl.F_SETFL, os.O_ASYNC)


def _begin_logging() -> RequestFilter:
    logging.Formatter.converter = time.gmtime
    handler, requests = logging.StreamHandler(sys.stdout), RequestFilter()
    handler.addFilter(requests)
    if os.environ.get("AWS_LAMBDA_LOG_FORMAT", "").upper() == "JSON":
        handler.setFormatter(JsonFormatter())
    else:
        line = "[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s"
        handler.setFormatter(logging.Formatter(line, "%Y-%m-%dT%H:%M:%S"))
    logging.root.addHandler(handler)
    level = os.environ.get("AWS_LAMBDA_LOG_LEVEL", "").upper().replace("TRACE", "DEBUG")
    logging.root.setLevel(logging.getLevelNamesMapping().get(level, logging.WARNING))
    return requests


def _load(named: str) -> Handler:
    """Import a handler. Raises Missing, or whatever its module raises."""
    module_name, _, name = named.rpartition(".")
    try:
        module = _import(module_name)
    except ModuleNotFoundError as error:
        *folders, last = module_name.split(".")
        is_own = f"{module_name}.".startswith(f"{error.name}.") or error.name == last
        if is_own and not _has_module(os.path.join(os.getcwd(), *folders), last):
            file = f"{module_name.replace('.', '/')}.py"
            raise Missing(f"there is no {file} in {os.getcwd()}") from None
        said = f"{module_name} imports {error.name}, which {sys.executable} lacks"
        raise ModuleNotFoundError(said) from error
    handler: Handler | None = getattr(module, name, None)
    if not callable(handler):
        raise Missing(f"{getattr(module, '__file__', None) or module_name} has no function {name}")
    return handler


def _import(module_name: str) -> ModuleType:
    """Import a module below the current directory, so that it finds the files beside it.

    At Lambda, either the current directory or the module's own may be the root of the code. Both
    are put on the path, because the name does not tell which.
    """
    *folders, name = module_name.split(".")
    folder = os.path.join(os.getcwd(), *folders)
    if not folders or not _has_module(folder, name):
        return importlib.import_module(module_name)
    top = importlib.util.find_spec(folders[0])
    is_found = top and os.path.abspath(folders[0]) in (top.submodule_search_locations or ())
    if is_found and os.path.exists(os.path.join(folder, "__init__.py")):
        sys.path.append(folder)  # Last, or a package's `email.py` would hide the library's.
        return importlib.import_module(module_name)
    # A library or a file beside the module may have the directory's name. It is no package then.
    if is_found and (folders[0] == name or not _has_module(folder, folders[0])):
        importlib.import_module(".".join(folders))
        name = module_name
    sys.path.insert(0, folder)
    return importlib.import_module(name)


def _has_module(folder: str, name: str) -> bool:
    return importlib.machinery.PathFinder.find_spec(name, [folder]) is not None


def _call(handler: Handler, event: bytes, context: LambdaContext) -> tuple[int, bytes]:
    request_id = context.aws_request_id
    try:
        result = handler(json.loads(event), context)
    except Exception as error:  # noqa: BLE001 - it is the user's code
        frames = traceback.extract_tb(error.__traceback__)[1:]
        trace = traceback.format_list(
            [(it.filename, it.lineno or 0, it.name, it.line) for it in frames]
        )
        _print(error)
        return _error(type(error).__name__, str(error), request_id, trace)
    try:
        return RESULT, result if isinstance(result, bytes) else _json(result, set()).encode()
    except Exception as error:  # noqa: BLE001 - the result's own methods run
        message = f"Unable to marshal response: {error}"
        print(f"Runtime.MarshalError: {message}")
        return _error("Runtime.MarshalError", message, request_id, [])


def _error(kind: str, message: str, request_id: str, trace: list[str]) -> tuple[int, bytes]:
    said = {"errorMessage": message, "errorType": kind, "requestId": request_id}
    text = json.dumps(said | {"stackTrace": trace}, ensure_ascii=False)
    return ERROR, text.encode(errors="replace")


def _json(value: Any, above: set[int]) -> str:
    """Encode a result as Lambda does.

    Unlike `json`, it takes decimals with all their digits, bytes, and named tuples as objects.

    `above` has the ids of the lists and objects that the value is in.
    """
    if isinstance(value, decimal.Decimal):
        return "NaN" if value.is_nan() else str(value)
    if not isinstance(value, dict | list | tuple):
        value = value.decode() if isinstance(value, bytes) else value
        return json.dumps(value, ensure_ascii=False)
    if id(value) in above:
        raise ValueError("Circular reference detected")
    above.add(id(value))
    members = value._asdict() if hasattr(value, "_asdict") else value
    if isinstance(members, dict):
        pairs = (f"{_key(key)}: {_json(each, above)}" for key, each in members.items())
        text = f"{{{', '.join(pairs)}}}"
    else:
        text = f"[{', '.join(_json(each, above) for each in members)}]"
    above.remove(id(value))
    return text


def _key(key: object) -> str:
    if not isinstance(key, str | bytes | int | float | None):
        raise TypeError(f"keys must be str, int, float, bool or None, not {type(key).__name__}")
    text = _json(key, set())
    return text if isinstance(key, str | bytes) else f'"{text}"'


def _print(error: Exception) -> None:
    """Print a traceback without this program's own frame."""
    traceback.print_exception(
        error.with_traceback(error.__traceback__ and error.__traceback__.tb_next)
    )


def _send(answers: BinaryIO, kind: int, body: bytes = b"") -> None:
    answers.write(HEAD.pack(kind, len(body)) + body)
    answers.flush()


if __name__ == "__main__":
    main()
