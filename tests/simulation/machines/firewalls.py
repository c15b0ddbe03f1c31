"""Turns some of the one-way cuts of `faults.py` into a firewall's: calls fail, but not answers.

A cut of packets in one direction ends the streams of both nodes, since each needs answers. A
firewall ends only those that one of them opens, and the other may think that all is well.
"""

from __future__ import annotations

import random

from simulation.machines.world import Simulator


class Firewalls:
    """Half of the seeds have none. It draws from a chance of its own."""

    def __init__(self, world: Simulator) -> None:
        self._network = world.network
        self._chance = random.Random(f"firewalls {world.seed}")
        self._share = self._chance.choice((0.0, 0.7))

    def meets(self) -> bool:
        return self._chance.random() < self._share

    def block(self, kind: str, name: str, others: list[str]) -> None:
        """A "deaf" node cannot be called, a "dumb" one cannot call; else some calls of each."""
        for other in others:
            for call, of_kind in (((other, name), "deaf"), ((name, other), "dumb")):
                if kind == of_kind or (kind == "partial cut" and self._chance.random() < 0.4):
                    self._network.block_calls(*call)
