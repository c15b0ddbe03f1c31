"""`stator log-level`: one request to a gateway, and its answer as a table."""

from __future__ import annotations

import json
import os
import sys

from stator_core.json_types import Json
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused
from stator_node.cli.log_level.arguments import LogLevelSettings
from stator_node.printing import duration, printable, table_text

ANSWER_SECONDS_MAX = 15.0
WITHOUT_SUPERVISOR = (
    "The command needs a leading supervisor. Without one, restart a process with STATOR_LOG_LEVEL."
)


def run(settings: LogLevelSettings) -> int:
    """Return the exit code, which is 1 also if a process was not reached."""
    environment = {**OWN_REGION, **os.environ}
    endpoint = Endpoint(settings.endpoint_url, environment, seconds=ANSWER_SECONDS_MAX)
    try:
        if settings.level is None:
            answer = endpoint.call("StatorDescribeLogLevel", {})
        else:
            members = {"Level": settings.level, "Minutes": settings.minutes}
            answer = endpoint.call("StatorUpdateLogLevel", members)
    except Refused as error:
        print(error, file=sys.stderr)
        if error.error_name == "ServiceUnavailable":
            print(WITHOUT_SUPERVISOR, file=sys.stderr)
        return 1
    print(json.dumps(answer) if settings.output == "json" else levels_listing(answer).rstrip())
    return 1 if answer["NotReached"] else 0


def levels_listing(answer: Json) -> str:
    rows = [
        [printable(it) for it in (each["Host"], each["Name"], each["Level"], _then(each))]
        for each in answer["Processes"]
    ]
    missing = "".join(printable(_not_reached(each)) + "\n" for each in answer["NotReached"])
    return (table_text("HOST PROCESS LEVEL THEN", rows) + missing).rstrip() + "\n"


def _then(process: Json) -> str:
    seconds = process.get("SecondsLeft")
    return "" if seconds is None else f"{process['OwnLevel']} in {duration(seconds)}"


def _not_reached(process: Json) -> str:
    where = f" on {process['Host']}" if process.get("Host") else ""
    return f"Not reached: {process['Name']}{where}, because {process['Reason']}."
