"""Selects the nodes from which a recovery goes on, when some volumes were put back from copies.

A rewound node has forgotten votes and entries, so it must never vote with its old peers again.
Either all rewound nodes are given up, or all zones but one. The planner then gives a new group to
each partition with a rewound member, also where that zone has two copies of it.

The planner sees only the selected nodes, and takes the others for lost.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from stator_core.engine.quorum_recovery.plan import SYSTEM, Outcome, Plan, plan
from stator_core.engine.quorum_recovery.survey import Survey
from stator_core.times import time_text


class Selection(NamedTuple):
    kept: Sequence[Survey]
    given_up: Sequence[Survey] = ()

    def warnings(self, planned: Plan) -> Iterator[str]:
        """Yield what a person must know of the nodes that answer, and are given up all the same."""
        if not self.given_up:
            return
        if not planned.losses:
            yield (
                f"The volumes of these nodes were put back from copies: {_names(self.given_up)}. "
                "The other nodes have all data, so give these empty volumes."
            )
            return
        yield (
            "The volumes are of different moments, so these nodes are excluded although they "
            f"answer: {_names(self.given_up)}. Keep their snapshots until you have checked the "
            "data. To get all tables as of one instant, restore the pool from the archive instead."
        )
        kept_until = max(map(_last_write, self.kept))
        if later := [each for each in self.given_up if _last_write(each) > kept_until]:
            yield (
                f"These nodes have later writes, up to {time_text(max(map(_last_write, later)))}, "
                f"which are lost: {_names(later)}. To go on from their zone instead, stop the "
                "nodes of the other zones, and run the command again."
            )


def select(surveys: Sequence[Survey], excluded: Collection[str]) -> Selection:
    """Prefer the fewest ranges without a survivor, then sound volumes, then the newest zone."""
    sound = [each for each in surveys if each.rewound_to is None]
    if len(sound) == len(surveys):
        return Selection(surveys)
    empty = [each for each in sound if not each.survivors]  # New volumes fit any zone.
    holders = [each for each in surveys if each not in empty]
    zones = [[it for it in holders if it.zone == zone] for zone in {it.zone for it in holders}]
    zones.sort(key=lambda nodes: (-min(map(_moment, nodes)), nodes[0].zone))
    choices = [_only(nodes, surveys) for nodes in (sound, *(it + empty for it in zones)) if nodes]
    return min(choices, key=lambda each: _lacking(each.kept, excluded))


def _only(nodes: Sequence[Survey], surveys: Sequence[Survey]) -> Selection:
    kept_ids = {each.node_id for each in nodes}
    others = {each.node_id: each for each in surveys if each.node_id not in kept_ids}
    # An old copy does not know the nodes that joined later, and they must be excluded too.
    members = {node_id: {"zone": each.zone} for node_id, each in others.items()}
    members |= {key: dict(member) for each in surveys for key, member in each.members.items()}
    kept = [
        replace(each, members=members, running=tuple(it for it in each.running if it not in others))
        for each in map(_until_its_copy, nodes)
    ]
    return Selection(kept, list(others.values()))


def _until_its_copy(survey: Survey) -> Survey:
    """Count a rewound volume's replicas as complete only until its copy was taken.

    Entries from after the volume's return must not hide that earlier ones are missing.
    """
    if (until := survey.rewound_to) is None:
        return survey
    held = (replace(it, complete_until=min(it.complete_until, until)) for it in survey.survivors)
    return replace(survey, survivors=tuple(held))


def _lacking(surveys: Sequence[Survey], excluded: Collection[str]) -> tuple[bool, int]:
    """Return whether these nodes lack the control store, and how many ranges they lack."""
    losses = plan(surveys, excluded).losses
    lacking = [it.keyspace.identifier for it in losses if it.outcome is Outcome.NO_SURVIVOR]
    return SYSTEM.identifier in lacking or not any(it.epoch for it in surveys), len(lacking)


def _moment(survey: Survey) -> float:
    return float("inf") if survey.rewound_to is None else survey.rewound_to


def _last_write(survey: Survey) -> float:
    held = (it for it in survey.survivors if it.keyspace.identifier != SYSTEM.identifier)
    return max((each.complete_until for each in held), default=0.0)


def _names(surveys: Sequence[Survey]) -> str:
    return ", ".join(sorted(f"{each.node_id} ({each.zone})" for each in surveys))
