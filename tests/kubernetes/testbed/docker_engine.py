"""A Docker engine for tests/containers: the machine's, or one of the tests' own.

The tests' own needs root and cgroup v1, and no registry. Its programs come from Debian 13. It runs
in network, mount and process namespaces that no packet leaves, and keeps its images in the cache.
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from testbed.cache import CACHE, kept, locked
from testbed.images import mirror
from testbed.network_namespace import NetworkNamespace
from testbed.processes import Processes
from testbed.programs import Missing, found, program, run_at

COMMAND_SECONDS = 1800.0
# These run on Debian 12 too. Debian 13's runc does not, so the machine's own serves.
PACKAGES = "docker.io docker-cli docker-buildx docker-compose containerd tini etcd-server"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
SOCKETS = ("/var/run/docker.sock", "~/.docker/run/docker.sock")
BRIDGE, WHEELS_PORT, DEBS_PORT = "172.17.0.1", 9200, 9201
CGROUPS, CGROUP = Path("/sys/fs/cgroup"), "stator-containers"
# containerd makes a folder in /opt.
START = """
set -e
ip link set lo up
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /opt
mount --make-rshared /
env -u GOMAXPROCS -u GOGC dockerd --config-file "$0" &
wait $!
"""


@dataclass(frozen=True, slots=True)
class Engine:
    """Runs commands that find this engine, and kind, kubectl and helm."""

    environment: Mapping[str, str]
    is_own: bool

    def attempt(
        self, *command: str | Path, at: Path | None = None, given: str = ""
    ) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command,
            cwd=at,
            env=self.environment,
            input=given,
            capture_output=True,
            text=True,
            timeout=COMMAND_SECONDS,
            check=False,
        )

    def __call__(self, *command: str | Path, at: Path | None = None, given: str = "") -> str:
        """What a command prints. It must succeed."""
        done = self.attempt(*command, at=at, given=given)
        assert done.returncode == 0, f"{command}:\n{done.stdout[-4000:]}{done.stderr[-4000:]}"
        return done.stdout


def machines_engine() -> Engine | None:
    """The machine's engine, if it has one and `STATOR_DOCKER` is not `own`."""
    has_one = "DOCKER_HOST" in os.environ or any(Path(s).expanduser().exists() for s in SOCKETS)
    if not has_one or os.environ.get("STATOR_DOCKER") == "own":
        return None
    return Engine(_environment(), is_own=False)


def debian_programs() -> Path:
    """The folder into which PACKAGES are unpacked. Raises Missing."""
    return kept("docker", PACKAGES, _unpack)


@contextlib.contextmanager
def own_engine(wheels: Path, debs: Path) -> Iterator[Engine]:
    """Meanwhile the calling thread is in the engine's network, where the ports are published.

    Builds find `wheels` at BRIDGE and WHEELS_PORT, and `debs` at DEBS_PORT. Raises Missing.
    """
    programs = debian_programs()
    with contextlib.ExitStack() as stack:
        stack.enter_context(locked("docker-data"))
        # Not one of pytest's folders: the path of a socket must be short.
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        engine = Engine(_lay_out(folder, programs), is_own=True)
        stack.enter_context(stack.enter_context(contextlib.closing(NetworkNamespace())).entered())
        processes = Processes(folder)
        stack.callback(_remove_cgroups)
        stack.callback(processes.kill_all)
        engine("bash", Path(__file__).with_name("cgroup.sh"), CGROUP)
        for name, served, port in (("wheels", wheels, WHEELS_PORT), ("debs", debs, DEBS_PORT)):
            processes.start(name, ["python3", "-m", "http.server", "-d", str(served), str(port)])
        apart = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        start = [*apart, "bash", "-c", START, str(folder / "daemon.json")]
        processes.start("dockerd", start, engine.environment)
        processes.wait_for(
            "dockerd", "engine", lambda: engine.attempt("docker", "info").returncode == 0, 120
        )
        stack.callback(_empty, engine)
        _empty(engine)  # of what a killed run has left
        yield engine


def check_machine() -> None:
    """Raises Missing where the tests cannot have an engine of their own."""
    if os.geteuid() != 0 or not (CGROUPS / "memory").is_dir():
        raise Missing("there is no Docker engine, and the tests' own needs root and cgroup v1")
    for name in ("runc", "iptables", "ip"):
        found(name)


def _environment() -> dict[str, str]:
    """The variables of `make test-kind` must not reach the `make` that is tested."""
    return {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}


def _lay_out(folder: Path, programs: Path) -> dict[str, str]:
    """Write the settings of the engine and its client. Returns the environment that finds them."""
    host = f"unix://{folder}/docker.sock"
    settings = {
        "data-root": str(CACHE / "docker-data"),
        "hosts": [host],
        "cgroup-parent": f"/{CGROUP}",
        "exec-opts": ["native.cgroupdriver=cgroupfs"],
        "bip": f"{BRIDGE}/16",
        "dns": [BRIDGE],
    }
    (folder / "daemon.json").write_text(json.dumps(settings))
    (folder / "cli-plugins").symlink_to(programs / "usr/libexec/docker/cli-plugins")
    (folder / "bin").mkdir()
    (folder / "bin" / "docker-init").symlink_to(programs / "usr/bin/tini-static")
    for name in ("kind", "kubectl", "helm"):
        (folder / "bin" / name).symlink_to(program(name))
    path = f"{folder}/bin:{programs}/usr/bin:{programs}/usr/sbin:{os.environ['PATH']}:/usr/sbin"
    return _environment() | {"PATH": path, "DOCKER_HOST": host, "DOCKER_CONFIG": str(folder)}


def _empty(engine: Engine) -> None:
    """Only named images stay, and the newest layers of builds."""
    if containers := engine("docker", "ps", "--all", "--quiet").split():
        engine("docker", "rm", "--force", "--volumes", *containers)
    engine("docker", "image", "prune", "--force")
    engine("docker", "builder", "prune", "--force", "--keep-storage=1GB")


def _remove_cgroups() -> None:
    for top in CGROUPS.glob(f"*/{CGROUP}"):
        for folder, _, _ in os.walk(top, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)


def _unpack(folder: Path) -> None:
    with tempfile.TemporaryDirectory() as made:
        place = Path(made)
        run_at(place, *separate_apt(place, "trixie"), "download", *PACKAGES.split())
        for archive in place.glob("*.deb"):
            run_at(place, "dpkg-deb", "--extract", archive.name, str(folder))


def separate_apt(place: Path, suite: str) -> tuple[str, ...]:
    """Return an apt-get command whose lists and downloads are in `place`, not the machine's."""
    (place / "lists" / "partial").mkdir(parents=True)
    source = mirror()
    (place / "sources.list").write_text(f"deb [signed-by={KEYRING}] {source} {suite} main\n")
    options = (
        f"Dir::Etc::sourcelist={place}/sources.list",
        "Dir::Etc::sourceparts=-",
        f"Dir::State::lists={place}/lists",
        f"Dir::Cache={place}",
        "APT::Sandbox::User=root",
    )
    apt = ("apt-get", "-qq", *(f"--option={each}" for each in options))
    run_at(place, *apt, "update")
    return apt
