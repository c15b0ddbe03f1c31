"""Shows the plan of a recovery, asks for its confirmation, and shows the result."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Sequence
from typing import Protocol, TextIO

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.cli.backups.progress import StatusLine, duration
from stator_node.cli.endpoint import Refused
from stator_node.printing import aligned, size

TABLES_IN_STATUS = 20
LOOK_SECONDS = 1.0
SILENCE_SECONDS = 120.0  # Gateways and supervisors start again when a new pool takes over.
PARTITION_OUTCOMES = {
    "RECOVERED": "is read",
    "REFILLED": "is filled again",
    "EMPTIED": "stays EMPTY",
    "NO_SURVIVOR": "cannot be read",
    "SURVIVOR_STOPPED": "lacks its key",
}
TABLE_OUTCOMES = {"COPIED": "serves as {}", "KEPT": "is kept as deleted", "LEFT_OUT": "is left out"}

Row = tuple[str, ...]
# Returns the plan. With a plan's id it confirms that, or with a wish too it carries that out, and
# returns the recovery's status. Raises Refused.
Ask = Callable[[str | None, str | None], Json]


class Steps(Protocol):
    """What the command line asks for."""

    @property
    def confirm(self) -> str | None: ...
    @property
    def cancelled(self) -> str | None: ...
    @property
    def accepted(self) -> str | None: ...
    @property
    def output(self) -> str: ...


def converse(ask: Ask, steps: Steps, keyboard: TextIO, out: TextIO) -> None:
    """Raises Refused."""
    plan_id = steps.confirm or steps.cancelled or steps.accepted
    wish = "CANCEL" if steps.cancelled else "ACCEPT" if steps.accepted else None
    if steps.output == "json":
        out.write(json.dumps(ask(plan_id, wish), indent=2) + "\n")
        return
    plan_id = plan_id or _confirmed_plan(ask(None, None), keyboard, out)
    status = _followed(ask, ask(plan_id, wish))
    if status["State"] == "FAILED":
        raise Refused(
            f"Recovery {plan_id} has failed: {status['Message']}. Its sources are unchanged, and "
            f"stay sealed until you run --cancel {plan_id}"
        )
    out.write(result_text(status))


def _confirmed_plan(plan: Json, keyboard: TextIO, out: TextIO) -> str:
    out.write(plan_text(plan))
    out.flush()
    if plan["Obstacles"]:
        raise Refused("Recovery is refused. " + " ".join(plan["Obstacles"]))
    plan_id, typed = plan["PlanId"], ""
    if keyboard.isatty():
        print(f"\nTo go on, type the plan's id, {plan_id}: ", end="", file=out, flush=True)
        typed = keyboard.readline().strip()
    if typed != plan_id:
        raise Refused(f"Nothing was changed. To carry this plan out, add --confirm {plan_id}")
    return typed


def _followed(ask: Ask, status: Json) -> Json:
    """Show the progress until the copy has ended. It goes on without this command."""
    line, heard_at = StatusLine(time.monotonic), time.monotonic()
    try:
        while status["State"] == "COPYING":
            line.show(status | {"Tables": []})
            time.sleep(LOOK_SECONDS)
            try:
                status, heard_at = ask(status["PlanId"], None), time.monotonic()
            except Refused:
                if time.monotonic() - heard_at > SILENCE_SECONDS:
                    raise
    finally:
        line.clear()
    return status


def plan_text(plan: Json) -> str:
    parts = [summary(status) for status in plan["Recoveries"] if status["State"] != "CANCELLED"]
    if plan["Scope"] == "NONE":
        return "\n".join(parts)
    nodes = [
        (node["NodeId"], node["Zone"] or "-", node["Pod"] or "-") for node in plan["LostNodes"]
    ]
    parts += _listed("These nodes do not answer:", ("NODE", "ZONE", "POD"), nodes)
    parts += _listed(
        "These partitions have lost their majority:",
        ("TABLE", "FROM HASH", "SURVIVOR", "WRITES MAY BE MISSING", "OUTCOME"),
        [_partition_row(partition) for partition in plan["Partitions"]],
    )
    parts += _listed(
        "These tables are sealed and copied, each to a new TableId:",
        ("TABLE", "SIZE", "WRITES MAY BE MISSING", "THE ARCHIVE HAS", "OUTCOME"),
        [_table_row(table) for table in plan["Tables"]],
    )
    parts.append("".join(f"- {text}\n" for text in (*_needs(plan), *plan["Warnings"])))
    return "\n".join(parts)


def _partition_row(partition: Json) -> Row:
    return (
        partition["Name"],
        partition["Range"][0][1:],
        partition["Survivor"] or "none",
        _missing(partition),
        PARTITION_OUTCOMES[partition["Outcome"]],
    )


def _table_row(table: Json) -> Row:
    archived = f"until {time_text(table['ArchivedUntil'])}" if "ArchivedUntil" in table else "-"
    outcome = TABLE_OUTCOMES[table["Outcome"]].format(table["Becomes"])
    return table["Name"], size(table["Bytes"]), _missing(table), archived, outcome


def _needs(plan: Json) -> list[str]:
    needs = plan["Needs"]
    room, wait = f"{size(needs['Bytes'])} in each zone", f"about {duration(needs['Seconds'])}"
    if plan["Scope"] == "POOL":
        new = f"A new pool needs {needs['Nodes']} pods with empty volumes, and {room}."
        return [f"{new} All tables wait until those run, and then {wait}."]
    return [f"The copies need {room}. These tables wait {wait}."] if plan["Tables"] else []


def result_text(status: Json) -> str:
    parts = [summary(status, len(status["Tables"]) + len(status["Notes"]))]
    if status["State"] == "CANCELLED" and status["Scope"] == "POOL":
        parts.append(
            "If you started its new nodes by hand, stop them, empty their directories, and start "
            "the supervisors again.\n"
        )
    if status["State"] != "RECOVERED":
        return "\n".join(parts)
    parts += _listed(
        "The transactions of these items may be applied only in part:",
        ("TABLE", "KEY", "TRANSACTION"),
        [(of["TableName"], of["Key"] or "-", of["Transaction"]) for of in status["DoubtfulItems"]],
    )
    parts += _listed(
        "These items were damaged. Each is missing, or comes from an older replica:",
        ("TABLE", "KEY", "LOGGED AS", "OUTCOME"),
        [
            (of["TableName"], of["Key"] or "-", of["LoggedAs"], of["Outcome"].lower())
            for of in status["DamagedItems"]
        ],
    )
    return "\n".join(parts)


def summary(status: Json, lines_max: int = TABLES_IN_STATUS) -> str:
    """Say how far a recovery is and what it may have lost, also for the cluster's status."""
    plan_id, state = status["PlanId"], status["State"]
    lines = [
        f"{table['Becomes']}: writes may be missing {_missing(table)}" for table in status["Tables"]
    ]
    lines = [*lines, *status["Notes"]] if state in ("RECOVERED", "ACCEPTED") else []
    if len(lines) > lines_max:
        lines[lines_max:] = [f"and {len(lines) - lines_max} more, which --output json lists"]
    if message := status.get("Message"):
        lines.append(message)
    if state == "RECOVERED":
        lines.append(f"Its sources stay until you run `stator recover --accept {plan_id}`.")
    return (
        f"Recovery {plan_id}, which {status['ConfirmedBy']} confirmed at "
        f"{time_text(status['ConfirmedAt'])}, is {state}.\n"
    ) + "".join(f"  {line}\n" for line in lines)


def _listed(heading: str, columns: Row, rows: Sequence[Row]) -> list[str]:
    return [f"{heading}\n{aligned([columns, *rows])}"] if rows else []


def _missing(loss: Json) -> str:
    since = loss["MissingSince"]
    return f"since {'the beginning' if since is None else time_text(since)}"
