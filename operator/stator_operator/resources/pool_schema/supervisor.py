"""The supervisor pods, which change tables and place partitions."""

from __future__ import annotations

from stator_operator.resources.pool_schema.resources import SUPERVISOR_REQUESTS, resources
from stator_operator.resources.schema import Structure

SUPERVISOR = Structure(
    "The two pods that change tables and place partitions.",
    {"resources": resources("What a supervisor pod has.", **SUPERVISOR_REQUESTS)},
)
