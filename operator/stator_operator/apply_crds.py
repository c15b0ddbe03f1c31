"""Bring the CustomResourceDefinitions of a cluster to what this image knows: `python -m`.

In: the cluster, as the pod's ServiceAccount or KUBECONFIG leads to it. Out: server-side
applies, and a wait until the API server serves them. Run by the chart before everything else, at
install and at upgrade, since Helm itself never changes a CRD. May be run at any time by
anybody: it changes nothing where nothing differs, and no object.

Exit codes: 0 done; 1 not done, with the reason.

The CRDs are no Helm templates, because a first install would fail. The operator does not apply
them, because it would need that right for good.
"""

from __future__ import annotations

import asyncio
import logging
import sys

from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.connection import Connection, NoCluster
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.custom_resources import RESOURCES

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.2
LOOKS_MAX = 300


class NotServed(Exception):
    """The API server has a CRD and does not serve it; the text says why."""


async def apply_crds(api: KubernetesApi) -> None:
    """Apply all CRDs, and wait until they are served. Raises ApiError, NotServed."""
    for resource in RESOURCES:
        body = resource.definition()
        name = body["metadata"]["name"]
        await api.apply(body)
        for _ in range(LOOKS_MAX):
            reason = why_not_served(await api.get(body["kind"], None, name))
            if reason is None:
                break
            await asyncio.sleep(LOOK_SECONDS)
        else:
            raise NotServed(f"{name} is not served: {reason}")
        logger.info("%s is up to date", name)


def why_not_served(found: Object | None) -> str | None:
    """Return why the API server does not serve a CRD, or None if it does."""
    if found is None:
        return "somebody has deleted it"
    listed = found.get("status", {}).get("conditions") or ()  # null in one that was just made
    conditions = {each["type"]: each for each in listed}
    for wanted in ("NamesAccepted", "Established"):
        condition = conditions.get(wanted)
        if condition is None or condition["status"] != "True":
            return "not looked at yet" if condition is None else str(condition["message"])
    return None


async def _run() -> None:
    api = KubernetesApi(Connection())
    try:
        await apply_crds(api)
    finally:
        await api.close()


def main() -> int:
    """Apply the CRDs, and return the exit code."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    try:
        asyncio.run(_run())
    except (ApiError, NoCluster, NotServed) as error:
        print(f"stator: the CRDs were not applied: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
