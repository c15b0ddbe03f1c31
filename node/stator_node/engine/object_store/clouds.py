"""Creates obstore's client for a bucket of S3, Google Cloud Storage or Azure.

Credentials are files named like their cloud's environment variables, as a mounted Secret has them.
They are read for each request, so a change needs no restart. Without that directory obstore looks
where the cloud's own tools do.
"""

from __future__ import annotations

import functools
from datetime import timedelta
from pathlib import Path
from typing import Any

from obstore.store import AzureStore, GCSStore, S3Store

from stator_core import text_files
from stator_node.engine.object_store import environment
from stator_node.engine.object_store.bucket import AccessRefused
from stator_node.engine.object_store.settings import Place, StoreSettings

Client = S3Store | GCSStore | AzureStore
# By scheme: the client's class, the prefix of its credentials, and its option for the endpoint.
_CLOUDS: dict[str, tuple[Any, str, str]] = {
    "s3": (S3Store, "AWS_", "aws_endpoint"),
    "gs": (GCSStore, "GOOGLE_", "google_base_url"),
    "az": (AzureStore, "AZURE_", "azure_storage_endpoint"),
}
REQUEST_SECONDS_MAX = 60
OWNER_HEADER = "x-amz-expected-bucket-owner"
# obstore repeats a request after 5xx, 429 and a lost connection. Its pauses add up to more than
# SAME_NAME_SECONDS, but to little more: the work's own loop goes on, and reports the problem.
_RETRIES = {
    "max_retries": 6,
    "retry_timeout": timedelta(seconds=10),
    "backoff": {"init_backoff": timedelta(seconds=0.2), "max_backoff": timedelta(seconds=0.5)},
}


def client_of(place: Place, settings: StoreSettings) -> Client:
    """Raises AccessRefused, and obstore's errors."""
    _, beginning, endpoint = _CLOUDS[place.scheme]
    config = {} if settings.credentials is None else _credentials(settings.credentials, beginning)
    if settings.endpoint:
        for variable in environment.ENDPOINTS:  # A Secret may hold an endpoint beside its key.
            config.pop(variable.lower(), None)
        config[endpoint] = settings.endpoint
        if place.scheme == "s3" and f"//{place.bucket}." not in settings.endpoint:
            # Or a shell's variable of this name would take the bucket out of every URL.
            config.setdefault("aws_virtual_hosted_style_request", "false")
    if settings.region and place.scheme == "s3":
        config["aws_region"] = settings.region
    return client_with(place, config)


def client_with(place: Place, config: dict[str, str], owner: str = "") -> Client:
    return _kept_client(place.scheme, place.bucket, tuple(sorted(config.items())), owner)


def new_client(
    scheme: str, bucket: str, config: tuple[tuple[str, str], ...], owner: str = ""
) -> Client:
    """With `owner`, S3 refuses each request unless the bucket is of that account."""
    is_plain = dict(config).get(_CLOUDS[scheme][2], "").startswith("http://")
    options: dict[str, object] = {
        "allow_http": is_plain,
        "timeout": timedelta(seconds=REQUEST_SECONDS_MAX),
    }
    if owner:
        options["default_headers"] = {OWNER_HEADER: owner}
    kind = _CLOUDS[scheme][0]
    with environment.hidden(environment.overruled(dict(config))):
        client: Client = kind(
            bucket, config=dict(config), client_options=options, retry_config=_RETRIES
        )
    return client


_kept_client = functools.lru_cache(maxsize=32)(new_client)


def _credentials(folder: Path, beginning: str) -> dict[str, str]:
    found = {}
    try:
        for file in sorted(folder.glob(f"{beginning}*")):
            found[file.name.lower()] = text_files.text_of(file.read_bytes()).strip()
    except OSError as error:
        raise AccessRefused(f"the credentials in {folder} cannot be read: {error}") from None
    except text_files.NotText as error:
        raise AccessRefused(f"the credentials cannot be read: {file}, {error}") from None
    if not found:
        raise AccessRefused(f"{folder} has no credentials: no file's name begins with {beginning}")
    return found
