"""The project's style, as tests about the source itself.

What ruff, mypy and import-linter cannot say: sizes that fit a mind, modules that tell their place
in the story, words that say what they mean. A rule that a file must break stands in a table below
with its reason; a reason that no longer applies fails too, so the tables cannot rot.
"""

from __future__ import annotations

import ast
import functools
import gc
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent
PRODUCT = ("core", "node", "operator")
SOURCES = (*PRODUCT, "tests", "benchmarks")
GENERATED = "node/stator_node/gateway/generated/"
# The only files that are no text; tests/released/test_folders.py looks into them.
PACKED = re.compile(r"tests/released/\w+/[\w-]+\.tar\.gz")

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
    "stator_node.plugin.__main__": "the `kubectl-stator` command",
    "stator_node.client": "imported by users: the asynchronous Python client",
    "stator_core.raft.memory_storage": "the log's in-memory twin, likewise",
    "stator_node.memory": "the doors' twins in memory: tests, and whoever needs no disk",
    "stator_operator.install.write_crds": "`make crds`",
    "stator_operator.apply_crds": "the chart's Job, before an install or an upgrade",
    "stator_operator.__main__": "the `stator-operator` command",
    "stator_operator.install.access_rules": "the chart's roles are held against it",
}

# Modules that need no test file of their own name, and why; a folder stands for all in it.
TESTED_ELSEWHERE: dict[str, str] = {
    "core/stator_core/raft/": "one machine: transcripts and a seeded world in tests/core/raft",
    "core/stator_core/policies/": "one evaluation: test_documents, test_decisions and test_model",
    "core/stator_core/permissions/": "by what is refused: test_operations, and node/access",
    "node/stator_node/commands/access/": "node/access/test_explaining",
    "core/stator_core/audit/": "by what a record shows: test_records, and node/audit",
    "node/stator_node/commands/auditing.py": "wiring; tests/node/audit",
    "operator/stator_operator/resources/pod_schema.py": "resource_changes.py",
    "operator/stator_operator/resources/table_settings_schema.py": "resource_changes.py",
    "node/stator_node/access/definitions.py": "test_guard",
    "node/stator_node/access/lanes.py": "test_guard",
    "core/stator_core/references/": "node/access/test_every_operation, strict/test_regions_apart",
    "node/stator_node/operations/own_region.py": "likewise",
    "node/stator_node/supervisor/creations.py": "test_operator_tables, operator/tables",
    "node/stator_node/borders/callers.py": "access/test_guard",
    "node/stator_node/sealing/": "one store: test_store, test_steward, test_folder and test_ring",
    "node/stator_node/commands/encryption.py": "wiring: node/sealing/test_folder",
    "core/stator_core/throttling/meter.py": "by what clients get: node/throttling/test_meters",
    "core/stator_core/throttling/bill.py": "likewise",
    "core/stator_core/accounts/": "through IAM and declarations: tests/core/accounts",
    "core/stator_core/journal/": "one machine: tests/node/strong, and the simulator",
    "node/stator_node/strong/": "three Regions together: test_items, and the simulator",
    "node/stator_node/replication/journals.py": "tests/node/strong",
    "core/stator_core/scaling/targets.py": "types, and their JSON: node/scaling/test_book",
    "core/stator_core/scaling/settings.py": "as clients meet it: node/scaling/test_operations",
    "core/stator_core/scaling/members.py": "likewise",
    "core/stator_core/scaling/changes.py": "likewise",
    "core/stator_core/scaling/descriptions.py": "likewise",
    "core/stator_core/scaling/wishes.py": "node/scaling/test_objects",
    "core/stator_core/scaling/replica": "two Regions together: node/scaling/test_replicas",
    "core/stator_core/partiql/": "stages of one translation: tests/core/partiql, test_partiql",
    "node/stator_node/commands/settings.py": "dataclasses alone; test_arguments makes them",
    "node/stator_node/commands/archive/listing.py": "test_actions, and the plugin's test_main",
    "node/stator_node/borders/line.py": "test_calls, test_port",
    "node/stator_node/borders/words.py": "test_calls, test_port",
    "node/stator_node/gateway/http/services/": "as clients speak to it: test_door there",
    "core/stator_core/monitoring/": "stages of one answer: test_figures, test_metric_math there",
    "node/stator_node/monitoring/": "through its operations: test_service",
    "core/stator_core/services.py": "likewise, and test_errand",
    "node/stator_node/usage/carrying.py": "between processes: tests/cluster/test_capacity.py",
    "node/stator_node/telemetry/outages.py": "with a real exporter: test_span_export",
    "node/stator_node/telemetry/log_lines.py": "test_spans, gateway/test_trace_context",
    "node/stator_node/telemetry/metric_export.py": "test_metrics",
    "node/stator_node/operations/request_counts.py": "test_request_figures",
    "node/stator_node/cluster/figures.py": "between processes: tests/cluster/test_metrics.py",
    "node/stator_node/roles/": "roles/test_role, processes/test_control, and every black-box test",
    "node/stator_node/processes/": "processes/test_control, and every black-box test",
    "node/stator_node/audit/choices.py": "constants alone; commands/test_audit_flags",
    "node/stator_node/backups/operations.py": "names alone; processes/test_control",
    "node/stator_node/borders/listening.py": "tests/cluster/test_regions.py",
    "node/stator_node/usage/collector.py": "insights/test_rules, conformance/test_cloudwatch",
    "node/stator_node/commands/command_settings.py": "dataclasses alone; test_arguments makes them",
    "node/stator_node/commands/topics.py": "test_cli",
    "node/stator_node/commands/local.py": "wiring; every black-box test starts it",
    "node/stator_node/clock.py": "the machine's own: tests/cluster/test_machine_faults.py",
    "node/stator_node/commands/cluster.py": "tests/cluster/test_cluster_command.py",
    "node/stator_node/doors.py": "Protocols alone; each implementation has its tests",
    "node/stator_node/partitions/surroundings.py": "Protocols alone; host.py has its tests",
    "node/stator_node/partitions/applying.py": "needs a Raft group: test_splits, test_merges",
    "node/stator_node/partitions/proposing.py": "needs a Raft group: test_hosted, test_splits",
    "node/stator_node/partitions/lives.py": "on running pods: test_host, test_merges",
    "node/stator_node/partitions/snapshots.py": "on running pods: test_host",
    "node/stator_node/partitions/scrubbing.py": "on running pods: test_scrub",
    "node/stator_node/cluster/counters.py": "supervisor/test_record_check",
    "node/stator_node/storage_node/counter_requests.py": "likewise",
    "node/stator_node/storage_node/steering.py": "asked over the wire: test_node_requests",
    "node/stator_node/storage_node/member_requests.py": "likewise: test_node_requests",
    "node/stator_node/storage_node/replica_requests.py": "likewise: test_node_requests",
    "node/stator_node/storage_node/range_requests.py": "likewise: test_splits, test_merges",
    "node/stator_node/storage_node/item_requests.py": "likewise: test_partition_requests",
    "node/stator_node/storage_node/fill_requests.py": "likewise: backups/test_filling",
    "node/stator_node/backups/item_sinks.py": "test_filling, test_restores",
    "core/stator_core/regions/membership.py": "tests/node/regions",
    "core/stator_core/regions/strong.py": "tests/node/regions",
    "core/stator_core/regions/rounds.py": "tests/node/regions",
    "core/stator_core/regions/settings.py": "tests/node/regions",
    "core/stator_core/wishes/replica_steps.py": "tests/node/regions",
    "core/stator_core/requests/tables/replica_updates.py": "conformance/test_global_tables",
    "core/stator_core/requests/tables/legacy_global_tables.py": "likewise",
    "node/stator_node/tables/no_regions.py": "likewise",
    "node/stator_node/tables/old_counts.py": "through boto3: test_local_rules",
    "node/stator_node/regions/joining.py": "test_replica_changes, test_wishes",
    "node/stator_node/regions/parts.py": "every test of its room",
    "node/stator_node/regions/service.py": "wiring; every test of its room asks it",
    "node/stator_node/commands/regions/actions.py": "regions/test_own_operations",
    "node/stator_node/commands/regions/arguments.py": "likewise",
    "node/stator_node/commands/usage/arguments.py": "test_actions, test_insights_and_cost",
    "node/stator_node/backups/parts.py": "every test of its room",
    "node/stator_node/backups/service.py": "wiring; every test of its room asks it",
    "core/stator_core/requests/backups/": "as clients meet them: conformance/test_backups",
    "node/stator_node/storage_node/transaction_requests.py": "wiring; tests/node/transactions",
    "node/stator_node/operations/engine.py": "a Protocol alone; both engines have their tests",
    "node/stator_node/operations/fence.py": "ranges: test_items; locks: test_participant",
    "node/stator_node/commit/open_records.py": "needs a Raft group: test_participant",
    "node/stator_node/transactions/staging.py": "test_one_process, test_participant",
    "node/stator_node/transactions/parts.py": "the splits of test_coordinator",
    "node/stator_node/transactions/homes.py": "test_recovery, test_deleted_tables",
    "node/stator_node/transactions/memo_sweep.py": "test_one_process, test_recovery",
    "core/stator_core/tables/replication.py": "types alone; test_batches",
    "core/stator_core/partitions/arrivals.py": "judged by what arrives: test_sender",
    "node/stator_node/replication/": "likewise: test_sender, and the simulator's Regions",
    "node/stator_node/single/replication.py": "likewise: test_sender",
    "node/stator_node/storage_node/replication_requests.py": "the simulator's Regions",
    "core/stator_core/transactions/trial.py": "the first half of every step: test_steps",
    "core/stator_core/transactions/messages.py": "test_steps",
    "core/stator_core/archive/lines.py": "types alone; test_objects",
    "core/stator_core/archive/coverage.py": "against random histories: test_reader",
    "core/stator_core/archive/needs.py": "likewise: test_reader",
    "node/stator_node/archive/": "judged by what comes back: test_reader, test_keeper, test_remote",
    "node/stator_node/storage_node/archive_requests.py": "asked by the keeper: test_remote",
    "node/stator_node/buckets/settings.py": "on a folder and on S3: test_store",
    "node/stator_node/buckets/stored.py": "on a folder and on S3: test_store",
    "node/stator_node/buckets/clouds.py": "on a folder and on S3: test_store",
    "node/stator_node/buckets/whole_files.py": "on a folder and on S3: test_store",
    "node/stator_node/buckets/bucket.py": "Protocols alone",
    "node/stator_node/files/": "stages of reading a file: tests/node/files, by format",
    "node/stator_node/backups/transfers.py": "test_exports, test_imports",
    "node/stator_node/backups/import_run.py": "test_imports",
    "core/stator_core/requests/transfers/members.py": "test_export_table, test_import_table",
    "node/stator_node/commands/local_zones.py": "wiring; every test in tests/cluster starts it",
    "node/stator_node/commands/gateway_process.py": "wiring; test_separate_processes",
    "node/stator_node/commands/supervisor_process.py": "wiring; test_separate_processes",
    "node/stator_node/supervisor/operator_backups.py": "tests/operator/backups/test_reconcile.py",
    "node/stator_node/single/table_work.py": "the work of test_table_life, which runs on it",
    "node/stator_node/supervisor/requests.py": "asked by the command, as people ask: "
    "tests/cluster/test_cluster_command.py",
    "core/stator_core/expressions/reserved_words.py": "data; test_substitutions and test_parser",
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
MACHINE_PATHS = re.compile(r"(?<![\w.])/(?:root|work|home)/\w|\.\./shared\b|\bshared/")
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
    dead = {
        module_name(path)
        for path in product
        if not path.endswith("__init__.py") and module_name(path) not in imported
    }

    assert dead - set(ENTRANCES) == set()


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
        and not path.startswith(tuple(TESTED_ELSEWHERE))
        and re.sub(r"(\w+)/\w+/(.*/)?(.+)", r"tests/\1/\2test_\3", path) not in tracked()
    ]

    assert untested == []
