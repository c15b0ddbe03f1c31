"""The flags that `stator local --zones 3` passes on to its storage processes."""

from __future__ import annotations

from stator_node.engine.storage.memory_budget import allowance
from stator_node.processes.features import Features
from stator_node.roles.settings import LocalSettings
from stator_node.telemetry.settings import TelemetrySettings


def node_flags(settings: LocalSettings, features: Features) -> tuple[str, ...]:
    """Raises CannotStart."""
    memory = allowance(settings.memory, processes=settings.zones + 1)
    flags = ["--ttl-round-seconds", str(settings.ttl_round_seconds), "--memory", str(memory)]
    flags += ["--enforce-capacity"] if settings.enforce_capacity else []
    if settings.disk_reserve is not None:
        flags += ["--disk-reserve", str(settings.disk_reserve)]
    flags += telemetry_flags(settings.telemetry)
    flags += [flag for feature in features.all for flag in feature.node_flags(settings)]
    return (*flags, "--test-clock") if settings.test_clock else tuple(flags)


def telemetry_flags(telemetry: TelemetrySettings) -> list[str]:
    """The flags that give a storage process these settings. It inherits the environment."""
    flags = [f"--otlp-endpoint={telemetry.endpoint}"] if telemetry.endpoint else []
    return [*flags, f"--trace-sample-ratio={telemetry.trace_sample_ratio}"]
