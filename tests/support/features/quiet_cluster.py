"""A `SmallCluster` for tests of features, which spend most of their virtual time waiting."""

from dataclasses import replace

from support.small_cluster import FAST, SmallCluster

QUIET = replace(FAST, quiesce_after=2 * FAST.election_timeout)


class QuietCluster(SmallCluster):
    """Its idle partitions stop their heartbeats, as in production. That halves a wait's cost."""

    def __init__(self, nodes=3, settings=QUIET, **options):
        super().__init__(nodes, settings, **options)
