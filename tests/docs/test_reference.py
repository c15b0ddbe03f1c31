"""The reference pages say what the source says: options, limits, errors."""

from __future__ import annotations

import inspect
import re
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from docs.pages import ROOT, options_in_help, table_rows
from stator_core import errors, limits
from stator_core.errors import DynamoDBError
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.http.limits import HttpLimits
from stator_node.cli import commands as cli
from stator_node.cli.kubectl import command_line
from stator_node.cli.settings import ClusterSettings
from stator_node.features.access.flags import access_of
from stator_node.features.capacity.flags import prices_of
from stator_node.features.encryption.flags import keys_of
from stator_node.features.triggers.flags import targets_of
from stator_node.roles.settings import LocalSettings

REFERENCE = ROOT / "docs" / "reference"
CLI_PAGE = (REFERENCE / "cli.md").read_text(encoding="utf-8")
OFF_BY_DEFAULT = """
    in_memory console_port access_keys access kinesis_endpoint kinesis_credentials
    deduplicate_retries cors_origins preload split_operations memory disk_reserve metrics_port
    encryption_key kms_socket old_kms_socket pool_key enforce_capacity strict prices test_clock
"""


def rows(page: str, first_cell: str) -> dict[str, list[str]]:
    """The rows of a reference table by their first cell, without its backticks."""
    text = (REFERENCE / page).read_text(encoding="utf-8")
    return {row[0].strip("`"): row[1:] for row in table_rows(text, first_cell)}


def number(cell: str) -> float:
    """`1,024 characters` -> 1024."""
    return float(cell.split(maxsplit=1)[0].replace(",", ""))


def test_the_page_names_only_options_that_exist() -> None:
    commands = ("local", "gateway", "console", "archive restore", "status")
    offered = {name for each in commands for name in options_in_help(cli.parse, each)}

    assert set(re.findall(r"`(--[a-z-]+)[` ]", CLI_PAGE)) - offered == {"--help"}


def test_help_explains_every_option_of_stator_local_and_has_its_default() -> None:
    settings, options = cli.parse(["local"]), options_in_help(cli.parse, "local")

    assert all(options.values())
    for name in ("host", "port", "grpc_port", "zones", "ttl_round_seconds"):
        assert options[f"--{name.replace('_', '-')}"].endswith(f"({getattr(settings, name)})")
    assert options["--folder"].endswith(f"(./{settings.folder})")
    assert f"{settings.table_delay_seconds:g} in a single" in options["--table-delay-seconds"]
    assert f"`--region` is `{settings.region}` and `--account` is `{settings.account}`" in CLI_PAGE
    assert isinstance(settings, LocalSettings)
    assert settings.sync


@pytest.mark.parametrize("name", OFF_BY_DEFAULT.split())
def test_an_option_is_off_by_default(name: str) -> None:
    settings = cli.parse(["local"])
    of_features = asdict(targets_of(settings)) | asdict(keys_of(settings))
    of_features |= {"access": access_of(settings).files, "prices": prices_of(settings)}
    value = of_features[name] if name in of_features else getattr(settings, name)

    assert value is None or value is False


@pytest.mark.parametrize(
    "words",
    ["status", "backups", "hot", "drain z", "remove z", "split Music", "merge 7", "transfer 7 z"],
)
def test_help_explains_every_option_of_stator_cluster_and_has_its_default(words: str) -> None:
    settings = cli.parse(["cluster", *words.split()])
    options = options_in_help(cli.parse, f"cluster {words}")

    assert all(options.values())
    assert isinstance(settings, ClusterSettings)
    assert options["--folder"].endswith(f"(./{settings.folder})")
    assert options["--output"].endswith(f"({settings.output})")


def stated_limits() -> dict[str, int]:
    names = re.findall(r"^([A-Z_]+): Final", Path(limits.__file__).read_text(), re.MULTILINE)
    return {name: getattr(limits, name) for name in names}


def test_the_limits_page_is_the_limits_module() -> None:
    page = rows("limits.md", "limit")

    assert {name: number(cells[0]) for name, cells in page.items()} == stated_limits()


@pytest.mark.parametrize(
    "unit", [("_BYTES", "bytes"), ("_CHARACTERS", "characters"), ("_SECONDS", "seconds")]
)
def test_a_limit_has_the_unit_of_its_name(unit: tuple[str, str]) -> None:
    in_name, in_cell = unit
    page = rows("limits.md", "limit")

    assert [name for name in page if in_name in name and not page[name][0].endswith(in_cell)] == []


@pytest.mark.long
def test_a_limit_is_enforced_here_exactly_where_the_page_says_so() -> None:
    """Enforced, or counted by, means that a module of the product names it.

    Placement plans by the limits of partitions; it refuses nobody.
    """
    sources = [*ROOT.glob("core/**/*.py"), *ROOT.glob("node/**/*.py")]
    text = "\n".join(
        path.read_text(encoding="utf-8")
        for path in sources
        if path.name != "limits.py" and path.parent.name != "placement"
    )
    named = {name for name in stated_limits() if re.search(rf"\b{name}\b", text)}
    page = (REFERENCE / "limits.md").read_text(encoding="utf-8")
    (exceptions,) = re.findall(r"enforces or counts by each, except (.*)", page)

    assert stated_limits().keys() - named == set(re.findall(r"`(\w+)`", exceptions))


def test_the_limits_of_the_http_server_are_on_the_page() -> None:
    page = rows("limits.md", "limit of the HTTP server")

    assert {name: number(cells[0]) for name, cells in page.items()} == asdict(HttpLimits())


@pytest.mark.parametrize("kind", ["streams", "unary calls"])
def test_the_limits_of_grpc_on_the_page_are_the_servers(kind: str) -> None:
    page = rows("limits.md", f"limit of gRPC's {kind}")
    stated = {name: number(cells[0]) for name, cells in page.items()}

    assert stated and stated.items() <= asdict(GrpcLimits()).items()


def all_errors() -> dict[str, Any]:
    return {
        name: found
        for name, found in vars(errors).items()
        if inspect.isclass(found) and issubclass(found, DynamoDBError) and found != DynamoDBError
    }


def test_every_error_has_the_status_and_the_text_member_that_its_page_says() -> None:
    page = dict.fromkeys(all_errors(), ("400", "message"))
    for names, cells in rows("errors.md", "error").items():
        page |= dict.fromkeys(names.split("`, `"), tuple(cells))

    assert page == {
        name: (str(error.http_status), error.message_member) for name, error in all_errors().items()
    }


PLUGIN = {
    "status": ["status"],
    "partitions": ["partitions"],
    "backups": ["backups"],
    "callers": ["callers"],
    "hot": ["hot"],
    "drain": ["drain", "p"],
    "replace": ["replace", "p"],
    "transfer": ["transfer", "1", "p"],
    "report": ["report"],
    "console": ["console"],
}


@pytest.mark.parametrize("action", PLUGIN)
def test_help_explains_every_option_of_the_plugin(action: str) -> None:
    command_line.parse(PLUGIN[action])

    assert all(options_in_help(command_line.parse, action).values())
