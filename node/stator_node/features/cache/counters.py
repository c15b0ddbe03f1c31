"""What a cache node counts. Plain numbers, which `metrics.py` gives DAX's names."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field


@dataclass(slots=True)
class Lookups:
    hits: int = 0
    misses: int = 0


@dataclass(slots=True)
class Counters:
    items: Lookups = field(default_factory=Lookups)
    queries: Lookups = field(default_factory=Lookups)
    scans: Lookups = field(default_factory=Lookups)
    requests: Counter[str] = field(default_factory=Counter)  # by operation
    errors: int = 0  # the caller's
    faults: int = 0  # the server's
    throttled: int = 0
    refused_leases: int = 0
    # Of the DAX port, whose server counts them.
    connections: int = 0
    bytes_in: int = 0
    bytes_out: int = 0
