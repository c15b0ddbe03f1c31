"""The arguments of `stator regions`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint

OF_A_REGION = {
    "pause": "stop replication with a Region, both ways",
    "resume": "resume replication with a Region",
    "give-up": "remove a lost Region for good; the writes that it has not sent are lost",
}
OF_A_WHOLE_REGION = {
    "evacuate": "fail a Region's health check, so that load balancers move its clients",
    "readmit": "end a Region's evacuation",
}


@dataclass(frozen=True, slots=True)
class ReplicationSettings:
    """What `stator regions` asks a gateway for."""

    endpoint_url: str
    action: str
    output: str
    table: str | None = None
    region: str | None = None
    accept_loss: bool = False


def add(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    actions.add_parser("status", help="show each link's state, lag and problems")
    actions.add_parser("compare", help="make all Regions compare and repair their items now")
    for name, purpose in OF_A_REGION.items():
        actions.add_parser(name, help=purpose).add_argument("region", metavar="REGION")
    for action in actions.choices.values():
        action.add_argument("--table", help="only this table (all global tables)")
    for name, purpose in OF_A_WHOLE_REGION.items():
        actions.add_parser(name, help=purpose).add_argument("region", metavar="REGION")
    purpose = (
        "give up the last full replica during a fill, or a second Region of a strong table; "
        "acknowledged writes may be lost"
    )
    actions.choices["give-up"].add_argument("--accept-loss", action="store_true", help=purpose)
    merge = actions.add_parser(
        "merge", help="add another Region's table with the items that it has"
    )
    merge.add_argument("region", metavar="REGION")
    purpose = "accept that its items may replace newer ones, and that deleted items come back"
    merge.add_argument("--accept-loss", action="store_true", help=purpose)
    dismiss = actions.add_parser(
        "dismiss-loss", help="stop reporting a table as incomplete, not deleted or separated"
    )
    for action in (merge, dismiss):
        action.add_argument("--table", required=True, help="the table's name")
    conflicts = actions.add_parser(
        "conflicts", help="list this Region's writes that lost a conflict in the last hour"
    )
    conflicts.add_argument("table", metavar="TABLE")
    for action in actions.choices.values():
        add_endpoint(action)


REGIONS = Command(
    "inspect the replication of global tables; pause or give up a Region",
    add,
    unchecked(ReplicationSettings),
    run_of("stator_node.cli.global_tables.actions"),
)
