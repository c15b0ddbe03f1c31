"""Definitions of other projects' resources, out of their own modules: what our objects must fit.

Of the Prometheus operator nothing runs; cert-manager's controller does (`cert_manager.py`).
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import yaml

from testbed.cache import kept
from testbed.programs import GO, go

Object = dict[str, Any]

CERT_MANAGER = "github.com/cert-manager/cert-manager"  # of the version that is run
PROMETHEUS_OPERATOR = "github.com/prometheus-operator/prometheus-operator@v0.79.2"
CERTIFICATES = "deploy/crds/cert-manager.io_"
MONITORING = "example/prometheus-operator-crd/monitoring.coreos.com_"
# By kind: the module, and the file in it.
FILES = {
    "Certificate": (CERT_MANAGER, f"{CERTIFICATES}certificates.yaml"),
    "CertificateRequest": (CERT_MANAGER, f"{CERTIFICATES}certificaterequests.yaml"),
    "ClusterIssuer": (CERT_MANAGER, f"{CERTIFICATES}clusterissuers.yaml"),
    "Issuer": (CERT_MANAGER, f"{CERTIFICATES}issuers.yaml"),
    "PodMonitor": (PROMETHEUS_OPERATOR, f"{MONITORING}podmonitors.yaml"),
    "PrometheusRule": (PROMETHEUS_OPERATOR, f"{MONITORING}prometheusrules.yaml"),
}


def foreign_definition(kind: str) -> Object:
    """The CustomResourceDefinition of a kind. Raises Missing."""
    definition: Object = yaml.safe_load((definitions_folder() / f"{kind}.yaml").read_text())
    return definition


def definitions_folder() -> Path:
    """A file for each kind, fetched if nobody has yet. Raises Missing."""
    return kept("definitions", f"{FILES}{(GO['cert-manager'] / 'go.mod').read_text()}", _fetch)


def _fetch(folder: Path) -> None:
    for kind, (module, file) in FILES.items():
        # Where what is asked for has no version, it is the one that the program here is built of.
        place = folder if "@" in module else GO["cert-manager"]
        source = json.loads(go(place, "mod", "download", "-json", module))["Dir"]
        shutil.copyfile(Path(source, file), folder / f"{kind}.yaml")
