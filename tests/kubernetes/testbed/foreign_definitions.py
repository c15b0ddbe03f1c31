"""Definitions of other projects' resources, which our objects must fit.

controller-gen makes them from those projects' Go types, as the projects do themselves.
Of the Prometheus operator nothing runs; cert-manager's controller does (`cert_manager.py`).
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from testbed.cache import kept
from testbed.programs import GO_FLAGS, go

Object = dict[str, Any]

MODULE = Path(__file__).resolve().parent / "definitions"
GENERATOR = "sigs.k8s.io/controller-tools/cmd/controller-gen"
PACKAGES = (
    "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1",
    "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1",
)


def foreign_definition(kind: str) -> Object:
    """The CustomResourceDefinition of a kind. Raises Missing."""
    (file,) = definitions_folder().glob(f"*_{kind.lower()}s.yaml")
    definition: Object = yaml.safe_load(file.read_text())
    return definition


def definitions_folder() -> Path:
    """A file for each kind, generated if nobody has yet. Raises Missing."""
    return kept("definitions", f"{PACKAGES}{(MODULE / 'go.mod').read_text()}", _generate)


def _generate(folder: Path) -> None:
    paths = [f"paths={package}" for package in PACKAGES]
    # Without descriptions, a definition is small enough for `kubectl apply`.
    go(MODULE, "run", *GO_FLAGS, GENERATOR, "crd:maxDescLen=0", *paths, f"output:dir={folder}")
