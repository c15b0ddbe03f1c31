"""What backups add to a storage node: it writes the archive, and does the tasks of jobs."""

from __future__ import annotations

from stator_node.features.backups.archive.node_requests import ArchiveRequests
from stator_node.features.backups.archive.problems import WatchedStore
from stator_node.features.backups.jobs import sink_requests, task_requests
from stator_node.features.backups.jobs.tasks import TaskRunner
from stator_node.roles.storage import StorageRole


def attach(role: StorageRole) -> TaskRunner:
    node = role.node
    sink_requests.register(node)
    objects = WatchedStore(role.objects, role.problems) if role.objects else None
    tasks = task_requests.register(node, objects, role.folder)
    archiving = ArchiveRequests(node, objects.archive if objects else None)
    role.add_metrics(archiving.archivers.families)
    return tasks
