"""`kubectl stator log-level`: runs `stator cluster log-level` in the leading supervisor."""

from __future__ import annotations

import json
from typing import TextIO

from stator_node.cli.kubectl.command_line import PluginSettings
from stator_node.cli.kubectl.kubectl import Kubectl
from stator_node.cli.kubectl.pools import ask, audit_flags, find_pool
from stator_node.cli.log_level.actions import levels_listing

NO_PROCESS = "no process of this pod has answered"


def log_level(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> int:
    """Return 1 if a process was not reached. Raises KubectlFailed, NoSuchPool."""
    view = find_pool(kubectl, settings.pool)
    words = [settings.level, *audit_flags(kubectl, view)] if settings.level else []
    if settings.minutes is not None:
        words.append(f"--minutes={settings.minutes}")
    answer = ask(kubectl, view, "log-level", *words)
    # The supervisor cannot know a pod that has no link to any storage node, but Kubernetes does.
    hosts = {each["Host"] for each in answer["Processes"]} | set(view.earlier_pods)
    for pod in view.pods:
        name = pod["metadata"]["name"]
        is_named = any(
            each.get("Host") == name or f"-{name}-" in each["Name"] for each in answer["NotReached"]
        )
        if name not in hosts and not is_named:
            answer["NotReached"].append({"Name": name, "Reason": NO_PROCESS})
    as_json = settings.output == "json"
    out.write(json.dumps(answer, indent=2) + "\n" if as_json else levels_listing(answer))
    return 1 if answer["NotReached"] else 0
