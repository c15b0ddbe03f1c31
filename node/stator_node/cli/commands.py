"""The commands of `stator`, as a table. A new command is one more entry of `TASKS`.

Called by `__main__.py`. Exit codes: 0 done, 1 the command failed (the reason is on standard error),
2 the words of the command line are wrong.
"""

from __future__ import annotations

import argparse
import pkgutil
import shutil
import sys
import textwrap
from dataclasses import replace

from stator_node import build
from stator_node.cli import arguments, dynamodb_local
from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.parser import Parser
from stator_node.cli.settings import DrainSettings, VerifySettings
from stator_node.features.encryption.opening import key_source
from stator_node.roles.settings import LocalSettings


class _Version(argparse.Action):
    """argparse's own would have every command read the package's metadata."""

    def __call__(self, parser: argparse.ArgumentParser, *_: object, **__: object) -> None:
        from importlib.metadata import version

        print(f"stator {version('stator')} ({build.name()})")
        parser.exit()


def run(words: list[str]) -> int:
    """Do what the command line says. Returns the exit code; wrong words end as in `parse`."""
    command, settings = _read(words)
    return command.run(settings)


def parse(words: list[str]) -> object:
    """Read the command line. Prints usage and raises SystemExit(2) for wrong words."""
    return _read(words)[1]


def _read(words: list[str]) -> tuple[Command, object]:
    if dynamodb_local.is_meant(words, COMMANDS):
        translation = dynamodb_local.words_of(words)
        command, settings = _read(translation.words)
        assert isinstance(settings, LocalSettings)
        dynamodb_local.tell(translation)
        return command, replace(settings, has_jar="-jar" in words)
    chosen = words[0] if words and words[0] in COMMANDS else None
    parser = Parser(
        prog="stator",
        description="An open DynamoDB: one process on a laptop, pods on Kubernetes.",
        epilog=None if chosen else _overview(),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--version",
        action=_Version,
        nargs=0,
        dest=argparse.SUPPRESS,
        help="print the version and the build, and exit",
    )
    commands = parser.add_subparsers(
        dest="command", required=True, metavar="COMMAND", help="one of those below"
    )
    for name in [chosen] if chosen else COMMANDS:
        command = command_named(name)
        said = f"stator {name}: {command.purpose}. Defaults are in parentheses."
        command.add_arguments(commands.add_parser(name, description=said))
    parsed = parser.parse_args(words)
    command = command_named(parsed.command)
    return command, command.settings(parser, parsed)


def _overview() -> str:
    """List the commands under their tasks. argparse can list them only under one heading."""
    column = max(map(len, COMMANDS)) + 4
    width = max(shutil.get_terminal_size().columns - 2, 2 * column)
    lines = []
    for task, names in TASKS.items():
        lines.append(f"{task}:")
        for name in names:
            first, further = f"  {name}".ljust(column), " " * column
            purpose = command_named(name).purpose
            lines += textwrap.wrap(purpose, width, initial_indent=first, subsequent_indent=further)
        lines.append("")
    lines.append("`stator COMMAND --help` shows a command's flags.")
    lines.append("DynamoDB Local's command line works too: see `stator -help`.")
    return "\n".join(lines)


def command_named(name: str) -> Command:
    entry = COMMANDS[name]
    command: Command = pkgutil.resolve_name(entry) if isinstance(entry, str) else entry
    return command


def _verify(settings: VerifySettings) -> int:
    from stator_node.processes import verify

    source = key_source(settings.keys.or_made_in(settings.folder))
    accepts = settings.accept_loss
    return verify.run(settings.folder, sys.stdout, source, settings.others, accepts_loss=accepts)


# The commands by task, in the order of `stator --help`. A command of another module is only named
# here, so that no start imports the flags of all commands.
TASKS: dict[str, dict[str, Command | str]] = {
    "develop on this machine": {
        "local": Command(
            "serve DynamoDB's API on this machine, with the data in one directory",
            arguments.add_local,
            arguments.local_settings,
            run_of("stator_node.cli.local"),
        ),
        "apply": "stator_node.cli.templates.arguments:APPLY",
        "console": "stator_node.cli.console_flags:CONSOLE",
    },
    "see whether it is well, and find out why not": {
        "status": "stator_node.cli.status.arguments:STATUS",
        "callers": "stator_node.cli.usage.arguments:CALLERS",
        "hot": "stator_node.cli.usage.arguments:HOT",
        "log-level": "stator_node.cli.log_level.arguments:LOG_LEVEL",
        "access": "stator_node.cli.access.arguments:ACCESS",
        "triggers": "stator_node.cli.triggers.arguments:TRIGGERS",
        "cost": "stator_node.cli.usage.arguments:COST",
        "check": "stator_node.cli.checks.arguments:CHECK",
        "verify": Command(
            "check the data directory of a stopped server for damage",
            arguments.add_verify,
            arguments.verify_settings,
            _verify,
        ),
        "smoke-test": "stator_node.cli.smoke_test.arguments:SMOKE_TEST",
    },
    "restore and move data": {
        "archive": "stator_node.cli.backups.arguments:ARCHIVE",
        "rehearse": "stator_node.cli.backups.arguments:REHEARSE",
        "undelete": "stator_node.cli.deleted_tables.arguments:UNDELETE",
        "purge": "stator_node.cli.deleted_tables.arguments:PURGE",
        "migrate": "stator_node.cli.migration.arguments:MIGRATE",
    },
    "operate a cluster": {
        "cluster": Command(
            "inspect a running cluster, drain its nodes, or split and merge its partitions",
            arguments.add_cluster,
            arguments.cluster_settings,
            run_of("stator_node.cli.cluster"),
        ),
        "upgrade": "stator_node.cli.upgrade.arguments:UPGRADE",
        "regions": "stator_node.cli.global_tables.arguments:REGIONS",
        "recover": "stator_node.cli.quorum_recovery.arguments:RECOVER",
    },
    "run the processes of a pool, as its pods do": {
        "gateway": Command(
            "run a gateway, which serves DynamoDB's API from storage nodes",
            arguments.add_gateway,
            arguments.gateway_settings,
            run_of("stator_node.processes.gateway"),
        ),
        "node": Command(
            "run a storage node of a cluster",
            arguments.add_node,
            arguments.node_settings,
            run_of("stator_node.processes.storage"),
        ),
        "supervisor": Command(
            "run the supervisor, which places partitions and keeps the catalog",
            arguments.add_supervisor,
            arguments.supervisor_settings,
            run_of("stator_node.processes.supervisor"),
        ),
        "drain": Command(
            "hand the partitions that this pod leads to other pods, before it stops",
            arguments.add_drain,
            unchecked(DrainSettings),
            run_of("stator_node.cli.drain"),
        ),
    },
}
COMMANDS = {name: entry for commands in TASKS.values() for name, entry in commands.items()}
