"""`stator triggers …`: Stator's own operations on triggers, for people. They ask a gateway.

Errors and records are users' texts, so whatever a terminal would obey is shown as an escape.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator
from typing import Final

from stator_core.features.triggers import progress
from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused
from stator_node.cli.triggers.arguments import TriggersSettings
from stator_node.printing import counted, printable, table_text

_LOST: Final = {
    progress.DROPPED: "dropped: its table of dead letters was full",
    progress.MISSED: "missed: not delivered within 24 hours",
    progress.UNREPORTED: "given up without a message to its OnFailure destination",
}


def run(settings: TriggersSettings) -> int:
    """Returns the exit code."""
    return carry_out(settings, Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ}).call)


def carry_out(settings: TriggersSettings, call: Call) -> int:
    actions = {"list": _list, "dead-letters": _dead_letters, "redrive": _redrive, "purge": _purge}
    try:
        actions[settings.action](settings, call)
    except Refused as error:
        print(f"stator: {printable(str(error))}", file=sys.stderr)
        return 1
    return 0


def _pages(call: Call, operation: str, asked: Json) -> Iterator[Json]:
    more: Json = {}
    while True:
        page = call(operation, asked | more)
        while page.get("Calling"):
            page = call(operation, asked | more | {"Continue": True})
        yield page
        if "NextMarker" not in page:
            return
        more = {"Marker": page["NextMarker"]}


def all_triggers(call: Call, table: str | None = None) -> list[Json]:
    """Return the triggers of one table or of all, by table. Raises Refused."""
    pages = _pages(call, "StatorListTriggers", {"TableName": table})
    triggers = [each for page in pages for each in page["Triggers"]]
    return sorted(triggers, key=lambda each: each["TableName"])


def _list(settings: TriggersSettings, call: Call) -> None:
    triggers = all_triggers(call, settings.table)
    if settings.output == "json":
        print(json.dumps({"Triggers": triggers}))
        return
    head = "UUID TABLE TARGET STATE LAG DELIVERED FILTERED ERRORS DEAD-LETTERS"
    print(table_text(head, [*map(_row, triggers)]) or "There is no trigger.\n", end="")
    for each in triggers:
        for note in _notes(each):
            print(printable(f"{each['UUID']}: {note}"))


def _row(trigger: Json) -> list[str]:
    counts = progress.DELIVERED, progress.FILTERED, progress.ERRORS, progress.DEAD_LETTERS
    target = trigger.get("Function") or trigger["KinesisStreamArn"]
    if "Qualifier" in trigger:
        target += f":{trigger['Qualifier']}"
    return [
        *map(printable, (trigger["UUID"], trigger["TableName"], target, trigger["State"])),
        f"{trigger['LagSeconds']:,.1f}s",
        *(f"{trigger['Counts'][each]:,}" for each in counts),
    ]


def _notes(trigger: Json) -> Iterator[str]:
    if "Owner" in trigger:
        yield f"belongs to the Trigger object {trigger['Owner']}"
    if "MaximumConcurrency" in trigger:
        yield f"makes at most {counted(trigger['MaximumConcurrency'], 'call')} at a time"
    if "EndedAt" in trigger:
        yield f"its stream ended at {time_text(trigger['EndedAt'])}"
    if trigger["SendsExistingItems"]:
        yield "is sending the items that existed"
    if "UnboundDestination" in trigger:
        yield f"reports failures to nobody: no flag has bound {trigger['UnboundDestination']}"
    if "WaitsFor" in trigger:
        yield f"waits: {trigger['WaitsFor']}"
    if trigger.get("LastError") not in (None, trigger.get("WaitsFor")):
        yield f"last error, at {time_text(trigger['LastFailedAt'])}: {trigger['LastError']}"
    for name, said in _LOST.items():
        if count := trigger["Counts"][name]:
            yield f"{counted(count, 'record')} {said}"


def _dead_letters(settings: TriggersSettings, call: Call) -> None:
    """There may be a gigabyte of them, so each is printed as it comes: in JSON as one line."""
    pages, count = _pages(call, "StatorListDeadLetters", {"UUID": settings.uuid}), 0
    for letter in (each for page in pages for each in page["DeadLetters"]):
        count += 1
        if settings.output == "json":
            print(json.dumps(letter))
            continue
        calls, when = counted(letter["Calls"], "call"), time_text(letter["GivenUpAt"])
        print(printable(f"{when}  {letter['Condition']} after {calls}: {letter['Error']}"))
        print(printable(f"  {letter['Record']}"))
    if settings.output != "json":
        print(f"{counted(count, 'dead letter')}.")


def _redrive(settings: TriggersSettings, call: Call) -> None:
    _count_pages(settings, call, "StatorRedriveDeadLetters", "Delivered")


def _purge(settings: TriggersSettings, call: Call) -> None:
    _count_pages(settings, call, "StatorDeleteDeadLetters", "Deleted")


def _count_pages(settings: TriggersSettings, call: Call, operation: str, member: str) -> None:
    """What was done is said also where the rest fails."""
    count, has_begun, refused, reason = 0, False, 0, ""
    try:
        for page in _pages(call, operation, {"UUID": settings.uuid}):
            count, has_begun = count + page[member], True
            refused, reason = refused + page.get("Refused", 0), page.get("Reason", reason)
            if "Problem" in page:
                raise Refused(f"the rest stays: {page['Problem']}")
        if refused:
            raise Refused(f"the target has refused {refused:,} again, which stay: {reason}")
    finally:
        said = f"{member} {counted(count, 'dead letter')}."
        if has_begun:
            print(json.dumps({member: count}) if settings.output == "json" else said)
