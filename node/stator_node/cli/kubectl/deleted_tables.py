"""`kubectl stator undelete` and `purge`: each request runs `stator cluster` in the supervisor."""

from __future__ import annotations

from dataclasses import replace
from typing import TextIO

from stator_core.json_types import Json
from stator_node.cli.deleted_tables.actions import DeletedTables
from stator_node.cli.endpoint import Refused, Unanswered
from stator_node.cli.kubectl.command_line import PluginSettings
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.pools import ask, audit_flags, find_pool, with_cluster

FLAGS = {"TableId": "--id", "TargetTableName": "--as"}


def undelete_or_purge(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    """Raises KubectlFailed, NoSuchPool."""
    view = with_cluster(kubectl, find_pool(kubectl, settings.pool))
    if view.cluster is None:
        raise KubectlFailed(f"no supervisor of pool {view.name} answers: {view.reason}")

    def call(operation: str, body: Json) -> Json:
        nonlocal view
        if operation == "StatorListDeletedTables":
            return dict(ask(kubectl, view, "undelete"))
        if operation == "DescribeTable":
            try:
                return dict(ask(kubectl, view, "undelete", "--status", last=body["TableName"]))
            except KubectlFailed as error:  # Another supervisor may lead by the next request.
                view = replace(view, leader=None)
                raise Unanswered(str(error)) from None
        flags = [f"{flag}={body[member]}" for member, flag in FLAGS.items() if member in body]
        flags += audit_flags(kubectl, view)
        return dict(ask(kubectl, view, settings.action, *flags, last=body["TableName"]))

    try:
        DeletedTables(call).carry_out(settings, out)
    except Refused as error:
        raise KubectlFailed(str(error)) from None
