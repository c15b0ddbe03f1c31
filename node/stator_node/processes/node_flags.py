"""The flags that `stator local --zones 3` passes on to its storage processes."""

from __future__ import annotations

from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.storage.memory_budget import allowance
from stator_node.features.encryption.opening import key_flags
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings, RegionSettings
from stator_node.telemetry.settings import TelemetrySettings


def node_flags(settings: LocalSettings) -> tuple[str, ...]:
    """Raises CannotStart."""
    memory = allowance(settings.memory, processes=settings.zones + 1)
    flags = ["--ttl-round-seconds", str(settings.ttl_round_seconds), "--memory", str(memory)]
    flags += ["--enforce-capacity"] if settings.enforce_capacity else []
    if settings.disk_reserve is not None:
        flags += ["--disk-reserve", str(settings.disk_reserve)]
    flags += key_flags(settings)
    flags += telemetry_flags(settings.telemetry)
    if settings.regions is not None:
        flags += region_flags(settings.regions)
    if settings.store is not None:
        flags += store_flags(settings.store)
        try:
            if settings.store.makes_keys:  # They are told of a file, and make none.
                make_keys(settings.store.keys)
        except OSError as error:
            raise CannotStart(f"the archive's key cannot be made: {error}") from error
    return (*flags, "--test-clock") if settings.test_clock else tuple(flags)


def store_flags(store: StoreSettings) -> list[str]:
    """The flags that give a storage process this archive."""
    flags = {
        "archive": store.archive,
        "archive-keys": store.keys,
        "store-endpoint": store.endpoint,
        "store-region": store.region,
        "store-credentials": store.credentials,
        "store-buckets": store.buckets,
    }
    return [f"--{flag}={value}" for flag, value in flags.items() if value is not None]


def telemetry_flags(telemetry: TelemetrySettings) -> list[str]:
    """The flags that give a storage process these settings. It inherits the environment."""
    flags = [f"--otlp-endpoint={telemetry.endpoint}"] if telemetry.endpoint else []
    return [*flags, f"--trace-sample-ratio={telemetry.trace_sample_ratio}"]


def region_flags(regions: RegionSettings) -> list[str]:
    tls = [f"--region-tls={regions.tls}"] if regions.tls else []
    return [f"--own-region={regions.own}", *tls]
