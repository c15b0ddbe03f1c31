"""Signs a request to one of AWS's services with the credentials in a target's `headers`."""

from __future__ import annotations

import time
from collections.abc import Mapping
from urllib.parse import urlsplit

from stator_core.features.triggers.trigger import Target
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.features.triggers.targets.credentials import KEY_ID, SECRET, TOKEN


def signed(
    target: Target,
    body: bytes,
    headers: Mapping[str, str],
    service: str,
    region: str,
    method: str = "POST",
) -> dict[str, str]:
    """Return the signed headers for `post(target, body, ...)`, with the target's path and query."""
    url, keys = urlsplit(target.url), target.headers
    key = AccessKey(keys[KEY_ID], keys[SECRET], session_token=keys.get(TOKEN))
    named = {name.lower(): value for name, value in headers.items()} | {"host": url.netloc}
    asked = (url.path or "/") + (url.query and f"?{url.query}")
    # By the machine's time: that of `--test-clock` would not be taken.
    scope = region, service.encode(), time.time()
    return with_signature(named, body, key, *scope, method=method, target=asked)
