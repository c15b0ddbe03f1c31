"""Where a pool sends its metrics, traces and audit records."""

from __future__ import annotations

from dataclasses import replace

from stator_operator.resources.pool_schema.targets import URL_PATTERN
from stator_operator.resources.schema import ListOf, Number, Structure, Text

TELEMETRY = Structure(
    "Where the pods push metrics and traces. A change restarts the pods, one by one.",
    {
        "otlpEndpoint": Text(
            "The collector that takes OTLP over HTTP, such as http://collector.monitoring:4318.",
            512,
            pattern=URL_PATTERN,
        ),
        "traceSampleRatio": Number(
            "The share of requests that are traced. Without it, 0.001.", 0, 1
        ),
    },
    required=("otlpEndpoint",),
)
LOG_LEVELS = ("debug", "info", "warning", "error")
LOG_LEVEL = Text(
    "The pods' log level. Without it, info. A change restarts the pods, one by one;"
    " `kubectl stator log-level` needs no restart.",
    values=LOG_LEVELS,
)
TABLE_NAME = Text("The name of a table.", 255, 3, "^[a-zA-Z0-9_.-]+$")
AUDIT = Structure(
    "Gateways audit management events, by default on their standard output. A change restarts"
    " them, one by one.",
    {
        "table": replace(TABLE_NAME, description="The table that takes the records. It is made."),
        "data": ListOf(
            "Which acts on items are recorded too.",
            Text("A kind of act.", values=("reads", "writes", "refusals")),
            items_max=3,
            is_set=True,
        ),
        "dataTables": ListOf(
            "Only on these tables. Without it, on all.", TABLE_NAME, items_max=100, is_set=True
        ),
        "values": Text(
            "Which values of items their records show. Without it, none.",
            values=("none", "keys", "all"),
        ),
    },
)
