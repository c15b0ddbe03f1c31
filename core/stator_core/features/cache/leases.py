"""Leases: how long a cache may serve what it has kept of a partition."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True, eq=False)
class Lease:
    until: float
