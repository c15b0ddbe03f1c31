"""Runs `stator status`: asks an endpoint or a directory's supervisor, and prints the verdict."""

from __future__ import annotations

import json
import logging
import os
from functools import partial

from stator_node.cli import supervisor_link
from stator_node.cli.endpoint import OWN_REGION, Endpoint
from stator_node.cli.status.arguments import StatusSettings
from stator_node.cli.status.asking import ask_all
from stator_node.cli.status.findings import judge
from stator_node.cli.status.verdict import EXIT_CODES, Verdict


def run(settings: StatusSettings) -> int:
    """Print the verdict, and return its exit code."""
    logging.disable(logging.ERROR)  # A link logs each attempt, and the verdict has the outcome.
    verdict = _verdict(settings)
    if settings.output == "json":
        print(json.dumps(verdict.to_json(), indent=2))
    else:
        print(verdict.to_text(), end="")
    return EXIT_CODES[verdict.health]


def _verdict(settings: StatusSettings) -> Verdict:
    if settings.folder is not None:
        call = partial(supervisor_link.call, settings.folder)
        return judge(f"the cluster in {settings.folder}", ask_all(call, is_up=lambda: False))
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    return judge(f"Stator at {settings.endpoint_url}", ask_all(endpoint.call, endpoint.is_up))
