"""The CPU and memory of a container."""

from __future__ import annotations

from stator_operator.resources.schema import Structure, quantity

# What the pods of docs/production/small-pool.md were measured to need, with room to spare.
STORAGE_REQUESTS = {"cpu": "300m", "memory": "512Mi"}
GATEWAY_REQUESTS = {"cpu": "150m", "memory": "256Mi"}
SUPERVISOR_REQUESTS = {"cpu": "50m", "memory": "192Mi"}


def resources(description: str, cpu: str, memory: str) -> Structure:
    """Return the schema of a container's resources. `cpu` and `memory` are the default requests."""

    def amounts(what: str, cpu: str | None, memory: str | None) -> Structure:
        fields = {
            "cpu": quantity("CPU time, in cores.", default=cpu),
            "memory": quantity("Memory.", default=memory),
        }
        return Structure(what, fields, default={} if cpu else None)

    return Structure(
        description,
        {
            "requests": amounts("What a pod is sure to have.", cpu, memory),
            "limits": amounts("What a pod may not go beyond.", None, None),
        },
        default={},
    )
