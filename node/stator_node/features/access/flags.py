"""The flags of the account and the audit, and the settings that they make."""

from __future__ import annotations

import argparse
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.flag_values import seconds_of
from stator_node.roles.settings import ServerSettings
from stator_node.roles.topics import group

PATIENCE_SECONDS: Final = 3_600.0
STANDARD_OUTPUT: Final = "-"
TABLE: Final = "table:"
KINDS: Final = ("reads", "writes", "refusals")
VALUES: Final = ("none", "keys", "all")
_TABLE_NAME: Final = re.compile(r"[\w.-]{3,255}", re.ASCII)


@dataclass(frozen=True, slots=True)
class AuditSettings:
    """What is audited, and where to."""

    sink: str  # a file's path, `-`, or `table:NAME`
    kinds: frozenset[str] = frozenset()  # of acts on data
    tables: frozenset[str] = frozenset()  # none: all
    values: str = "none"


@dataclass(frozen=True, slots=True)
class AccessSettings:
    audit: AuditSettings | None = None
    files: Path | None = None  # that declare the account of `stator local`
    patience_seconds: float = PATIENCE_SECONDS  # of a gateway that cannot confirm its account


def access_of(settings: ServerSettings) -> AccessSettings:
    return settings.of(AccessSettings) or AccessSettings()


def _add_to_local(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.ACCESS).add_argument(
        "--access",
        type=Path,
        metavar="PATH",
        help="a file or directory of users, roles, keys and policies, in YAML or JSON; with it, "
        "unknown keys are refused (none)",
    )
    _add_audit(parser)


def _add_to_gateway(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.ACCESS).add_argument(
        "--account-patience-seconds",
        type=seconds_of,
        default=PATIENCE_SECONDS,
        help="how long users and roles are still served while this gateway reaches neither a "
        "supervisor nor two zones; after that, only administrators are served (3600)",
    )
    _add_audit(parser)


def _add_audit(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.ACCESS).add_argument(
        "--audit",
        metavar="SINK",
        help="audit management requests: to this file, to standard output with `-`, or to a "
        "table with `table:NAME` (none)",
    )
    group(parser, topics.ACCESS).add_argument(
        "--audit-data",
        metavar="KINDS",
        help=f"also audit these kinds of item requests: any of {','.join(KINDS)} (none)",
    )
    group(parser, topics.ACCESS).add_argument(
        "--audit-tables",
        metavar="NAMES",
        help="audit item requests only on these tables, separated by commas (all)",
    )
    group(parser, topics.ACCESS).add_argument(
        "--audit-values", choices=VALUES, help="which item values the audit records include (none)"
    )


def _of_local(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> AccessSettings:
    return AccessSettings(_audit(parser, parsed), files=parsed.access)


def _of_gateway(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> AccessSettings:
    return AccessSettings(_audit(parser, parsed), patience_seconds=parsed.account_patience_seconds)


def _audit(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> AuditSettings | None:
    sink = parsed.audit
    kinds, tables = _listed(parsed.audit_data), _listed(parsed.audit_tables)
    if not kinds and (tables or parsed.audit_values):
        parser.error("--audit-tables and --audit-values need --audit-data")
    if sink is None:
        return parser.error("--audit-data needs --audit") if kinds else None
    for kind in sorted(kinds.difference(KINDS)):
        parser.error(f"--audit-data: {kind!r} is not one of {', '.join(KINDS)}")
    for name in (*tables, *([sink.removeprefix(TABLE)] if sink.startswith(TABLE) else [])):
        if not _TABLE_NAME.fullmatch(name):
            parser.error(f"the audit's flags name {name!r}, which no table can be called")
    return AuditSettings(sink, kinds, tables, parsed.audit_values or "none")


def _listed(text: str | None) -> frozenset[str]:
    return frozenset(() if text is None else (each.strip() for each in text.split(",")))


BY_COMMAND: Final = {
    "local": Flags(_add_to_local, _of_local),
    "gateway": Flags(_add_to_gateway, _of_gateway),
}
