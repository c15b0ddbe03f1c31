"""The limit on memory is found wherever a container has it, and the shares leave room."""

from __future__ import annotations

import pytest

from stator_node.engine.storage.memory_budget import (
    DEFAULT_BYTES,
    MIB,
    PROCESS_BYTES,
    MemoryBudget,
    allowance,
    bytes_below_limit,
    node_budget,
)

V1, V2 = "cgroup cgroup rw,memory", "cgroup2 cgroup2 rw"
LIMIT = 600 * MIB


@pytest.mark.parametrize(
    "group,root,kind,files,expected",
    [
        ("0::/", "/", V2, {"memory.max": LIMIT}, LIMIT),
        ("0::/", "/", V2, {"memory.max": "max"}, DEFAULT_BYTES),
        ("0::/pod/c", "/", V2, {"pod/c/memory.max": "max", "pod/memory.max": LIMIT}, LIMIT),
        ("0::/pod/c", "/", V2, {"pod/other/memory.max": LIMIT}, DEFAULT_BYTES),
        ("4:memory:/pod/c\n0::/", "/pod/c", V1, {"memory.limit_in_bytes": LIMIT}, LIMIT),
        ("4:cpu,memory:/a:b", "/", V1, {"a:b/memory.limit_in_bytes": LIMIT}, LIMIT),
        ("4:memory:/", "/", V1, {"memory.limit_in_bytes": 2**63 - 4096}, DEFAULT_BYTES),
        ("nonsense", "/", V2, {}, DEFAULT_BYTES),
    ],
)
def test_the_limit_holds_unless_there_is_a_setting(tmp_path, group, root, kind, files, expected):
    (tmp_path / "cgroup").write_text(f"{group}\n")
    (tmp_path / "mountinfo").write_text(
        f"1 0 8:1 / / rw - ext4 /dev/sda rw\n2 1 0:9 {root} {tmp_path} rw shared:4 - {kind}\n"
    )
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")

    assert allowance(None, proc=tmp_path) == expected
    assert allowance(None, 4, tmp_path) == (LIMIT // 4 if expected == LIMIT else DEFAULT_BYTES)
    assert allowance(8192 * MIB, 4, tmp_path) == 2048 * MIB


def test_without_control_groups_the_cache_has_256_megabytes(tmp_path):
    assert MemoryBudget.of(allowance(None, proc=tmp_path)).cache_bytes == 256 * MIB


@pytest.mark.parametrize("allowed", [256 * MIB, 512 * MIB, 65_536 * MIB])
def test_the_shares_leave_room(allowed):
    budget = MemoryBudget.of(allowed)
    assert budget.cache_bytes + budget.write_buffers_bytes + PROCESS_BYTES < 0.85 * allowed


@pytest.mark.parametrize(
    "setting, requested, limit, cache, buffers",
    [
        (None, None, "max", 256, 384),
        (None, 512, "max", 96, 144),
        (None, 512, 4_224 * MIB, 96, 144),
        (None, 1_024, 512 * MIB, 96, 144),
        (None, 8_320, "max", 2_048, 384),
        (None, 8_320, 4_224 * MIB, 1_024, 384),
        (None, 8_320, 640 * MIB, 128, 192),
        (640, 8_320, "max", 128, 192),
    ],
)
def test_the_budget_follows_the_request_of_the_pod(
    tmp_path, setting, requested, limit, cache, buffers
):
    (tmp_path / "cgroup").write_text("0::/\n")
    (tmp_path / "mountinfo").write_text(f"2 1 0:9 / {tmp_path} rw - {V2}\n")
    (tmp_path / "memory.max").write_text(f"{limit}\n")

    budget = node_budget(setting and setting * MIB, requested and requested * MIB, tmp_path)

    assert budget == MemoryBudget(cache * MIB, buffers * MIB)


@pytest.mark.parametrize(
    "group, kind, name, limit, used, left",
    [
        ("0::/", V2, "memory.max", 900, "anon 200\nfile 700\n", 700),
        ("0::/", V2, "memory.max", "max", "anon 200\n", float("inf")),
        ("4:memory:/", V1, "memory.limit_in_bytes", 900, "rss 1\ntotal_rss 300\n", 600),
    ],
)
def test_cached_files_do_not_count_against_the_limit(
    tmp_path, group, kind, name, limit, used, left
):
    (tmp_path / "cgroup").write_text(f"{group}\n")
    (tmp_path / "mountinfo").write_text(f"2 1 0:9 / {tmp_path} rw - {kind}\n")
    (tmp_path / name).write_text(f"{limit}\n")
    (tmp_path / "memory.stat").write_text(used)

    assert bytes_below_limit(tmp_path) == left
