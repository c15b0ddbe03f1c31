"""The format level: one number that says which stored formats a deployment may write.

An upgraded deployment stays at the level of its data, so the release before can still read all that
is written, and a rollback works. The level rises only when its owner finalizes the upgrade, and
never falls. A new deployment begins at `NEWEST`.

A format that the release before cannot read belongs to the level after that release's. Below that
level, code keeps writing the format before, or refuses the request and names `FINALIZE`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

OLDEST: Final = 4  # Data of a lower level is migrated to this one before it is opened.
NEWEST: Final = 4
FINALIZE: Final = "`stator upgrade finalize` (on Kubernetes, the pool's `spec.formatLevel`)"


def obstacles(wanted: int, processes: Mapping[str, int], silent_nodes: Iterable[str]) -> list[str]:
    """Return why the level cannot rise to `wanted` now, each reason with its remedy.

    `processes` has the newest level that each running process supports. A silent node counts as an
    obstacle, because it may run the old version and would be locked out with its replicas.
    """
    return [
        *(
            f"{name} runs an older release, which supports format level {level}: upgrade or stop it"
            for name, level in sorted(processes.items())
            if level < wanted
        ),
        *(
            f"{name} does not answer, so its release is unknown: start it, or remove it for good"
            for name in sorted(silent_nodes)
        ),
    ]


def too_old(name: str, supported: int, level: int) -> str:
    """Return why a process of an older version is refused by a finalized cluster."""
    return (
        f"this cluster is at format level {level}, and {name} supports only level {supported}: "
        "upgrade it, because a finalized upgrade cannot be rolled back"
    )


def summary(level: int, newest: int) -> str:
    """Return the line of a status that shows the level."""
    if level >= newest:
        return f"Format level {level}."
    return (
        f"Format level {level} of {newest}: the upgrade can still be rolled back. "
        f"Finalize it with {FINALIZE}."
    )
