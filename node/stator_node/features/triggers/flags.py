"""The flags that bind functions and Kinesis, and the settings that they make."""

from __future__ import annotations

import argparse
import math
import os
import re
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from stator_core.features.triggers.trigger import (
    CONCURRENCY,
    CONCURRENCY_MAX,
    TIMEOUT_SECONDS,
    TIMEOUT_SECONDS_MAX,
)
from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.flag_values import endpoint_of
from stator_node.roles.settings import ServerSettings
from stator_node.roles.topics import group

HANDLER_PROCESSES: Final = 4  # that run a Python handler, unless a flag says otherwise
_URL: Final = "http[s]://HOST[:PORT][/PATH]"
_HANDLER: Final = re.compile(r"(?:[\w-]+\.)+[^\W\d]\w*")
_NAME: Final = re.compile(r"[\w-]{1,64}", re.ASCII)


@dataclass(frozen=True, slots=True)
class FunctionSettings:
    """A function that a flag binds: to a URL, a handler, or a port of Lambda's Runtime API."""

    name: str
    timeout_seconds: float
    concurrency: int
    url: str = field(default="", repr=False)
    handler: str = ""  # MODULE.FUNCTION
    runtime_port: int = 0
    limit: int | None = None  # of calls at once from all processes together
    folder: str = ""  # the root of a handler's code; empty: the current directory
    environment: tuple[tuple[str, str], ...] = field(default=(), repr=False)  # a handler's own


@dataclass(frozen=True, slots=True)
class TargetSettings:
    """The targets that flags bind."""

    functions: tuple[FunctionSettings, ...] = ()
    kinesis_endpoint: str | None = None
    kinesis_credentials: Path | None = None  # None: the environment has them


def targets_of(settings: ServerSettings) -> TargetSettings:
    return settings.of(TargetSettings) or TargetSettings()


def _add_with_handlers(parser: argparse.ArgumentParser) -> None:
    targets = ", a Python [FOLDER:]MODULE.HANDLER, or runtime:PORT for Lambda's Runtime API"
    _add(parser, targets, f", or the processes of a Python handler ({HANDLER_PROCESSES})")


def _add(parser: argparse.ArgumentParser, targets: str = "", processes: str = "") -> None:
    """Add the flags.

    `targets` and `processes` extend the help of `--function` and `--function-concurrency`.
    """
    flags = group(parser, topics.TRIGGERS)
    flags.add_argument(
        "--function",
        action="append",
        metavar="NAME=TARGET",
        help=f"a function that triggers may call: a URL that answers Lambda's Invoke{targets}; "
        "or the URL of a search index, a bucket, a queue or a topic. Repeatable",
    )
    flags.add_argument(
        "--function-timeout",
        type=_timeout,
        metavar="SECONDS",
        help=f"how long one call may take ({TIMEOUT_SECONDS:g})",
    )
    flags.add_argument(
        "--function-concurrency",
        type=_concurrency,
        metavar="COUNT",
        help=f"concurrent calls to a URL from each storage process ({CONCURRENCY}){processes}",
    )
    flags.add_argument(
        "--function-maximum-concurrency",
        type=_concurrency,
        metavar="COUNT",
        help="the most concurrent calls to a function from all processes together (no limit)",
    )
    flags.add_argument(
        "--kinesis-endpoint",
        type=endpoint_of,
        metavar="URL",
        help="the Kinesis endpoint for tables' streaming destinations (none)",
    )
    flags.add_argument(
        "--kinesis-credentials",
        type=Path,
        metavar="FOLDER",
        help="a directory with files such as AWS_ACCESS_KEY_ID (the environment's credentials)",
    )


def _settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace, *, runs_handlers: bool
) -> TargetSettings:
    endpoint, credentials = parsed.kinesis_endpoint, parsed.kinesis_credentials
    if credentials and not endpoint:
        parser.error("--kinesis-credentials needs --kinesis-endpoint")
    return TargetSettings(_functions(parser, parsed, runs_handlers), endpoint, credentials)


def _functions(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace, runs_handlers: bool
) -> tuple[FunctionSettings, ...]:
    if not parsed.function and (parsed.function_timeout or parsed.function_concurrency):
        parser.error("--function-timeout and --function-concurrency need --function")
    if not parsed.function and parsed.function_maximum_concurrency:
        parser.error("--function-maximum-concurrency needs --function")
    found: dict[str, FunctionSettings] = {}
    for text in parsed.function or ():
        name, _, target = (each.strip() for each in text.partition("="))
        if not target or not _NAME.fullmatch(name):
            parser.error(
                "--function takes NAME=TARGET; a name is up to 64 of A-Z, a-z, 0-9, - and _"
            )
        if name in found:
            parser.error(f"--function names {name} twice")
        try:
            found[name] = _function(name, target, parsed, runs_handlers)
        except ValueError as error:
            parser.error(f"--function {name}: {error}")
    return tuple(found.values())


def _function(
    name: str, target: str, parsed: argparse.Namespace, runs_handlers: bool
) -> FunctionSettings:
    """Parse a `--function`. Raises ValueError, without the target, which may have a password."""
    timeout, concurrency = parsed.function_timeout or TIMEOUT_SECONDS, parsed.function_concurrency
    if limit := parsed.function_maximum_concurrency:
        concurrency = min(concurrency or limit, limit)
    if _is_url(target) or _has_other_scheme(target, parsed.kinesis_credentials):
        return FunctionSettings(name, timeout, concurrency or CONCURRENCY, url=target, limit=limit)
    if not runs_handlers:
        raise ValueError(f"give {_URL}: only `stator local` runs handlers and runtimes")
    if found := re.fullmatch(r"runtime:([0-9]{1,5})", target):
        if not 0 < int(found[1]) <= 65535:
            raise ValueError("a port is from 1 to 65535")
        port = int(found[1])
        return FunctionSettings(
            name, timeout, concurrency or CONCURRENCY, runtime_port=port, limit=limit
        )
    folder, _, target = target.rpartition(":")
    handler = target.removeprefix("./").replace("/", ".")
    if not _HANDLER.fullmatch(handler):
        raise ValueError(f"give MODULE.HANDLER below the current directory, runtime:PORT or {_URL}")
    if re.search(r"\.py(?:\.\w+)?$", target):
        raise ValueError("give MODULE.HANDLER without .py, such as app.handler for app.py")
    if folder and not os.path.isdir(folder):
        raise ValueError(f"in FOLDER:MODULE.HANDLER, the directory must exist. A URL is {_URL}")
    # All calls of a handler meet in one process, so its concurrency is that limit already.
    return FunctionSettings(
        name, timeout, concurrency or HANDLER_PROCESSES, handler=handler, folder=folder
    )


def _is_url(text: str) -> bool:
    try:
        url = urlsplit(text)
        is_whole = url.scheme in ("http", "https") and bool(url.hostname) and url.port != 0
    except ValueError:
        return False
    return is_whole and text.isprintable() and " " not in text


def _has_other_scheme(text: str, aws_folder: Path | None) -> bool:
    """Return whether it is the URL of an index, bucket, queue or topic.

    Raises ValueError for a URL that no protocol takes.
    """
    if "://" not in text:
        return False
    from stator_node.features.triggers.targets import binding, protocols

    if protocols.protocol_of(text) is None:
        raise ValueError(f"a URL is {_URL}, or begins with {', '.join(protocols.BY_SCHEME)}")
    binding.of_flag(text, aws_folder)
    return True


def _timeout(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    if not 0 < seconds <= TIMEOUT_SECONDS_MAX:
        raise argparse.ArgumentTypeError(
            f"{text} is no number of seconds up to {TIMEOUT_SECONDS_MAX}"
        )
    return seconds


def _concurrency(text: str) -> int:
    if not re.fullmatch(r"[0-9]{1,4}", text) or not 1 <= int(text) <= CONCURRENCY_MAX:
        raise argparse.ArgumentTypeError(f"{text} is no number from 1 to {CONCURRENCY_MAX}")
    return int(text)


BY_COMMAND: Final = {
    "local": Flags(_add_with_handlers, partial(_settings, runs_handlers=True)),
    "supervisor": Flags(_add, partial(_settings, runs_handlers=False)),
}
