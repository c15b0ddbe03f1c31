"""The schema of `spec.teams`: the other namespaces whose Tables may use a pool."""

from __future__ import annotations

from dataclasses import replace

from stator_operator.naming import NAMESPACE_PATTERN
from stator_operator.resources.pool_schema.region import region_name
from stator_operator.resources.pool_schema.targets import ALLOWED_TARGETS, ORIGIN_PATTERN
from stator_operator.resources.schema import Integer, ListOf, Rule, Structure, Text, quantity

TEAMS_MAX = 200

_UNITS = (
    "The most {} units of its tables and global indexes together. Auto scaling counts with its"
    " maximum, and on-demand capacity with its cap."
)
_QUOTA = Structure(
    "How much the team may have. A missing field sets no limit. Lowering one takes nothing away.",
    {
        "tables": Integer("The most tables, including those retained without a Table.", 0),
        "readUnits": Integer(_UNITS.format("read"), 0),
        "writeUnits": Integer(_UNITS.format("write"), 0),
        "storage": quantity(
            "The most bytes of its tables and indexes, as DescribeTable counts them, such as 50Gi."
            " Beyond it, requests that add data are refused.",
            Rule("!self.startsWith('-')", "a quota cannot be negative"),
        ),
    },
)
_REGION = Structure(
    "A Region, exactly as the team's GlobalTables must list it.",
    {"name": region_name("Its name."), "endpoint": Text("Its HOST:PORT.", 259, 1)},
    required=("name", "endpoint"),
)
_TEAM = Structure(
    "A namespace, and what it may use.",
    {
        "namespace": Text("Its name.", 63, 1, f"^{NAMESPACE_PATTERN}$"),
        "tablePrefix": Text(
            "What the names of its new tables begin with, such as `shop.`. Existing tables and"
            " backups keep their owners.",
            64,
            1,
            "^[a-zA-Z0-9][a-zA-Z0-9_.-]*$",
        ),
        "quota": _QUOTA,
        "allowedTargets": replace(
            ALLOWED_TARGETS,
            description="Where its ScheduledExports may write, and its Triggers may send besides"
            " its own Services. The pool's allowedTargets do not apply to teams.",
        ),
        "allowedKmsKeys": ListOf(
            "The keys that its Tables and ScheduledExports may name.",
            Text(
                "A kmsMasterKeyId or s3SseKmsKeyId, exactly as they spell it.",
                2_048,
                1,
                "^[A-Za-z0-9][!-~]*$",
            ),
            items_max=16,
            is_set=True,
        ),
        "allowedRegions": ListOf(
            "The Regions that its GlobalTables may list, including this one.",
            _REGION,
            items_max=16,
            keys=("name",),
        ),
        "endpoint": Text(
            "The URL in its Secret. Without it, that of the Service POOL-gateway.",
            512,
            pattern=f"^{ORIGIN_PATTERN}/?$",
        ),
    },
    required=("namespace", "tablePrefix"),
)
TEAMS = ListOf(
    "The other namespaces whose Tables may name this pool. Without it, none may. Removing one"
    " revokes its key, and deletes no data.",
    _TEAM,
    items_max=TEAMS_MAX,
    keys=("namespace",),
    rules=(
        Rule(
            "self.all(one, self.exists_one(other, other.tablePrefix.startsWith(one.tablePrefix)))",
            "one team's tablePrefix begins with another's: end each with a dot, as in `shop.`",
        ),
    ),
)
TEAMS_NEED_TLS = Rule(
    "!has(self.teams) || size(self.teams) == 0 || self.tls.issuedBy != 'None'",
    "teams need tls.issuedBy Operator or CertManager: without certificates, storage pods and"
    " supervisors cannot tell a team's pod from their own",
    at=".teams",
)
