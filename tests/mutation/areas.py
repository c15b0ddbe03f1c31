"""The modules that decide on safety, by area, and the quick tests that should guard each area."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@dataclass(frozen=True)
class Area:
    """Both fields are patterns with spaces between them. `core/x` means `core/stator_core/x`."""

    modules: str
    tests: str

    def module_paths(self) -> list[str]:
        split = (pattern.split("/", 1) for pattern in self.modules.split())
        return _matches([f"{package}/stator_{package}/{rest}.py" for package, rest in split])

    def test_paths(self) -> list[str]:
        return _matches([f"tests/{pattern}.py" for pattern in self.tests.split()])


def _matches(patterns: list[str]) -> list[str]:
    found = []
    for pattern in patterns:
        paths = sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob(pattern))
        if not paths:
            raise FileNotFoundError(f"tests/mutation/areas.py names {pattern}, which is not there")
        found += paths
    return found


AREAS = {
    "raft": Area(
        """core/raft/dispatch core/raft/election core/raft/log core/raft/membership
        core/raft/progress core/raft/quorum core/raft/raft core/raft/reconfiguration
        core/raft/replication core/raft/state core/raft/witness node/engine/replicas/applying
        node/engine/replicas/proposing node/engine/replicas/rebuilding
        node/engine/replicas/sync_loop""",
        """core/raft/test_* node/engine/replicas/test_* node/engine/commit/test_raft_commit
        node/engine/storage_node/requests/test_*""",
    ),
    "leases": Area(
        """core/raft/currency core/raft/lease core/raft/quiescence core/raft/read_index
        node/engine/replicas/confirmed_reads node/engine/replicas/hosted_replica
        node/engine/replicas/peer_contact""",
        "core/raft/test_* node/engine/replicas/test_* node/engine/storage_node/requests/test_*",
    ),
    "splits": Area(
        """core/engine/partitions/changes core/engine/partitions/merge*
        core/engine/partitions/received node/engine/operations/key_guard
        node/engine/replicas/lifecycle node/engine/storage_node/requests/partition_requests
        node/engine/storage_node/requests/range_requests""",
        """core/engine/partitions/test_* node/engine/replicas/test_*
        node/engine/storage_node/requests/test_* node/engine/operations/test_*
        node/engine/transactions/test_*""",
    ),
    "transactions": Area(
        "core/engine/transactions/* node/engine/transactions/* node/engine/commit/open_records",
        """core/engine/transactions/test_* node/engine/transactions/test_*
        node/engine/commit/test_open_records""",
    ),
    "epochs": Area(
        """core/engine/system_partition/* node/engine/system_partition/*
        node/engine/storage_node/fence node/engine/storage_node/requests/epoch_requests
        node/engine/storage_node/requests/system_requests node/engine/supervisor/election""",
        """core/engine/system_partition/test_* node/engine/system_partition/test_*
        node/engine/storage_node/test_fence node/engine/storage_node/requests/test_*
        node/engine/supervisor/test_election simulation/control/test_election""",
    ),
    "time": Area(
        """core/clock core/engine/agreed_time core/features/backups/archive/unsure_times
        node/engine/commit/stamp_mark node/engine/storage_node/time_keeping""",
        """core/test_clock core/engine/test_agreed_time core/features/backups/archive/test_*
        node/engine/commit/test_stamp_mark node/engine/storage_node/test_time_keeping""",
    ),
    "archive": Area(
        """core/engine/partitions/archive_* core/engine/partitions/feed_retention
        core/features/backups/archive/retention node/features/backups/archive/management/*
        node/features/backups/archive/reading/* node/features/backups/archive/writing/*""",
        """core/engine/partitions/test_* core/features/backups/archive/test_*
        node/features/backups/archive/**/test_*""",
    ),
    "policies": Area(
        """core/model/policies/context core/model/policies/decisions core/model/policies/operators
        core/model/policies/plans core/model/policies/principal core/model/policies/wildcards
        core/features/access/authorization/evaluator
        core/features/access/authorization/leading_keys""",
        """core/model/policies/test_* core/features/access/authorization/test_*
        node/features/access/authorization/test_*""",
    ),
    "cache": Area(
        """core/features/cache/contents core/features/cache/leases node/features/cache/freshness
        node/features/cache/reads node/features/cache/subscri* node/features/cache/writes""",
        "core/features/cache/test_* node/features/cache/test_*",
    ),
    "pool": Area(
        "operator/pools/planning/* operator/pools/evidence",
        "operator/pools/planning/test_* operator/pools/test_evidence",
    ),
}
