"""The parts of a StoragePool by which it sizes itself: of its spec, its gateways and its status."""

from __future__ import annotations

from stator_operator.resources.pool_schema.placement import ZONES_MIN
from stator_operator.resources.schema import Boolean, Integer, ListOf, Rule, Structure, Text

PODS_PER_ZONE_MAX = 100
GATEWAYS_MAX = 100
GATEWAYS_DEFAULT = ZONES_MIN
# A load need not be high without a break: its seconds are counted over so many times as long.
SCALE_OUT_WINDOWS = 3
# Placement moves nothing onto a volume that is three quarters full, unless it must.
DISK_PERCENT_MAX = 70

_CPU_PERCENT = Integer(
    "What a pod is to take of the CPU that it requests, or of one core if that is less."
    " Over 100, pods are expected to get more than they request.",
    10,
    10_000,
    70,
)

STORAGE_SCALING = Structure(
    "Has the number of storage pods follow load and data. podsPerZone is then only the first size.",
    {
        "minPodsPerZone": Integer("The fewest pods of a zone.", 1, PODS_PER_ZONE_MAX),
        "maxPodsPerZone": Integer("The most pods of a zone.", 1, PODS_PER_ZONE_MAX),
        "targetCpuPercent": _CPU_PERCENT,
        "targetDiskPercent": Integer("How full volumes are to be.", 10, DISK_PERCENT_MAX, 60),
        "targetOperationsPerSecond": Integer(
            "How many keys a pod is to read or write in a second. Without it, any number.",
            1,
            1_000_000,
        ),
        "scaleOutAfterSeconds": Integer(
            "Pods are added when the load has been over a target for so long in all, within three"
            " times as long.",
            10,
            3_600,
            120,
        ),
        "scaleInAfterSeconds": Integer(
            "A pod leaves when it has not been needed for so long; the next a sixth of that later.",
            30,
            86_400,
            3_600,
        ),
    },
    required=("minPodsPerZone", "maxPodsPerZone"),
    rules=(
        Rule(
            "self.minPodsPerZone <= self.maxPodsPerZone",
            "minPodsPerZone is at most maxPodsPerZone",
            at=".minPodsPerZone",
        ),
        Rule(
            f"self.scaleInAfterSeconds >= {SCALE_OUT_WINDOWS} * self.scaleOutAfterSeconds",
            "scaleInAfterSeconds is at least three times scaleOutAfterSeconds",
            at=".scaleInAfterSeconds",
        ),
    ),
)

GATEWAY_SCALING = Structure(
    "Has a HorizontalPodAutoscaler set the number of gateways, in place of replicas. It needs the"
    " cluster's metrics API.",
    {
        "minReplicas": Integer(
            "The fewest gateways. Keep one for each zone.", 1, GATEWAYS_MAX, GATEWAYS_DEFAULT
        ),
        "maxReplicas": Integer("The most gateways.", 1, GATEWAYS_MAX),
        "targetCpuPercent": _CPU_PERCENT,
    },
    required=("maxReplicas",),
    rules=(
        Rule(
            "self.minReplicas <= self.maxReplicas",
            f"minReplicas is at most maxReplicas, and {GATEWAYS_DEFAULT} unless you set it",
            at=".minReplicas",
        ),
    ),
)


def scaling_status(zones_max: int) -> Structure:
    zone = Structure(
        "A zone.",
        {
            "name": Text("Its name.", 63),
            "pods": Integer("How many pods it is to have.", 1, PODS_PER_ZONE_MAX),
            "retryAt": Text("When a zone that had no room gets pods again.", format="date-time"),
        },
        required=("name", "pods"),
    )
    decision = Structure(
        "The last change of these numbers.",
        {
            "time": Text("When it was decided.", format="date-time"),
            "reason": Text("Why, in one word.", 64),
            "message": Text("Why, for people.", 2_048),
            "announced": Boolean("Whether its Event has been posted."),
        },
        required=("time", "reason", "message", "announced"),
    )
    return Structure(
        "What spec.autoScaling has decided.",
        {
            "zones": ListOf("The zones one by one.", zone, items_max=zones_max, keys=("name",)),
            "lastDecision": decision,
        },
    )
