"""Specs of a pool's Region and of a GlobalTable, and certificates for them."""

import subprocess

from support.blackbox import ROOT
from support.machine.openssl import skip_without_openssl

EU, US, AP = "eu-west-1", "us-east-1", "ap-south-1"
REGION = {"name": EU, "tlsSecretName": "region-tls", "service": {"type": "ClusterIP"}}


def global_table_spec(names=(EU, US), **marked):
    """`paused=US` sets that member of that Region."""
    regions = [
        {"name": name, "endpoint": f"{name}.invalid:8002"}
        | {mark: True for mark, whose in marked.items() if whose == name}
        for name in names
    ]
    return {"tableName": "Music", "regions": regions}


def strong_spec(witness=None, **marked):
    spec = global_table_spec((EU, US, AP), **marked) | {"consistency": "Strong"}
    return spec | ({"witness": {"region": witness, "pool": "default"}} if witness else {})


def certificates_of_the_page(folder, names):
    """A folder for each Region in `folder`, made by the commands of the manual."""
    skip_without_openssl()
    page = (ROOT / "docs" / "global-tables" / "kubernetes.md").read_text()
    script = page.split("```")[1].removeprefix("sh").replace(f"{EU} {US}", " ".join(names))
    folder.mkdir()
    subprocess.run(["bash", "-ec", script], cwd=folder, check=True, capture_output=True)
    return folder
