"""The project's style, as tests about the source itself.

What ruff, mypy and import-linter cannot say: sizes that fit a mind, modules that tell their place
in the story, words that say what they mean. A rule that a file must break stands in a table below
with its reason; a reason that no longer applies fails too, so the tables cannot rot.
"""

from __future__ import annotations

import ast
import functools
import gc
import graphlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from stator_node.features import FEATURES

ROOT = Path(__file__).resolve().parent.parent
PRODUCT = ("core", "node", "operator")
SOURCES = (*PRODUCT, "tests", "benchmarks")
GENERATED = "node/stator_node/api/generated/"
# The only files that are no text. tests/released/test_folders.py looks into the archives.
PACKED = re.compile(r"tests/released/\w+/[\w-]+\.tar\.gz|docs/console/items\.png")

LINE_COLUMNS_MAX = 100
FUNCTION_LINES_MAX = 70  # docstring not counted; 50 is the aim
FILE_LINES_MAX = 600  # 400 is the aim

# path -> why it may be longer than FILE_LINES_MAX.
LONG_FILES: dict[str, str] = {}
# path -> why its lines may be wider than LINE_COLUMNS_MAX.
WIDE_FILES: dict[str, str] = {
    "tests/guides/item_commands.py": "commands to the letter, as guides print them",
    "tests/guides/setting_commands.py": "commands to the letter, as guides print them",
    "pyproject.toml": "one module list that TOML cannot break in a readable way",
}
# "path:function" -> why it may be longer than FUNCTION_LINES_MAX.
LONG_FUNCTIONS: dict[str, str] = {}
# Modules that nothing in the product imports, and who does.
ENTRANCES: dict[str, str] = {
    "stator_node.__main__": "the `stator` command",
    "stator_node.cli.kubectl.__main__": "the `kubectl-stator` command",
    "stator_node.client": "imported by users: the asynchronous Python client",
    "stator_node.features.triggers.targets.opensearch": "protocols.py imports it by its name",
    "stator_node.testing.plugin": "pytest, by its entry point",
    "stator_node.testing.forking": "the fixture starts it as a process",
    "stator_core.raft.memory_storage": "the log's in-memory twin, likewise",
    "stator_node.memory": "the interfaces' twins in memory: tests, and whoever needs no disk",
    "stator_operator.caches.feature": "operator_process.py imports it by its name",
    "stator_operator.install.write_crds": "`make crds`",
    "stator_operator.apply_crds": "the chart's Job, before an install or an upgrade",
    "stator_operator.__main__": "the `stator-operator` command",
    "stator_operator.install.access_rules": "the chart's roles are held against it",
}

# Modules that need no test file of their own name, and why; a folder stands for all in it.
TESTED_ELSEWHERE: dict[str, str] = {
    "node/api/grpc/calls.py": "over a socket: test_server",
    "node/api/grpc/limits.py": "likewise",
    "node/features/capacity/cost/watched.py": "test_costs",
    "core/engine/throttling/bill.py": "by what clients get: node/throttling/test_meters",
    "core/engine/throttling/meter.py": "by what clients get: node/throttling/test_meters",
    "core/model/keys/vector_rules.py": "as clients meet it: conformance/test_vector_indexes",
    "core/requests/tables/vector_index.py": "likewise",
    "core/features/vectors/": "as clients meet it: conformance/test_search_vectors",
    "node/features/vectors/arrays/": "against a search by hand: test_arrays",
    "node/features/vectors/": "test_held_index, test_hosted, faults/test_vector_graphs",
    "core/features/access/accounts/": (
        "through IAM and declarations: tests/core/features/access/accounts"
    ),
    "core/features/access/audit/": (
        "by what a record shows: test_records, and node/features/access/audit"
    ),
    "core/features/access/authorization/": (
        "by what is refused: test_operations, and node/features/access/authorization"
    ),
    "core/features/backups/archive/timelines.py": "types alone; test_objects",
    "core/features/backups/requests/": "as clients meet them: conformance/test_backups",
    "core/features/backups/transfers/members.py": "test_export_table, test_import_table",
    "core/features/cache/clusters/changes.py": "as clients meet it: test_cluster_operations",
    "core/features/cache/clusters/descriptions.py": "likewise",
    "core/features/cache/clusters/site.py": "likewise",
    "core/features/cache/clusters/permissions.py": "by what is refused: test_every_operation",
    "core/features/capacity/scaling/changes.py": "as clients meet it: node/scaling/test_operations",
    "core/features/capacity/scaling/descriptions.py": (
        "as clients meet it: node/scaling/test_operations"
    ),
    "core/features/capacity/scaling/members.py": "as clients meet it: node/scaling/test_operations",
    "core/features/capacity/scaling/replica": "two Regions together: the node's test_replicas",
    "core/features/capacity/scaling/settings.py": (
        "as clients meet it: node/scaling/test_operations"
    ),
    "core/features/capacity/scaling/specs.py": "node/scaling/test_objects",
    "core/features/capacity/scaling/targets.py": "types, and their JSON: node/scaling/test_book",
    "core/features/global_tables/legacy_requests.py": "conformance/test_global_tables",
    "core/engine/placement/first_partitions.py": "test_table_loader",
    "core/features/global_tables/membership/copying.py": "by what arrives: test_copy_sending",
    "core/features/global_tables/membership/membership.py": (
        "tests/node/features/global_tables/membership"
    ),
    "core/features/global_tables/membership/repair_rounds.py": (
        "tests/node/features/global_tables/membership"
    ),
    "core/features/global_tables/membership/strong.py": (
        "tests/node/features/global_tables/membership"
    ),
    "core/features/global_tables/replicated_writes.py": "judged by what arrives: test_sender",
    "core/features/global_tables/strong/": (
        "one machine: tests/node/features/global_tables/strong, and the simulator"
    ),
    "core/features/monitoring/cloudwatch/": (
        "stages of one answer: test_figures, test_metric_math there"
    ),
    "core/features/operator_api/specs/replica_steps.py": (
        "tests/node/features/global_tables/membership"
    ),
    "core/features/operator_api/specs/table_objects.py": "operator/tables/test_request",
    "core/features/templates/": "from a file to its tables: tests/node/features/templates",
    "core/located.py": "as files are read: node/test_documents",
    "core/features/triggers/batches.py": "by what a function gets: test_deliverer",
    "core/features/triggers/members.py": "by Lambda's errors: test_mappings",
    "core/features/triggers/progress.py": "by a trigger's status: test_deliverer",
    "core/model/expressions/reserved_words.py": "data; test_substitutions and test_parser",
    "core/model/policies/": "one evaluation: test_documents, test_decisions and test_model",
    "core/model/replicas/settings.py": "tests/node/features/global_tables/membership",
    "core/model/tables/replication.py": "types alone; test_batches",
    "core/raft/": "one machine: transcripts and a seeded world in tests/core/raft",
    "core/requests/partiql/": (
        "stages of one translation: tests/core/requests/partiql, test_partiql"
    ),
    "core/requests/references/": "node/access/test_every_operation, strict/test_regions_apart",
    "core/requests/tables/kinesis_destinations.py": "conformance, and node/test_destinations",
    "core/requests/tables/replica_updates.py": "conformance/test_global_tables",
    "core/services.py": "likewise, and test_partition_call",
    "node/api/http/services/": "as clients speak to it: test_dispatcher there",
    "node/cli/access/": "node/access/test_explaining",
    "node/cli/backups/listing.py": "test_actions, and the plugin's test_main",
    "node/cli/cluster.py": "tests/cluster/test_cluster_command.py",
    "node/cli/global_tables/actions.py": "regions/test_own_operations",
    "node/cli/global_tables/arguments.py": "regions/test_own_operations",
    "node/cli/local.py": "as processes: test_in_memory, testing/test_plugin",
    "node/cli/migration/": "node/features/migration/test_command",
    "node/features/migration/": "one command: the tests there, and cluster/test_migration",
    "core/features/migration/failure.py": "types alone",
    "node/cli/command.py": "test_commands",
    "node/cli/settings.py": "dataclasses alone; test_arguments makes them",
    "node/cli/usage/arguments.py": "test_actions, test_insights_and_cost",
    "node/clock.py": "the machine's own: tests/cluster/test_machine_faults.py",
    "node/engine/cluster_client/metrics.py": "between processes: tests/cluster/test_metrics.py",
    "node/engine/routing/own_tables.py": "system/test_replicated_store",
    "node/features/access/accounts/replica_account.py": "simulation/test_election",
    "node/cli/triggers/arguments.py": "test_actions",
    "node/engine/feeds/index_reading.py": "test_index_rounds",
    "node/engine/feeds/local_index_filling.py": "backups/jobs/test_run_writing",
    "node/engine/ingestion/": "on running pods: backups/jobs/test_run_writing",
    "node/engine/storage_node/requests/ingestion_requests.py": "likewise",
    "core/model/formats/object_format.py": "backups/archive/test_objects",
    "node/engine/local/table_work.py": "the work of test_table_life, which runs on it",
    "node/engine/object_store/atomic_files.py": "on a folder and on S3: test_store",
    "node/engine/object_store/bucket.py": "Protocols alone",
    "node/engine/object_store/clouds.py": "on a folder and on S3: test_store",
    "node/engine/object_store/obstore_buckets.py": "on a folder and on S3: test_store",
    "node/engine/object_store/settings.py": "on a folder and on S3: test_store",
    "node/engine/operations/own_region.py": (
        "node/access/test_every_operation, strict/test_regions_apart"
    ),
    "node/engine/operations/request_counts.py": "test_request_metrics",
    "node/engine/operations/transaction_engine.py": (
        "a Protocol alone; both engines have their tests"
    ),
    "node/engine/replicas/context.py": "Protocols alone; replica_host.py has its tests",
    "node/engine/replicas/scrub_entries.py": "on running pods: test_scrub_comparison",
    "node/engine/replicas/snapshots.py": "on running pods: test_replica_host",
    "node/engine/storage_node/requests/item_requests.py": "test_partition_requests",
    "node/engine/storage_node/requests/transaction_requests.py": (
        "wiring; tests/node/engine/transactions"
    ),
    "node/engine/supervisor/requests.py": (
        "asked by the command, as people ask: tests/cluster/test_cluster_command.py"
    ),
    "node/engine/tables/no_regions.py": "conformance/test_global_tables",
    "node/engine/tables/stale_counts.py": "through boto3: test_local_rules",
    "node/engine/usage/delivery.py": "between processes: tests/cluster/test_capacity.py",
    "node/features/access/audit/stage.py": "wiring; tests/node/features/access/audit",
    "node/features/access/authorization/definitions.py": "test_authorizer",
    "node/features/access/authorization/fast_path.py": "test_authorizer",
    "node/features/backups/archive/": (
        "judged by what comes back: test_reader, test_keeper, test_cluster"
    ),
    "node/features/backups/archive/node_requests.py": "asked by the keeper: test_cluster",
    "node/item_files/": "stages of reading a file: tests/node/item_files, by format",
    "node/features/backups/jobs/context.py": "every test of its package",
    "node/features/backups/jobs/facts.py": "types alone; mypy checks their users",
    "node/features/backups/jobs/transfer/export_task.py": "test_exports, test_workers",
    "node/features/backups/jobs/fill_requests.py": "likewise: backups/test_filling",
    "node/features/backups/jobs/transfer/import_run.py": "test_imports",
    "node/features/backups/jobs/transfer/import_task.py": "test_imports, test_workers",
    "node/features/backups/jobs/item_sinks.py": "test_filling, test_restores",
    "node/features/backups/jobs/operations.py": "names alone; processes/test_control",
    "node/features/backups/jobs/restore/restore_task.py": "test_restores, test_workers",
    "node/features/backups/jobs/service.py": "wiring; every test of its package asks it",
    "node/features/backups/jobs/task_requests.py": "asked over the wire: test_workers",
    "node/features/backups/jobs/transfer/transfers.py": "test_exports, test_imports",
    "node/features/cache/dax/context.py": "a dataclass alone; every test of its package",
    "node/features/cache/dax/limits.py": "likewise; test_connection meets each",
    "node/features/encryption/": "one store: test_store, test_key_manager, test_data_keys",
    "node/features/encryption/opening.py": "wiring: node/sealing/test_folder",
    "node/features/global_tables/links/callers.py": "access/test_guard",
    "node/features/global_tables/links/link.py": "test_calls, test_port",
    "node/features/global_tables/links/listening.py": "tests/cluster/test_regions.py",
    "node/features/console/tables/": "by the pages that use them: console/views",
    "node/features/global_tables/links/protocol.py": "test_calls, test_port",
    "node/features/global_tables/membership/context.py": "every test of its package",
    "node/features/global_tables/membership/joining.py": "test_replica_changes, test_specs",
    "node/features/global_tables/membership/service.py": (
        "wiring; every test of its package asks it"
    ),
    "node/features/global_tables/node_requests.py": "the simulator's Regions",
    "node/features/triggers/dead_letter": "from a failure to its letter: test_deliverer",
    "node/features/triggers/delivery/": "by what a function gets: test_deliverer",
    "node/features/triggers/leaders.py": "test_deliverer and test_node_requests",
    "node/features/triggers/renewed_target.py": "test_kinesis_endpoint",
    "node/features/triggers/service.py": "test_deliverer",
    "node/features/triggers/targets/": "against servers that answer badly: test_calls",
    "node/features/triggers/local_functions/": "by calls: test_handlers, test_runtime_api",
    "node/features/triggers/wiring.py": "likewise",
    "node/features/global_tables/replication/": (
        "likewise: test_sender, and the simulator's Regions"
    ),
    "node/features/global_tables/replication/local.py": "likewise: test_sender",
    "node/features/global_tables/replication/region_log_client.py": (
        "tests/node/features/global_tables/strong"
    ),
    "node/features/global_tables/strong/": "three Regions together: test_items, and the simulator",
    "node/features/monitoring/cloudwatch/": "through its operations: test_service",
    "node/features/monitoring/usage/collector.py": (
        "insights/test_rules, conformance/test_cloudwatch"
    ),
    "node/features/cache/counters.py": "numbers alone; test_metrics",
    "node/features/cache/stage.py": "by its answers: test_reads, test_writes",
    "node/features/operator_api/backups.py": "tests/operator/backups/test_reconcile.py",
    "node/features/cache/operator_requests.py": "tests/operator/caches/test_reconcile.py",
    "node/features/operator_api/triggers.py": "tests/operator/triggers/test_reconcile.py",
    "node/features/operator_api/creations.py": "test_operator_tables, operator/tables",
    "node/interfaces.py": "Protocols alone; each implementation has its tests",
    "node/processes/": "processes/test_control, and every black-box test",
    "node/processes/gateway.py": "wiring; test_separate_processes",
    "node/processes/local_zones.py": "wiring; every test in tests/cluster starts it",
    "node/processes/supervisor.py": "wiring; test_separate_processes",
    "node/roles/": "roles/test_role, processes/test_control, and every black-box test",
    "node/roles/settings.py": "dataclasses alone; test_arguments makes them",
    "node/telemetry/collector_outages.py": "with a real exporter: test_span_export",
    "node/telemetry/log_lines.py": "test_spans, gateway/test_trace_context",
    "node/telemetry/metric_export.py": "test_metrics",
    "node/testing/": "as people's tests meet it: test_plugin, test_servers",
}

BANNED_FILE_NAMES = {"utils", "util", "helpers", "helper", "common", "manager", "misc", "base"}
# A word that says little -> what to say instead.
BANNED_WORDS = {
    r"\bmock\b": "a real fake with a name of its own",
    r"\bwhitelist\b": "the list of what is allowed",
    r"\bblacklist\b": "the list of what is refused",
    r"\bmaster\b(?!\.\w)": "leader",  # but in the flags of SeaweedFS
    r"\bslave\b": "follower or replica",
    r"\bdynamo db\b": "DynamoDB",
    r"\bobviously\b": "the reason, or nothing",
    r"\butili[sz]e": "use",
    r"\bTODO\b|\bFIXME\b|\bXXX\b|\bHACK\b": "do it, or say it in an issue",
    r"\bbreakpoint\(\)": "nothing: a leftover of debugging",
    r"\bpdb\b": "nothing: a leftover of debugging",
}
# What only one machine has: a reader elsewhere cannot follow it.
MACHINE_PATHS = re.compile(
    r"(?<![\w.])/(?:root|work|home)/(?!dynamodblocal)\w|\.\./shared\b|\bshared/"
)
CITED_FILE = re.compile(r"(?<![\w/.{*<-])((?:[\w.-]+/)*[A-Za-z_][\w-]*\.(?:md|toml|proto))\b")
# Files that are cited though they belong to somebody else's project.
CITED_ELSEWHERE = {
    "SKILL.md",
    "opentelemetry.proto",  # a package
}
CLOCK_CALLS = re.compile(r"\bdatetime\.(?:now|utcnow|today)\(|\bdate\.today\(")


@functools.cache
def tracked() -> tuple[str, ...]:
    """Every file of the tree that git knows or would add, with forward slashes."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    listing = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return tuple(sorted(path for path in listing.splitlines() if (ROOT / path).is_file()))


@functools.cache
def text_of(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@functools.cache
def tree_of(path: str) -> ast.Module:
    tree = ast.parse(text_of(path), filename=path)
    gc.freeze()  # The trees stay to the end, and walking them would take most of the time.
    return tree


def python_files(*folders: str) -> list[str]:
    return [
        path
        for path in tracked()
        if path.endswith(".py") and path.split("/")[0] in folders and not path.startswith(GENERATED)
    ]


def functions(tree: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node


def body_lines(function: ast.FunctionDef | ast.AsyncFunctionDef) -> int:
    """Lines from `def` to the end, the docstring left out."""
    lines = (function.end_lineno or function.lineno) - function.lineno + 1
    first = function.body[0]
    if isinstance(first, ast.Expr) and isinstance(first.value, ast.Constant):
        if isinstance(first.value.value, str):
            lines -= (first.end_lineno or first.lineno) - first.lineno + 1
    return lines


def module_name(path: str) -> str:
    """`core/stator_core/requests/ranges/page.py` -> `stator_core.requests.ranges.page`."""
    parts = path.removesuffix(".py").split("/")[1:]
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


def imports_of(path: str) -> set[str]:
    """Every module that the file may mean by its imports, in full."""
    package = module_name(path).split(".")
    if not path.endswith("__init__.py"):
        package = package[:-1]
    found: set[str] = set()
    for node in ast.walk(tree_of(path)):
        if isinstance(node, ast.Import):
            found.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            origin = package[: len(package) - node.level + 1] if node.level else []
            module = ".".join([*origin, *([node.module] if node.module else [])])
            found.add(module)
            found.update(f"{module}.{alias.name}" for alias in node.names)
    return found


def test_no_file_holds_both_sides_of_a_merge() -> None:
    mark = re.compile(r"^(?:<{7}|>{7}) ", re.MULTILINE)
    texts = [path for path in tracked() if path.endswith((".py", ".md", ".toml", ".yaml", ".json"))]

    assert [path for path in texts if mark.search(text_of(path))] == []


def test_no_line_is_wider_than_a_hundred_columns() -> None:
    wide = [
        f"{path}:{number}"
        for path in tracked()
        if path.endswith((".py", ".toml", ".proto")) and not path.startswith(GENERATED)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if len(line) > LINE_COLUMNS_MAX and path not in WIDE_FILES
    ]

    assert wide == []


def test_no_function_is_too_long() -> None:
    long = {
        f"{path}:{function.name}": body_lines(function)
        for path in python_files(*SOURCES)
        for function in functions(tree_of(path))
        if body_lines(function) > FUNCTION_LINES_MAX
    }

    assert {name: lines for name, lines in long.items() if name not in LONG_FUNCTIONS} == {}
    assert set(LONG_FUNCTIONS) <= set(long), "an excuse that is no longer needed"


def test_no_file_is_too_long() -> None:
    long = {
        path: len(text_of(path).splitlines())
        for path in python_files(*SOURCES)
        if len(text_of(path).splitlines()) > FILE_LINES_MAX
    }

    assert {path: lines for path, lines in long.items() if path not in LONG_FILES} == {}
    known = {path for path in LONG_FILES if path in tracked()}
    assert known <= set(long), "an excuse that is no longer needed"


def test_every_module_has_a_docstring() -> None:
    silent = [path for path in python_files(*SOURCES) if not ast.get_docstring(tree_of(path))]

    assert silent == []


def test_a_file_is_named_for_what_it_holds() -> None:
    vague = [path for path in python_files(*SOURCES) if Path(path).stem in BANNED_FILE_NAMES]

    assert vague == []


@pytest.mark.parametrize("word", BANNED_WORDS)
def test_no_banned_word_is_used(word: str) -> None:
    pattern = re.compile(word)
    own_path = Path(__file__).relative_to(ROOT).as_posix()
    found = [
        f"{path}:{number}: say {BANNED_WORDS[word]}"
        for path in tracked()
        if path.endswith((".py", ".md", ".proto", ".toml", "Makefile"))
        and path != own_path
        and not path.startswith(GENERATED)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if pattern.search(line)
    ]

    assert found == []


def test_nothing_names_a_path_of_one_machine() -> None:
    own_path = Path(__file__).relative_to(ROOT).as_posix()
    found = [
        f"{path}:{number}"
        for path in tracked()
        if path != own_path and not path.startswith(GENERATED) and not PACKED.fullmatch(path)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if MACHINE_PATHS.search(line)
    ]

    assert found == []


def test_every_page_that_a_source_cites_is_in_the_tree() -> None:
    """A rule's source must be open to the reader: a page of this tree, or AWS's by its title."""
    names = {path.split("/")[-1] for path in tracked()} | set(tracked()) | CITED_ELSEWHERE
    broken = [
        f"{path}:{number}: {cited}"
        for path in python_files(*SOURCES)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        for cited in CITED_FILE.findall(line)
        if cited not in names and not any(known.endswith("/" + cited) for known in tracked())
    ]

    assert broken == []


def test_the_operator_folder_shadows_nothing() -> None:
    """`operator/__init__.py` would hide the standard library's `operator` from everybody."""
    assert "operator/__init__.py" not in tracked()


def test_test_folders_are_not_packages() -> None:
    assert [p for p in tracked() if p.startswith("tests/") and p.endswith("__init__.py")] == []


def test_no_test_patches_a_module_from_outside() -> None:
    """A fake is passed in through an interface; a patch tests the patch."""
    patching = [
        path
        for path in python_files("tests")
        if any(name.split(".")[:2] == ["unittest", "mock"] for name in imports_of(path))
    ]

    assert patching == []


def test_no_pattern_repeats_a_group_possessively() -> None:
    """Debian 12's Python 3.11.2 matches those wrongly. An atomic group says the same."""
    possessive = re.compile(r"\)[*+?]\+")

    assert [path for path in python_files(*PRODUCT) if possessive.search(text_of(path))] == []


def test_no_module_is_dead() -> None:
    product = python_files(*PRODUCT)
    imported = set().union(*(imports_of(path) for path in product), set())
    imported.update(*(re.findall(r'run_of\("([\w.]+)"', text_of(path)) for path in product))
    dead = {
        module_name(path)
        for path in product
        if not path.endswith("__init__.py") and module_name(path) not in imported
    }
    by_name = {
        f"stator_node.features.{it}.{part}" for it in FEATURES for part in ("feature", "flags")
    }

    assert dead - by_name - set(ENTRANCES) == set()


def test_the_scripts_in_strings_import_what_is_there() -> None:
    """Python only prints an error of `sitecustomize`, so its test would run without the patch."""
    modules = {module_name(path): path for path in tracked() if re.match(r"\w+/stator_.*py$", path)}
    statement = re.compile(r"^ *from (stator_[\w.]+) import ([\w, ]+)$", re.MULTILINE)
    missing = [
        f"{path}: {module}.{name}"
        for path in python_files("tests", "benchmarks")
        for module, names in statement.findall(text_of(path))
        for name in (each.split()[0] for each in names.split(","))
        if f"{module}.{name}" not in modules
        and not (module in modules and re.search(rf"\b{name}\b(?!\.py)", text_of(modules[module])))
    ]

    assert missing == []


def test_no_modules_import_each_other_in_a_circle() -> None:
    product = {module_name(path): imports_of(path) for path in python_files(*PRODUCT)}
    modules = {module_name(path) for path in python_files(*PRODUCT) if "__init__" not in path}

    graphlib.TopologicalSorter({name: product[name] & modules for name in modules}).prepare()


@pytest.mark.parametrize("package", ["core/stator_core", "node/stator_node"])
def test_a_package_has_at_most_ten_folders_at_its_top(package: str) -> None:
    folders = {path.split("/")[2] for path in tracked() if re.match(f"{package}/.+/", path)}

    assert 0 < len(folders) <= 10


def test_the_core_reads_no_clock_and_has_no_coroutine() -> None:
    """import-linter watches the imports; these two need none."""
    core = python_files("core")
    clocks = [path for path in core if CLOCK_CALLS.search(text_of(path))]
    coroutines = [
        path
        for path in core
        if any(isinstance(node, ast.AsyncFunctionDef) for node in ast.walk(tree_of(path)))
    ]

    assert clocks == []
    assert coroutines == []


def test_every_core_and_node_module_has_a_test_file_of_its_name() -> None:
    """Tests lie in the same folders as what they test, so both are easy to find."""
    untested = [
        path
        for path in python_files("core", "node")
        if not path.endswith(("__init__.py", "__main__.py", "/feature.py"))
        and not re.sub(r"/stator_\w+", "", path).startswith(tuple(TESTED_ELSEWHERE))
        and re.sub(r"(\w+)/\w+/(.*/)?(.+)", r"tests/\1/\2test_\3", path) not in tracked()
    ]

    assert untested == []
