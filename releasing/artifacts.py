"""The files of a release. The wheels are built from the sdist, which shows that it is complete."""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[1]
LOCK: Final = ROOT / "requirements.lock"
FILES: Final = "stator[-_]*"  # A wheel's name has `stator_client` for `stator-client`.
CHECKSUMS: Final = "SHA256SUMS"
NAMESPACE: Final = "stator-system"
IMAGE_EXTRAS: Final = "[operator,migrate]"


def version() -> str:
    return str(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"])


def build_all(into: Path, helm: str, defaults: dict[str, str], *, is_compiled: bool) -> None:
    """`defaults` replace values of the chart, by their last name. Raises CalledProcessError."""
    into.mkdir(parents=True, exist_ok=True)
    for earlier in (*into.glob(FILES), *into.glob(CHECKSUMS)):
        earlier.unlink()
    with tempfile.TemporaryDirectory() as made:
        work = Path(made)
        _build_packages(into, work, is_compiled=is_compiled)
        build_for_kubernetes(into, work, helm, defaults)
        _write_sbom(into, work)
    _write_checksums(into)


def build_for_kubernetes(into: Path, work: Path, helm: str, defaults: dict[str, str]) -> None:
    """Build the chart and the manifests. These need no package index."""
    _write_manifests(into, helm, _package_chart(into, work, helm, defaults))


def install_locked(environment: Path, requirement: str) -> Path:
    """Install into a new virtual environment, with the lock's versions. Return its Python."""
    _python("venv", "--without-pip", environment)
    python = f"--python={environment}/bin/python"
    wanted = "--quiet", f"--constraint={LOCK}", requirement
    # uv is much faster. It ignores pip's settings, so pip installs what it could not.
    with contextlib.suppress(subprocess.CalledProcessError):
        _python("uv", "pip", "install", python, *wanted)
    _python("pip", python, "install", "--no-compile", *wanted)
    return environment / "bin" / "python"


def _python(*words: object, at: Path = ROOT, **variables: str) -> None:
    command = [sys.executable, "-m", *map(str, words)]
    subprocess.run(command, cwd=at, env=os.environ | variables, check=True, stdout=sys.stderr)


def _build_packages(into: Path, work: Path, *, is_compiled: bool) -> None:
    """Hatchling and mypyc come from this environment, which has the versions of the lock."""
    _python("hatchling", "build", "--target=sdist", f"--directory={into}")
    subprocess.run(["tar", "-xzf", into / f"stator-{version()}.tar.gz"], cwd=work, check=True)
    source = work / f"stator-{version()}"
    _build_wheel(into, source / "releasing" / "client", hooks="0")
    _build_wheel(into, source, hooks="0")
    if is_compiled:
        _build_wheel(into, source, hooks="1")
    for wheel in list(into.glob("stator-*-linux_*.whl")):
        # It needs only glibc, so there is no library to add, and auditwheel fails if there were.
        _python("auditwheel", "repair", "--patcher=none", f"--wheel-dir={into}", wheel)
        wheel.unlink()


def _build_wheel(into: Path, project: Path, *, hooks: str) -> None:
    wheel = "hatchling", "build", "--target=wheel", f"--directory={into}"
    _python(*wheel, at=project, HATCH_BUILD_HOOKS_ENABLE=hooks)


def _package_chart(into: Path, work: Path, helm: str, defaults: dict[str, str]) -> Path:
    chart = Path(shutil.copytree(ROOT / "charts" / "stator", work / "chart"))
    values = chart / "values.yaml"
    for name, value in defaults.items():  # The text is changed in place, so that the comments stay.
        line = f"  {name}: {value}"
        values.write_text(re.sub(rf"(?m)^  {name}: .*", line, values.read_text(), count=1))
    subprocess.run([helm, "package", chart, f"--destination={into}"], check=True, stdout=sys.stderr)
    return into / f"stator-{version()}.tgz"


def _write_manifests(into: Path, helm: str, chart: Path) -> None:
    """The CRDs and the operator. A pool cannot be in the same file as the CRD that defines it."""
    command = [helm, "template", "stator", str(chart), f"--namespace={NAMESPACE}", "--include-crds"]
    command += ["--no-hooks", "--kube-version=1.31.0", "--set=pool.enabled=false"]
    rendered = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    namespace = f"apiVersion: v1\nkind: Namespace\nmetadata:\n  name: {NAMESPACE}\n"
    (into / f"stator-{version()}.yaml").write_text(namespace + rendered)


def _write_sbom(into: Path, work: Path) -> None:
    """CycloneDX, of the Python packages that the image has: the wheel with the locked versions."""
    environment, wheel = work / "installed", into / f"stator-{version()}-py3-none-any.whl"
    python = install_locked(environment, f"{wheel}{IMAGE_EXTRAS}")
    # The project is the SBOM's subject. As an installed package it would name the wheel's path.
    _python("pip", f"--python={python}", "uninstall", "--quiet", "--yes", "stator")
    _python(
        *("cyclonedx_py", "environment", environment, "--output-reproducible"),
        f"--pyproject={ROOT / 'pyproject.toml'}",
        f"--output-file={into}/stator-{version()}.cdx.json",
    )


def _write_checksums(into: Path) -> None:
    """In the form that `sha256sum --check` reads."""
    files = sorted(into.glob(FILES))
    lines = (f"{hashlib.sha256(each.read_bytes()).hexdigest()}  {each.name}\n" for each in files)
    (into / CHECKSUMS).write_text("".join(lines))
