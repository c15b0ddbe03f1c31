"""The entry point of `kubectl stator`: runs one command and prints its result.

Called by `kubectl`, which finds the program `kubectl-stator` on the path. Returns 0, or 1 where the
cluster cannot be reached or says no; the reason is on standard error.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from importlib.metadata import version
from pathlib import Path
from typing import Any, TextIO

from stator_node.cli.backups.listing import full_listing
from stator_node.cli.checks.actions import follow, show
from stator_node.cli.kubectl.command_line import PluginSettings, parse
from stator_node.cli.kubectl.deleted_tables import undelete_or_purge
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.log_level import log_level
from stator_node.cli.kubectl.pool_verdict import verdict_of
from stator_node.cli.kubectl.pool_view import (
    NoSuchPod,
    PoolView,
    describe,
    describe_partitions,
    of_table,
)
from stator_node.cli.kubectl.pools import (
    NoSuchPool,
    ask,
    audit_flags,
    find_pool,
    find_pools,
    with_cluster,
)
from stator_node.cli.kubectl.recover import recover
from stator_node.cli.kubectl.report import write_report
from stator_node.cli.status.verdict import Verdict
from stator_node.cli.upgrade.actions import finalized
from stator_node.cli.usage.listing import callers_listing, hot_listing
from stator_node.printing import escape_what_cannot_be_printed

REPLACE_ANNOTATION = "stator.dev/replace"
STATUS_CALL_SECONDS = 15.0  # A command in a pod gives up sooner, and says why.


def main() -> None:
    """The entry point of `kubectl-stator`."""
    os.umask(0o077)  # A report has the pods' logs, and in them the audit.
    escape_what_cannot_be_printed()
    sys.exit(run(parse(sys.argv[1:]), sys.stdout))


def run(settings: PluginSettings, out: TextIO) -> int:
    """Do what is asked, and say how it went by the exit code."""
    kubectl = Kubectl(settings.kubectl_options)
    actions: dict[str, Callable[[Kubectl, PluginSettings, TextIO], int | None]] = {
        "status": _status,
        "partitions": _partitions,
        "backups": _backups,
        "callers": _ranking,
        "hot": _ranking,
        "check": _check,
        "drain": _drain,
        "replace": _replace,
        "transfer": _transfer,
        "finalize": _finalize,
        "recover": recover,
        "undelete": undelete_or_purge,
        "purge": undelete_or_purge,
        "log-level": log_level,
        "report": _report,
        "console": _console,
    }
    try:
        return actions[settings.action](kubectl, settings, out) or 0
    except (KubectlFailed, NoSuchPool, NoSuchPod, OSError) as error:
        print(f"kubectl stator: {error}", file=sys.stderr)
        return 1


def _status(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    """As with `kubectl get`, the exit code says that the pools were read, and not how they are."""
    kubectl = kubectl.within(STATUS_CALL_SECONDS)

    def judged(found: PoolView) -> tuple[PoolView, Verdict]:
        view = with_cluster(kubectl, found)
        return view, verdict_of(kubectl, view)

    with ThreadPoolExecutor() as threads:  # A silent pool must not delay the others.
        pools = list(threads.map(judged, find_pools(kubectl, settings.pool)))
    if settings.output == "json":
        told = [view.to_json() | {"verdict": verdict.to_json()} for view, verdict in pools]
        out.write(json.dumps(told, indent=2) + "\n")
    elif pools:
        out.write("\n".join(f"{describe(view)}\n{verdict.to_text()}" for view, verdict in pools))
    else:
        out.write("There is no StoragePool in this namespace.\n")


def _partitions(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    views = [with_cluster(kubectl, each) for each in find_pools(kubectl, settings.pool)]
    if settings.output == "json":
        told = [
            {"pool": view.name, **of_table(view.cluster, settings.subject)}
            for view in views
            if view.cluster is not None
        ]
        out.write(json.dumps(told, indent=2) + "\n")
        return
    out.write("\n".join(describe_partitions(each, settings.subject) for each in views))


def _backups(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    table = (settings.subject,) if settings.subject else ()
    answer = ask(kubectl, find_pool(kubectl, settings.pool), "backups", *table)
    as_json = settings.output == "json"
    out.write(json.dumps(answer, indent=2) + "\n" if as_json else full_listing(answer))


def _ranking(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    numbers = {"minutes": settings.minutes, "top": settings.top}
    words = [f"--{name}={number}" for name, number in numbers.items() if number is not None]
    table = (settings.subject,) if settings.subject else ()
    answer = ask(kubectl, find_pool(kubectl, settings.pool), settings.action, *table, *words)
    listing = callers_listing if settings.action == "callers" else hot_listing
    as_json = settings.output == "json"
    out.write(json.dumps(answer, indent=2) + "\n" if as_json else listing(answer))


def _check(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> int:
    table = (settings.subject,) if settings.subject else ()
    view = with_cluster(kubectl, find_pool(kubectl, settings.pool))

    def describe() -> Any:
        nonlocal view
        try:
            return ask(kubectl, view, "check", *table, "--status")
        except KubectlFailed:  # Another supervisor may lead by the next try.
            view = with_cluster(kubectl, find_pool(kubectl, settings.pool))
            raise

    if settings.status:
        answer = describe()
    else:
        answer = follow(ask(kubectl, view, "check", *table), describe, KubectlFailed)
    return show(answer, settings.output, out, is_status=settings.status)


def _drain(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    assert settings.node is not None
    view = with_cluster(kubectl, find_pool(kubectl, settings.pool))
    cancel = ("--cancel",) if settings.cancel else ()
    answer = ask(kubectl, view, "drain", view.node_of(settings.node), *cancel)
    if settings.cancel:
        out.write(f"Node {answer['node_id']} stays.\n")
    else:
        out.write(f"Node {answer['node_id']} is being drained: see `kubectl stator status`.\n")


def _replace(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    assert settings.node is not None
    view = find_pool(kubectl, settings.pool)
    pod = view.storage_pod(settings.node)
    mark = f"{REPLACE_ANNOTATION}-" if settings.cancel else f"{REPLACE_ANNOTATION}=true"
    kubectl("annotate", "pod", pod, mark, "--overwrite")
    if settings.cancel:
        out.write(f"Pod {pod} keeps its volume, unless the operator has begun.\n")
    else:
        out.write(
            f"The operator gives pod {pod} another volume as soon as all partitions can do without"
            " it; their replicas are copied there. See `kubectl stator status`.\n"
        )


def _transfer(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    assert settings.node is not None
    assert settings.subject is not None
    view = with_cluster(kubectl, find_pool(kubectl, settings.pool))
    answer = ask(kubectl, view, "transfer", settings.subject, view.node_of(settings.node))
    out.write(f"Node {answer['node_id']} is to lead partition {answer['partition_id']}.\n")


def _finalize(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    view = find_pool(kubectl, settings.pool)
    out.write(finalized(ask(kubectl, view, "finalize", *audit_flags(kubectl, view))))


def _report(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    moment = time.strftime("%Y%m%d-%H%M%S", time.gmtime())
    named = f"stator-report-{kubectl.namespace()}-{moment}.tar.gz"
    file = settings.file or Path(named)
    missing = write_report(kubectl, file, settings.log_lines, version("stator"))
    out.write(
        f"{file}: no Secrets or items are in it, but names of tables, pods and machines are.\n"
    )
    for each in missing:
        out.write(f"not in it: {each}\n")


def _console(kubectl: Kubectl, settings: PluginSettings, _: TextIO) -> None:
    from stator_node.cli.kubectl import console

    view = find_pool(kubectl, settings.pool)
    console.serve(kubectl, view, settings.port, opens_browser=not settings.no_browser)


if __name__ == "__main__":
    main()
