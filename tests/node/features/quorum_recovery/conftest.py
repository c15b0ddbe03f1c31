"""These tests recover a pool in the simulation of the whole product."""

from simulation.quorum_recovery import losing

follow, lone_survivor = losing.follow, losing.lone_survivor
