"""Every kind of record in the control store, and what becomes of it when that goes back in time.

A kind is the beginning of its keys, up to the first slash. `Records` refuses one that is not listed
here, and the simulation's judge looks for other keys. So a new kind must answer this question: what
would an old copy of such a record delete, overwrite or promise?
"""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

# The keys of `ControlRole.reconcilers`.
Reconciler = Literal[
    "archive", "checks", "jobs", "regions", "retention", "table objects", "triggers"
]


class Reconciled(NamedTuple):
    """A kind of record that is corrected before any work begins, the supervisor's first."""

    by: Reconciler | Literal["supervisor"]


class Setting(NamedTuple):
    """A kind of record whose latest state only a person knows, so the plan names it.

    An old one destroys no data.
    """

    plural: str


class Harmless(NamedTuple):
    reason: str


RECORD_KINDS: Final[dict[str, Reconciled | Setting | Harmless]] = {
    "table": Reconciled("supervisor"),
    "deleted": Reconciled("supervisor"),
    "identifiers": Reconciled("supervisor"),
    "revisions": Reconciled("supervisor"),
    "supervisor": Reconciled("supervisor"),
    "recoveries": Reconciled("supervisor"),
    "archive": Reconciled("archive"),
    "archive-left": Reconciled("archive"),
    "job": Reconciled("jobs"),
    "job-part": Reconciled("jobs"),
    "check": Reconciled("checks"),
    "retention": Reconciled("retention"),
    "holder": Reconciled("table objects"),
    "trigger": Reconciled("triggers"),
    "account": Setting("users, roles, access keys, identity policies"),
    "function": Setting("triggers"),
    "kept-trigger": Harmless("it sends nothing unless its object returns, and expires"),
    "restored-triggers": Setting("triggers"),
    "kinesis": Setting("Kinesis destinations"),
    "scaling": Setting("auto scaling"),
    "alarm": Setting("alarms"),
    "insight-rule": Setting("insight rules"),
    "cache-clusters": Setting("cache clusters"),
    "alarm-action": Harmless("an action may be delivered twice anyway"),
    "archive-interval": Harmless("it is set when the pool is created or restored"),
    "archive-stores": Harmless("an older one only has the archive checked again"),
    "attribute-list": Harmless("an id follows from its names"),
    "dead-letters": Harmless("it names its table by id, and any other is refused"),
    "early-purge": Harmless("an Event is missed, or posted again"),
    "deletion": Harmless("its event is audited again, with the same id"),
    "key-away": Harmless("the key is tried again"),
    "migrations": Harmless("the records went back with it, and a step may run twice"),
    "object": Harmless("the operator prefers a status or an annotation that is further along"),
    "object-numbers": Harmless("Kubernetes has a greater one, so no absence counts as a deletion"),
    "past": Harmless("the missed minutes are a gap in the metrics"),
    "sizes": Harmless("each storage node keeps its own, and counts again"),
    "quotas": Harmless("the operator compares it, and sends it again"),
    "clock": Harmless("each process keeps its own, and an old one only delays deletions"),
    "told-keys": Harmless("keys that it lacks count as changed"),
    "teams": Harmless("the operator compares it, and sends it again"),
}


def settings() -> str:
    """Name the settings that a recovered control store may lack."""
    plurals = (each.plural for each in RECORD_KINDS.values() if isinstance(each, Setting))
    return ", ".join(dict.fromkeys(plurals))
