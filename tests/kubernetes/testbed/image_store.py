"""Every image of the tests, unpacked once by a containerd of its own. Nodes link to it (`node.sh`).

Unpacking takes twelve seconds of a processor, and a run of the tests starts twenty nodes.
"""

from __future__ import annotations

import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

from released import releases
from testbed.cache import keep_newest, kept
from testbed.images import RELEASED, basic_images, stator_archive
from testbed.processes import NotReady, Processes
from testbed.programs import found

STORES_KEPT = 3
START_SECONDS = 60.0
CONTAINERD = """\
version = 2
root = "{root}"
state = "{folder}/state"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]

[grpc]
  address = "{folder}/socket"
"""


@functools.cache
def image_store() -> Path:
    """containerd's folder with the small images, today's, and the latest release's.

    Raises Missing.
    """
    archives = sorted(basic_images().glob("*.tar"))
    archives.append(
        stator_archive(RELEASED.format(releases.LATEST), releases.source(releases.LATEST))
    )
    version = subprocess.check_output([found("containerd"), "--version"], text=True)
    # Only today's image differs from commit to commit, so the others are unpacked once.
    older = kept("older-images", f"{version}{archives}", functools.partial(_unpack, archives))
    keep_newest(older, STORES_KEPT)
    todays = stator_archive()
    store = kept("unpacked", f"{older}{todays}", functools.partial(_add, older, todays))
    keep_newest(store, STORES_KEPT)
    return store


def _add(older: Path, archive: Path, root: Path) -> None:
    """Layers never change, so they are linked. containerd writes to its databases."""
    subprocess.run(["cp", "--archive", "--link", f"{older}/.", root], check=True)
    for database in older.glob("*/*.db"):
        (own := root / database.relative_to(older)).unlink()
        shutil.copy(database, own)
    _unpack([archive], root)


def _unpack(archives: list[Path], root: Path) -> None:
    with tempfile.TemporaryDirectory() as made:
        folder = Path(made)
        (folder / "config").write_text(CONTAINERD.format(root=root, folder=folder))
        processes = Processes(folder)
        processes.start("containerd", [str(found("containerd")), f"--config={folder}/config"])
        try:
            processes.wait_for("containerd", "socket", (folder / "socket").exists, START_SECONDS)
            client = [found("ctr"), f"--address={folder}/socket", "--namespace=k8s.io"]
            for archive in archives:
                command = [*client, "images", "import", archive]
                done = subprocess.run(command, capture_output=True, text=True, check=False)
                if done.returncode:
                    raise NotReady(f"import of {archive}: {done.stderr}")
        finally:
            processes.stop("containerd")
