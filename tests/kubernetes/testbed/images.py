"""Images for the nodes, made without a registry: two small ones, a base, and the project's own.

`basic_images` are what every node begins with: `pause`, which Kubernetes itself needs, and
`busybox`, for pods that are there only to be there. `stator_archive` builds the project's
Dockerfile on a base made by debootstrap, with the Python that the Dockerfile names. Root only.

What is slow is kept in the cache folder: the base under the hash of how it is made, and the layers
of the project's image, so that its packages are installed again only when they change, and the
object files of its compiled modules. The last archives are kept under the hash of their sources:
clusters side by side share one build.
"""

from __future__ import annotations

import functools
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from testbed.cache import CACHE, digest, keep_newest, kept, locked
from testbed.programs import Missing, found, program

ROOT = Path(__file__).resolve().parents[3]
STORAGE = CACHE / "layers"
COMPILER_CACHE = CACHE / "compiler"
BUSYBOX = "localhost/busybox:1"
PAUSE = "localhost/pause:1"
PYTHON = "localhost/python:{digest}"
BUILDER = "localhost/python-with-pip:{digest}"
STATOR = "localhost/stator:test"
RELEASED = "localhost/stator:{}"
COMMAND_SECONDS = 1_800.0  # Compiling on a busy machine takes longest.
ARCHIVES_KEPT = 8  # the latest release's, today's, and some of the last commits
# By the version of Python: the Debian that has it.
SUITES = {"3.14": "forky"}
# What the base has besides the smallest Debian, and what it can do without.
BASE_PACKAGES = "python3.14,ca-certificates"
BUILDER_PACKAGES = f"{BASE_PACKAGES},gcc,libc6-dev,libpython3.14-dev"
NOT_NEEDED = (
    "usr/share/doc",
    "usr/share/man",
    "usr/share/locale",
    "usr/share/info",
    "var/cache",
    "var/lib/apt",
)
PIP = "pip==26.3.1"  # The machine's own may be too old for that Python.
CERTIFICATES = Path("/etc/ssl/certs")
# Settings of pip that mean a folder of this machine, which a build does not see.
NOT_FOR_BUILDS = ("find-links", "cache-dir", "target", "prefix", "log")

BUSYBOX_FILE = """\
FROM scratch
COPY . /
ENV PATH=/bin
ENTRYPOINT []
CMD ["sh"]
"""
PAUSE_FILE = """\
FROM scratch
COPY . /
ENTRYPOINT ["/catatonit", "-P"]
"""
BASE_FILE = """\
FROM scratch
COPY . /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
RUN ln -s /usr/bin/python3.14 /usr/local/bin/python3
"""


def basic_images() -> Path:
    """The folder of the archives of pause and busybox. Raises Missing."""
    return kept("basic-images", f"{BUSYBOX_FILE}{PAUSE_FILE}", _build_basic_images)


def stator_archive(image: str = STATOR, source: Path = ROOT) -> Path:
    """The archive of the image of a tree of the project.

    Raises Missing where a base cannot be made, and BuildFailed where the Dockerfile fails.
    """
    with locked("layers"):
        recipe = f"{image}{_base()}{_contents(source)}"
        folder = kept("archive", recipe, lambda new: _build_stator(new / "tar", image, source))
    keep_newest(folder, ARCHIVES_KEPT)
    return folder / "tar"


def _contents(source: Path) -> list[tuple[str, str]]:
    """Name and hash of the Dockerfile, and of each file that .dockerignore lets into a build."""
    rules = (source / ".dockerignore").read_text().splitlines()
    tops = [source / "Dockerfile", *(source / rule[1:] for rule in rules if rule.startswith("!"))]
    return sorted(
        (str(file.relative_to(source)), digest(file.read_text("latin-1")))
        for top in tops
        for file in (top, *top.rglob("*"))
        if file.is_file() and "__pycache__" not in file.parts
    )


def _build_basic_images(folder: Path) -> None:
    with tempfile.TemporaryDirectory() as made, locked("layers"):
        context = Path(made)
        (context / "pause").mkdir()
        shutil.copy(program("catatonit"), context / "pause")
        _lay_out_busybox(context / "busybox")
        for name, image, text in (("pause", PAUSE, PAUSE_FILE), ("busybox", BUSYBOX, BUSYBOX_FILE)):
            _build_from(text, context / name, image)
            _write_archive(image, folder / f"{name}.tar")


def _build_stator(archive: Path, image: str, source: Path) -> None:
    base = _base()
    builder = _builder(_base(BUILDER_PACKAGES))
    COMPILER_CACHE.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as made:
        pip_settings = Path(made) / "pip.conf"
        pip_settings.write_text(_pip_settings())
        options = [
            *("--isolation=chroot", "--network=host", "--layers"),
            f"--volume={CERTIFICATES}:{CERTIFICATES}:ro",
            f"--volume={pip_settings}:/etc/pip.conf:ro",
            f"--volume={COMPILER_CACHE}:/root/.cache/stator",
            *(f"--build-arg=BASE={base}", f"--build-arg=BUILD_BASE={builder}"),
        ]
        # The first stage has a name too, or its layers would go with what nothing uses.
        _buildah("build", *options, "--target=build", f"--tag={image}-build", str(source))
        _buildah("build", *options, f"--tag={image}", str(source))
    _write_archive(image, archive)
    # What older builds have left.
    _buildah("rmi", "--prune", check=False)


class BuildFailed(Exception):
    """The image could not be built. The text is what buildah wrote last."""


def _lay_out_busybox(folder: Path) -> None:
    for name in ("bin", "tmp", "etc", "proc", "sys", "dev", "var", "root"):
        (folder / name).mkdir(parents=True)
    (folder / "tmp").chmod(0o1777)
    shutil.copy(found("busybox"), folder / "bin" / "busybox")
    listed = subprocess.run(
        [found("busybox"), "--list"], capture_output=True, text=True, check=True
    )
    for applet in listed.stdout.split():
        if applet != "busybox":
            (folder / "bin" / applet).symlink_to("busybox")
    (folder / "etc" / "passwd").write_text("root:x:0:0:root:/root:/bin/sh\n")


@functools.cache
def _base(packages: str = BASE_PACKAGES) -> str:
    """The smallest Debian with the Dockerfile's version of Python. Raises Missing."""
    suite = SUITES[python_version()]
    made_how = f"{BASE_FILE}{suite}{packages}{NOT_NEEDED}"
    image = PYTHON.format(digest=digest(made_how))
    if _exists(image):
        return image
    with tempfile.TemporaryDirectory() as made:
        root = Path(made) / "root"
        lay_out_debian(root, suite, packages)
        _build_from(BASE_FILE, root, image)
    return image


def lay_out_debian(root: Path, suite: str, packages: str) -> None:
    """The smallest Debian with these packages, in a folder. Raises Missing."""
    # An older debootstrap has no script for a later suite, and that of sid serves them all.
    options = ["--variant=minbase", f"--include={packages}", suite, str(root), mirror(), "sid"]
    try:
        _run([str(found("debootstrap")), *options])
    except BuildFailed as failure:
        raise Missing(f"no base image: {failure}") from failure
    finally:
        # It may leave this one mounted, and what is below it is not ours to delete.
        subprocess.run(["umount", str(root / "proc")], capture_output=True, check=False)
    for folder in NOT_NEEDED:
        shutil.rmtree(root / folder, ignore_errors=True)


@functools.cache
def _builder(base: str) -> str:
    """A base with pip, for the stage that installs."""
    image = BUILDER.format(digest=digest(f"{base}{PIP}"))
    if _exists(image):
        return image
    text = f"""\
FROM {base}
COPY pip /opt/pip/pip
RUN ln -s /opt/pip/pip $(python3 -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/pip
"""
    with tempfile.TemporaryDirectory() as made:
        _run([sys.executable, "-m", "pip", "install", "--no-compile", f"--target={made}", PIP])
        _build_from(text, Path(made), image)
    return image


def python_version() -> str:
    """The version of Python in the image that users build."""
    return re.findall(r"ARG BASE=python:([\d.]+)", (ROOT / "Dockerfile").read_text())[0]


def mirror() -> str:
    """Where the machine's apt gets Debian from, or Debian's own address on another distribution."""
    of_debian = "Created-By: Packages", "Label: Debian"
    command = ["apt-get", "indextargets", "--format", "$(REPO_URI)", *of_debian]
    try:
        return subprocess.check_output(command, text=True).split()[0]
    except OSError, subprocess.CalledProcessError, IndexError:
        return "http://deb.debian.org/debian"


def _pip_settings() -> str:
    """The machine's settings of pip (its registry, its certificates) for a build to have too."""
    command = [sys.executable, "-m", "pip", "config", "list"]
    listed = subprocess.run(command, capture_output=True, text=True, check=False)
    settings = {}
    for line in listed.stdout.splitlines():
        name, _, value = line.partition("=")
        settings[name.rpartition(".")[2]] = value.strip("'\"")
    lines = [f"{name} = {value}" for name, value in settings.items() if name not in NOT_FOR_BUILDS]
    return "\n".join(["[global]", *lines, ""])


def _exists(image: str) -> bool:
    listed = _buildah("images", "--json", "--filter", f"reference={image}")
    return bool(json.loads(listed))


def _build_from(text: str, context: Path, image: str) -> None:
    with tempfile.NamedTemporaryFile("w", suffix=".Dockerfile") as file:
        file.write(text)
        file.flush()
        words = ("build", "--isolation=chroot", "--network=host", f"--tag={image}")
        _buildah(*words, f"--file={file.name}", str(context))


def _write_archive(image: str, archive: Path) -> None:
    """Not compressed: it is unpacked on this machine."""
    archive.unlink(missing_ok=True)
    _buildah("push", image, f"docker-archive:{archive}:{image}")


def _buildah(*words: str, check: bool = True) -> str:
    STORAGE.mkdir(parents=True, exist_ok=True)
    where = ("--storage-driver=overlay", f"--root={STORAGE}", f"--runroot={STORAGE / 'run'}")
    return _run([str(found("buildah")), *where, *words], check=check)


def _run(command: Sequence[str], *, check: bool = True) -> str:
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False
    )
    if check and done.returncode:
        written = (done.stdout + done.stderr)[-3000:]
        raise BuildFailed(f"{' '.join(command)}:\n{written}")
    return done.stdout
