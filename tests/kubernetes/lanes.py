"""Which tests run side by side. Most of their time is waiting, so lanes can share processors.

A lane is a worker of pytest-xdist with a cluster of its own, and runs each file's tests in
order. `--durations` shows which lane has room for a new file. A cluster takes processor time even
at rest, so only `life` and `chart` have one: a new test of pods belongs in those.
"""

from __future__ import annotations

import os
from pathlib import Path

LANES = {
    "life": (
        "test_failures_in_a_cluster.py",
        "test_incidents_in_a_cluster.py",
        "test_lost_quorum_in_a_cluster.py",
        "test_pool_lifecycle_in_a_cluster.py",
        "test_regions_in_clusters.py",
        "test_small_volumes_in_a_cluster.py",
        "test_tables_in_a_cluster.py",
        "test_undelete_in_a_cluster.py",
    ),
    "chart": (
        "test_backups_in_a_cluster.py",
        "test_cert_manager.py",
        "test_chart_in_a_cluster.py",
        "test_cluster.py",
        "test_image.py",
        "test_install_page.py",
        "test_small_pool_page.py",
        "test_teams_in_a_cluster.py",
        "test_issuer_change_in_a_cluster.py",
        "test_restores_in_a_cluster.py",
        "test_no_dead_end_in_a_cluster.py",
        "test_upgrade_in_a_cluster.py",
    ),
    "no-nodes": (
        "test_admission.py",
        "test_alerts.py",
        "test_chart.py",
        "test_chart_on_a_server.py",
        "test_control_plane.py",
        "test_dashboards.py",
        "test_operator.py",
        "test_pool_objects.py",
    ),
}
REST = "rest"
# These take nodes or the API server away from their lane's cluster, so nothing runs after them.
LAST = (
    "test_restores_in_a_cluster.py",
    "test_cluster.py",
    "test_a_machine_is_lost_for_good_and_its_pod_gets_a_volume_on_another",
)
# What the clusters of all lanes need together.
MEMORY_BYTES_MIN = 15 << 30
INOTIFY_INSTANCES_MIN = 256
INOTIFY_INSTANCES = Path("/proc/sys/fs/inotify/max_user_instances")


def lane_of(file: str) -> str:
    return next((lane for lane, files in LANES.items() if file in files), REST)


def workers() -> int:
    """One for each lane. None on a given cluster or a small machine: one test after the other."""
    if os.environ.get("KUBECONFIG") or not INOTIFY_INSTANCES.exists():
        return 0
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    if memory < MEMORY_BYTES_MIN or int(INOTIFY_INSTANCES.read_text()) < INOTIFY_INSTANCES_MIN:
        return 0
    return len((*LANES, REST))
