"""The flags that bind functions, which `local` and `supervisor` have."""

from __future__ import annotations

import argparse
import math
import re
from typing import Final
from urllib.parse import urlsplit

from stator_core.features.triggers.trigger import CONCURRENCY, TIMEOUT_SECONDS
from stator_node.cli import topics
from stator_node.cli.topics import group
from stator_node.roles.settings import FunctionSettings

FLAGS: Final = ("function", "function_timeout", "function_concurrency")
TIMEOUT_SECONDS_MAX: Final = 900  # Lambda's
CONCURRENCY_MAX: Final = 1000
_NAME: Final = re.compile(r"[\w-]{1,64}", re.ASCII)


def add(parser: argparse.ArgumentParser) -> None:
    flags = group(parser, topics.TRIGGERS)
    flags.add_argument(
        "--function",
        action="append",
        metavar="NAME=TARGET",
        help="a function that triggers may call: a URL that answers Lambda's Invoke. Repeatable",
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
        help=f"calls at once that a URL gets from each storage process ({CONCURRENCY})",
    )


def settings_of(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> tuple[FunctionSettings, ...]:
    if not parsed.function and (parsed.function_timeout or parsed.function_concurrency):
        parser.error("--function-timeout and --function-concurrency need --function")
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
            found[name] = _function(name, target, parsed)
        except ValueError as error:
            parser.error(f"--function {name}: {error}")
    return tuple(found.values())


def _function(name: str, target: str, parsed: argparse.Namespace) -> FunctionSettings:
    """Raises ValueError, whose text does not show the target: it may have a password."""
    timeout, concurrency = parsed.function_timeout or TIMEOUT_SECONDS, parsed.function_concurrency
    if not _is_url(target):
        raise ValueError("a URL is http://HOST[:PORT][/PATH], or the same with https")
    return FunctionSettings(name, timeout, concurrency or CONCURRENCY, url=target)


def _is_url(text: str) -> bool:
    try:
        url = urlsplit(text)
        is_whole = url.scheme in ("http", "https") and bool(url.hostname) and url.port != 0
    except ValueError:
        return False
    return is_whole and text.isprintable() and " " not in text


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
