"""Gives processes what pods have: a volume of their own, and a memory limit. Both need root."""

import contextlib
import os
import shutil
import subprocess
import threading
import time
from collections import Counter
from pathlib import Path

from stator_node.engine.storage.memory_budget import limit_files
from support.blackbox import wait_for

LOOK_SECONDS = 0.5


@contextlib.contextmanager
def volume(path, size_bytes):
    """Mount a sparse ext4 image, which takes only the room of the files that it has."""
    path.mkdir(parents=True)
    image = path.with_suffix(".ext4")
    image.touch()
    os.truncate(image, size_bytes)
    subprocess.run(["mkfs.ext4", "-q", "-m0", image], check=True)
    attach = ["losetup", "--direct-io=on", "--find", "--show", image]
    device = subprocess.check_output(attach, text=True).strip()
    with contextlib.ExitStack() as stack:
        stack.callback(image.unlink)
        stack.callback(subprocess.run, ["losetup", "--detach", device], check=True)
        subprocess.run(["mount", "-o", "discard", device, path], check=True)
        stack.callback(subprocess.run, ["umount", "--lazy", path], check=True)
        yield path


class MemoryLimit:
    """A control group. It also bounds the files that Linux caches for its processes."""

    def __init__(self, name, limit_bytes):
        own = next(each for each in limit_files(Path("/proc/self")) if each.exists())
        # In version 2, a group that has processes can have no limited group below it.
        parent = own.parents[1] if own.name == "memory.max" else own.parent
        self._path = parent / f"stator-size-{os.getpid()}-{name}"
        self._path.mkdir()
        (self._path / own.name).write_text(str(limit_bytes))
        self.launcher = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', self._path / "cgroup.procs"]

    def _figures(self, *names):
        texts = [it.read_text() for name in names if (it := self._path / name).exists()]
        return {name: int(value) for name, value in map(str.split, "".join(texts).splitlines())}

    def used_bytes(self):
        """Return what its processes have allocated, without cached files."""
        figures = self._figures("memory.stat")
        return figures.get("anon", figures.get("total_rss"))

    def kills(self):
        return self._figures("memory.events", "memory.oom_control")["oom_kill"]

    def close(self):
        processes = self._path / "cgroup.procs"
        wait_for(lambda: not processes.read_text() or None, "the end of a killed node's workers")
        self._path.rmdir()


@contextlib.contextmanager
def measured(name, limits, volumes):
    """Print a block's time, the pods' CPU time, and the most that a pod of each kind has used.

    `limits` has a `MemoryLimit` for each pod.
    """
    most, has_ended, began = Counter(), threading.Event(), time.monotonic()
    before = _cpu_seconds(limits)
    after = dict(before)

    def watch():
        while True:
            after.update(_cpu_seconds(limits))
            used = [(f"{pod.data.name} memory", it.used_bytes()) for pod, it in limits.items()]
            used += [("volume", shutil.disk_usage(each).used) for each in volumes]
            for kind, size in used:
                most[kind] = max(most[kind], size)
            if has_ended.wait(LOOK_SECONDS):
                return

    (watcher := threading.Thread(target=watch, daemon=True)).start()
    try:
        yield
    finally:
        has_ended.set()
        watcher.join()
        sizes = ", ".join(f"{kind} {size / 1e6:,.0f} MB" for kind, size in most.items())
        seconds, cpu = time.monotonic() - began, sum(after.values()) - sum(before.values())
        print(f"{name}: {seconds:,.0f} s, {cpu:,.0f} s of CPU; at most {sizes}", flush=True)
    assert not [pod.folder.name for pod, limit in limits.items() if limit.kills()]


def _cpu_seconds(pods):
    """Return them by process id, with those of the workers that have ended."""
    found = {}
    for process in filter(None, [each.process for each in pods]):
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
            found[process.pid] = sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    return found
