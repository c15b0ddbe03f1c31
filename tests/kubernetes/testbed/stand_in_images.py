"""What an engine without a registry has in the place of published images.

They bear the names that the Dockerfile, the Compose file and `make kind` ask for, so that those run
unchanged. Only the node's image is named to kind, whose default has a digest. Its Kubernetes is
real; the pods' network (kind_node/routes.sh, network_policies.py) and the volumes stand in.
"""

from __future__ import annotations

import functools
import hashlib
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass
from pathlib import Path

import yaml

from testbed.cache import digest, keep_newest, kept
from testbed.docker_engine import (
    BRIDGE,
    DEBS_PORT,
    WHEELS_PORT,
    Engine,
    debian_programs,
    separate_apt,
)
from testbed.images import ROOT, SUITES, lay_out_debian, python_version
from testbed.programs import KUBERNETES, program, run_at, unpack_conda

FILES = Path(__file__).resolve().parent / "kind_node"
NODE, DEBIAN, UNFINISHED = "localhost/node:1", "localhost/debian:1", "localhost/unfinished:1"
PYTHON_PACKAGES = "python3,python3-pip,python3-venv,libpython3-dev,ca-certificates"
INSTALLED_BY_THE_DOCKERFILE = "curl", "gcc", "libc6-dev"
NODE_PACKAGES = (
    "systemd,conntrack,iptables,nftables,iproute2,ethtool,kmod,runc,containernetworking-plugins,"
    "curl,jq,procps,ca-certificates"
)
PATH = "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PIP = f"PIP_NO_INDEX=1 PIP_FIND_LINKS=http://{BRIDGE}:{WHEELS_PORT}/ PIP_TRUSTED_HOST={BRIDGE}"
WITH_APT = f"""\
FROM {UNFINISHED}
RUN mkdir -p /var/lib/apt/lists/partial /var/cache/apt/archives/partial \\
    && echo 'deb [trusted=yes] http://{BRIDGE}:{DEBS_PORT}/ ./' > /etc/apt/sources.list
"""
AWS_CLI = """\
FROM {python}
RUN pip install --break-system-packages --no-cache-dir --no-compile awscli
ENTRYPOINT ["aws"]
"""
FILL = """
containerd 2>/dev/null & until ctr version >/dev/null 2>&1; do sleep 0.2; done
ctr --namespace k8s.io images import --no-unpack /images.tar && kill $! && wait
"""
ZONE = "topology.kubernetes.io/zone"


@dataclass(frozen=True, slots=True)
class Supplies:
    """What must be fetched before the engine's network is entered."""

    wheels: Path
    debs: Path
    python_root: Path


@dataclass(frozen=True, slots=True)
class NodeSupplies:
    """The same for the image of kind's nodes, which only the tests of `make kind` need."""

    root: Path
    programs: dict[str, Path]


def fetch() -> Supplies:
    """Raises Missing."""
    python = _debian(SUITES[python_version()], PYTHON_PACKAGES)
    recipe = f"{INSTALLED_BY_THE_DOCKERFILE} {python.name}"
    debs = kept("debs", recipe, functools.partial(_fetch_debs, python))
    return Supplies(_wheels(), debs, python)


def fetch_for_nodes() -> NodeSupplies:
    """Raises Missing."""
    parts = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet")
    programs = {name: program(name) for name in (*parts, "kubectl", "coredns", "weed")}
    for name in ("etcd", "containerd", "containerd-shim-runc-v2", "ctr"):
        programs[name] = debian_programs() / "usr" / "bin" / name
    programs["kubeadm"] = kept("kubeadm", KUBERNETES, _fetch_kubeadm) / "kubeadm"
    return NodeSupplies(_debian("bookworm", NODE_PACKAGES), programs)


def build(engine: Engine, supplies: Supplies) -> None:
    """Give the engine the images of Python and the AWS CLI, unless it has them from this recipe."""
    python = f"python:{python_version()}-slim"
    mark = f"{python}-{digest(f'{Path(__file__).read_text()}{supplies}')}"
    if engine.attempt("docker", "image", "inspect", mark).returncode == 0:
        return
    _remove_images(engine)
    _import(engine, supplies.python_root, UNFINISHED, f"--change=ENV LANG=C.UTF-8 {PIP}")
    engine("docker", "build", f"--tag={python}", "-", given=WITH_APT)
    engine("docker", "build", "--tag=amazon/aws-cli", "-", given=AWS_CLI.format(python=python))
    engine("docker", "tag", python, mark)


def build_for_nodes(engine: Engine, supplies: NodeSupplies) -> None:
    """Give the engine the image of kind's nodes, unless it has it from this recipe."""
    recipe = [each.read_text() for each in sorted(FILES.iterdir())]
    mark = f"{NODE}-{digest(f'{recipe}{supplies}{_object_store()}')}"
    if engine.attempt("docker", "image", "inspect", mark).returncode == 0:
        return
    _remove_images(engine, "localhost/*")
    _import(engine, supplies.root, DEBIAN)
    with tempfile.TemporaryDirectory() as made:
        _build_node(engine, supplies.programs, Path(made))
    engine("docker", "tag", NODE, mark)


def _remove_images(engine: Engine, *pattern: str) -> None:
    if older := engine("docker", "images", "--format={{.Repository}}:{{.Tag}}", *pattern).split():
        engine.attempt("docker", "rmi", *older)


def _fetch_debs(root: Path, folder: Path) -> None:
    """Make a flat apt repository of what the Dockerfile installs and `root` lacks."""
    with tempfile.TemporaryDirectory() as made:
        apt = separate_apt(Path(made), SUITES[python_version()])
        places = f"Dir::State::status={root}/var/lib/dpkg/status", f"Dir::Cache::archives={folder}"
        how = "--download-only", "--no-install-recommends", *(f"--option={it}" for it in places)
        run_at(folder, *apt, "install", *how, *INSTALLED_BY_THE_DOCKERFILE)
    entries = []
    for each in sorted(folder.glob("*.deb")):
        file = each.rename(folder / f"{each.name.partition('_')[0]}.deb")  # Versions may have a %.
        fields = subprocess.check_output(["dpkg-deb", "--field", file], text=True)
        size, checksum = file.stat().st_size, hashlib.sha256(file.read_bytes()).hexdigest()
        entries.append(f"{fields}Filename: {file.name}\nSize: {size}\nSHA256: {checksum}\n")
    (folder / "Packages").write_text("\n".join(entries))


def _debian(suite: str, packages: str) -> Path:
    fill = functools.partial(lay_out_debian, suite=suite, packages=packages)
    return kept(f"debian-{suite}", packages, fill)


def _fetch_kubeadm(folder: Path) -> None:
    with tempfile.TemporaryDirectory() as made:
        unpack_conda(f"kubernetes-node={KUBERNETES}", Path(made) / "package")
        shutil.copy(Path(made) / "package" / "bin" / "kubeadm", folder)


def _wheels() -> Path:
    file = tomllib.loads((ROOT / "pyproject.toml").read_text())
    extras = file["project"]["optional-dependencies"]
    wanted = [*file["build-system"]["requires"], *file["project"]["dependencies"], "awscli"]
    wanted += file["tool"]["hatch"]["build"]["targets"]["wheel"]["hooks"]["custom"]["dependencies"]
    wanted += [*extras["operator"], *extras["migrate"], f"--python-version={python_version()}"]
    wanted += ["opentelemetry-exporter-prometheus"]  # The image of 0.4.0 needs it.
    wanted += ["--platform=manylinux_2_28_x86_64", "--platform=manylinux2014_x86_64"]
    lock = ROOT / "requirements.lock"
    wanted += ["--only-binary=:all:"]
    command = (sys.executable, "-m", "pip", "download", "--quiet", f"--constraint={lock}", *wanted)
    folder = kept(
        "wheels", " ".join([*wanted, lock.read_text()]), lambda new: run_at(new, *command)
    )
    keep_newest(folder, 2)
    return folder


def _object_store() -> str:
    objects = yaml.safe_load_all((ROOT / "examples" / "kind" / "object-store.yaml").read_text())
    (deployment,) = (each for each in objects if each["kind"] == "Deployment")
    return deployment["spec"]["template"]["spec"]["containers"][0]["image"]


def _import(engine: Engine, root: Path, image: str, *changes: str) -> None:
    script = 'set -o pipefail; tar -C "$0" -c . | docker import "$@"'
    engine("bash", "-c", script, root, f"--change={PATH}", *changes, "-", image)


def _build_node(engine: Engine, programs: dict[str, Path], folder: Path) -> None:
    version = engine(programs["kubeadm"], "version", "--output=short").strip()
    asked = ("config", "images", "list", f"--kubernetes-version={version}")
    listed = engine(programs["kubeadm"], *asked).split()
    held = {image.rpartition("/")[2].partition(":")[0]: image for image in listed}
    held |= {"routes.sh": "localhost/routes:1", "weed": _object_store()}
    for name, image in held.items():
        _wrap(engine, image, name, programs.get(name), folder / name)
    engine("docker", "save", f"--output={folder}/images.tar", *held.values())

    context = folder / "node"
    (context / "kind" / "manifests").mkdir(parents=True)
    (context / "kind" / "version").write_text(version)
    (context / "kind" / "manifests" / "default-storage.yaml").write_text(_volumes())
    shutil.copy(FILES / "routes.yaml", context / "kind" / "manifests" / "default-cni.yaml")
    (context / "bin").mkdir()
    shutil.copy(FILES / "node-start.sh", context / "bin")
    for name in ("kubeadm", "kubelet", "kubectl", "containerd", "containerd-shim-runc-v2", "ctr"):
        shutil.copy(programs[name], context / "bin")
    how = (f"--file={FILES}/Dockerfile", f"--build-arg=PAUSE={held['pause']}")
    engine("docker", "build", f"--tag={UNFINISHED}", *how, context)

    images = f"--volume={folder}/images.tar:/images.tar:ro"
    engine("docker", "run", "--name=filling", images, UNFINISHED, "bash", "-c", FILL)
    changes = ('--change=ENTRYPOINT ["node-start.sh"]', "--change=CMD []")
    engine("docker", "commit", *changes, "filling", NODE)
    engine("docker", "rm", "filling")
    engine("docker", "rmi", UNFINISHED, *held.values())


def _wrap(engine: Engine, image: str, name: str, real: Path | None, context: Path) -> None:
    """Debian and one program. A script of its name in FILES is run in its place."""
    context.mkdir()
    if (FILES / name).exists():
        shutil.copy(FILES / name, context)
    if real is not None:
        shutil.copy(real, context / (f"{name}.real" if (FILES / name).exists() else name))
    text = f'FROM {DEBIAN}\nCOPY --chmod=755 . /usr/local/bin/\nENTRYPOINT ["{name}"]\n'
    engine("docker", "build", f"--tag={image}", "--file=-", context, given=text)


def _volumes() -> str:
    """As on kind, a volume is a folder of one node. A zone has six, each for one use."""
    default = {"storageclass.kubernetes.io/is-default-class": "true"}
    objects: list[dict[str, object]] = [
        {
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {"name": "standard", "annotations": default},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
        }
    ]
    for zone in ("zone-1", "zone-2", "zone-3"):
        term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
        objects += [
            {
                "apiVersion": "v1",
                "kind": "PersistentVolume",
                "metadata": {"name": f"{zone}.{number}"},
                "spec": {
                    "storageClassName": "standard",
                    "capacity": {"storage": "100Gi"},
                    "accessModes": ["ReadWriteOnce"],
                    "hostPath": {"path": f"/var/volumes/{number}"},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
                },
            }
            for number in range(1, 7)
        ]
    return yaml.safe_dump_all(objects)
