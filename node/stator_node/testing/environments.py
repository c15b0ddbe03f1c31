"""The variables that lead AWS's SDKs to a test's server, and those that would lead them away."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

# An SDK would prefer these to what `for_clients` sets, or refuse an endpoint because of them.
OVERRIDING: Final = (
    *("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"),
    *("AWS_CREDENTIAL_EXPIRATION", "AWS_ACCOUNT_ID", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"),
    *("AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT"),
)


def for_clients(url: str, region: str) -> dict[str, str]:
    """Return clients' variables: a key that AWS does not know, and none of the user's own files."""
    return {
        "AWS_ENDPOINT_URL": url,
        "AWS_ENDPOINT_URL_DYNAMODB": url,
        "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": url,
        "AWS_REGION": region,
        "AWS_DEFAULT_REGION": region,
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "test",
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def without_proxy(given: Mapping[str, str]) -> dict[str, str]:
    """Return variables that add loopback to the hosts that no proxy is asked for."""
    hosts = given.get("no_proxy") or given.get("NO_PROXY")
    more = "*" if hosts == "*" else ",".join(filter(None, (hosts, "127.0.0.1")))
    return {"no_proxy": more, "NO_PROXY": more}


def for_server(given: Mapping[str, str]) -> dict[str, str]:
    """Return the environment without the keys and the collector meant for real servers."""
    kept = {name: it for name, it in given.items() if not name.startswith(("STATOR_", "OTEL_"))}
    return {name: it for name, it in kept.items() if name not in OVERRIDING}
