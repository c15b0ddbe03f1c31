"""S3 buckets: adds what obstore cannot do there by itself.

obstore sends no checksum, which Object Lock demands and some other stores refuse, so it is switched
on at the first such demand. obstore also lists only whole directories, fails on a key with `//`,
and hides an answer's headers. So this module makes its own URLs to list a client's bucket, to read
such a key, and to check that a store has encrypted.
"""

from __future__ import annotations

import asyncio
import http.client
import os
import re
from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Literal
from urllib.parse import quote, unquote_plus, urlencode, urlsplit
from xml.etree import ElementTree

import obstore
from obstore import exceptions

from stator_node.engine.object_store import clouds, environment
from stator_node.engine.object_store.bucket import (
    AccessRefused,
    KmsKeyUnusable,
    NoSuchObject,
    RequestRefused,
    StoreFailed,
    Tagged,
    Terms,
    refuse_foreign_owner,
)
from stator_node.engine.object_store.obstore_buckets import (
    NO_NAME,
    PAGE_NAMES,
    CloudBucket,
    Request,
    bare_etag,
    check_name,
)
from stator_node.engine.object_store.settings import Place, StoreSettings

if TYPE_CHECKING:
    from stator_node.http_client import Response

PAGE_BYTES_MAX = 16 << 20
_ALGORITHMS = {"KMS": "aws:kms", "AES256": "AES256"}  # S3's names for those of DynamoDB
_AWS_HOST = re.compile(r".+\.amazonaws\.com(\.cn)?")
_NEEDS_CHECKSUM = re.compile(r"400 Bad Request.*(Content-MD5|x-amz-checksum)", re.I | re.S)
_DOTS = re.compile(r"(^|/)\.\.?(/|$)")
_locked: set[tuple[str | None, str]] = set()  # buckets with Object Lock, by endpoint and name


class S3Bucket(CloudBucket):
    async def delete(self, names: Sequence[str]) -> None:
        """Delete objects, a thousand in each request."""
        for at in range(0, len(names), PAGE_NAMES):
            some = names[at : at + PAGE_NAMES]
            for name in some:
                check_name(name)
                self._check_open(name)
            paths = [self._place.prefix + name for name in some]
            try:
                await self._ask(some[0], partial(_delete, paths))
            except NoSuchObject:  # Some stores fail for a missing one, and may skip the rest.
                await super().delete(some)

    async def _send[T](self, request: Callable[[], Awaitable[T]]) -> T:
        try:
            return await request()
        except exceptions.GenericError as error:
            if not _NEEDS_CHECKSUM.search(str(error)):
                raise
        _locked.add((self._settings.endpoint, self._place.bucket))
        return await request()

    def _client(self) -> clouds.Client:
        return clouds.client_with(self._place, _with_full_names(self._config()))

    def _config(self) -> dict[str, str]:
        given: Any = clouds.client_of(self._place, self._settings).config
        config = {name: str(value) for name, value in given.items() if name != "bucket"}
        if (self._settings.endpoint, self._place.bucket) in _locked:
            config["checksum_algorithm"] = "sha256"
        return config

    def _option(self, name: str) -> str:
        config, variable = self._config(), f"AWS_{name.upper()}"
        if name in config or variable in environment.overruled(_with_full_names(config)):
            return config.get(name, "")
        return os.environ.get(variable, "")

    def _is_on(self, name: str) -> bool:
        return self._option(name).lower() in ("1", "true", "on", "yes", "y")

    def _url(self) -> str:
        """Return the bucket's URL, as obstore makes it."""
        bucket, is_in_host = self._place.bucket, self._is_on("virtual_hosted_style_request")
        for name in ("endpoint_url_s3", "endpoint", "endpoint_url"):
            if endpoint := self._option(name).rstrip("/"):
                return endpoint if is_in_host else f"{endpoint}/{bucket}"
        region = self._option("region") or self._option("default_region") or "us-east-1"
        host = f"s3.{region}.amazonaws.com"
        return f"https://{bucket}.{host}" if is_in_host else f"https://{host}/{bucket}"


class ClientsS3Bucket(S3Bucket):
    """A client's bucket in S3, whose keys anybody may have written."""

    def __init__(
        self, place: Place, settings: StoreSettings, closed: tuple[str, ...], terms: Terms
    ) -> None:
        super().__init__(place, settings, closed)
        self._terms = terms
        # Amazon S3 checks the owner with each request. Other stores may pass over that header.
        if terms.is_foreign and not _AWS_HOST.fullmatch(urlsplit(self._url()).hostname or ""):
            refuse_foreign_owner(place.bucket, terms)

    async def upload(self, name: str, content: bytes) -> str:
        algorithm, kms_key = self._terms.algorithm, self._terms.kms_key
        if not algorithm:
            return await super().upload(name, content)
        if not (kms_key.isascii() and kms_key.isprintable()):
            raise KmsKeyUnusable(f"{kms_key!r} is no id, alias or ARN of a KMS key")
        encryption = {"server_side_encryption": _ALGORITHMS[algorithm]}
        if kms_key:
            encryption["sse_kms_key_id"] = kms_key

        async def put(_: object, path: str) -> str:
            config = _with_full_names(self._config() | encryption)
            client = clouds.client_with(self._place, config, self._terms.owner)
            return bare_etag((await client.put_async(path, content, use_multipart=False))["e_tag"])

        try:
            etag = await self._ask(name, put)
            with self._failing(name):
                await asyncio.to_thread(self._check_encrypted, name)
        except StoreFailed as error:
            is_of_key = algorithm == "KMS" and isinstance(error, RequestRefused)
            used = f"the KMS key {kms_key}" if kms_key else f"the S3SseAlgorithm {algorithm}"
            raise (KmsKeyUnusable if is_of_key else type(error))(f"with {used}, {error}") from None
        return etag

    def _check_encrypted(self, name: str) -> None:
        """Check that the store encrypted as asked; some do not. Write-only access cannot tell."""
        status, headers, _ = _fetch("HEAD", self._signed("HEAD", f"{self._url()}/{quote(name)}"))
        if status not in (200, 403):
            raise OSError(f"status code: {status}")
        used = headers.get("x-amz-server-side-encryption")
        if status == 200 and used != _ALGORITHMS[self._terms.algorithm]:
            raise RequestRefused(
                f"{self._where} has ignored the encryption of {name}: give the store a key "
                "service, or leave S3SseAlgorithm and S3SseKmsKeyId out"
            )

    def _client(self) -> clouds.Client:
        return clouds.client_with(self._place, _with_full_names(self._config()), self._terms.owner)

    async def _list(self, prefix: str) -> list[Tagged]:
        found: list[Tagged] = []
        query = {"list-type": "2", "encoding-type": "url", "prefix": prefix}
        if self._terms.owner:  # A signed URL has its headers in the query.
            query[clouds.OWNER_HEADER] = self._terms.owner
        while True:
            with self._failing(prefix):
                some, token = await asyncio.to_thread(self._page, query)
            found += some
            if not token:
                return found
            query["continuation-token"] = token

    def _page(self, query: dict[str, str]) -> tuple[list[Tagged], str]:
        url = f"{self._url()}?{urlencode(query, quote_via=quote)}"
        status, _, body = _fetch("GET", self._signed("GET", url))
        if status != 200:
            said = f"{status} {http.client.responses.get(status, '')}"
            raise OSError(f"status code: {said}\n{body.decode(errors='replace')}")
        return _listed(body)

    def _signed(self, method: Literal["GET", "HEAD"], url: str) -> str:
        if self._is_on("skip_signature"):
            return url
        lifetime = timedelta(minutes=15)  # as much as S3 lets clocks differ
        return obstore.sign(self._client_at(url), method, "-", lifetime).partition("#")[0]

    async def _ask[T](self, name: str, request: Request[T], *, reads: bool = False) -> T:
        if not (reads and NO_NAME.search(name)):
            return await super()._ask(name, request)
        if _DOTS.search(name):
            raise AccessRefused(f"{name!r} has a part `.` or `..`, which no URL keeps: rename it")
        self._check_open(re.sub("/+", "/", name).lstrip("/"))  # as some stores read it
        with self._failing(name):
            url = f"{self._url()}/{quote(name)}"
            return await request(await asyncio.to_thread(self._client_at, url), "-")

    def _client_at(self, url: str) -> Any:
        """Return a client that signs exactly this URL: obstore's path lands in the fragment."""
        at = dict.fromkeys(("endpoint", "endpoint_url_s3"), f"{url}#")
        config = self._config() | at | {"virtual_hosted_style_request": "true"}
        has_key = self._settings.credentials is not None or self._option("access_key_id")
        if not (has_key or self._is_on("skip_signature")):
            from stator_node.engine.object_store import machine_identity  # botocore is large.

            config |= machine_identity.temporary_key()
        options = tuple(_with_full_names(config).items())
        return clouds.new_client("s3", self._place.bucket, options, self._terms.owner)


async def _delete(paths: list[str], client: Any, _path: str) -> None:
    await client.delete_async(paths)


def _with_full_names(config: dict[str, str]) -> dict[str, str]:
    """Add the prefix `aws_`, which obstore omits when it shows settings but needs for some."""
    return {f"aws_{name}": value for name, value in config.items()}


def _fetch(method: str, url: str) -> Response:
    """Raises OSError. It takes the environment's proxy, as obstore does."""
    from stator_node.http_client import fetch  # Most processes never need urllib3.

    return fetch(method, url, clouds.REQUEST_SECONDS_MAX, uses_proxy=True, bytes_max=PAGE_BYTES_MAX)


def _listed(body: bytes) -> tuple[list[Tagged], str]:
    """Return a page of ListObjectsV2, and the token of the next. Raises OSError."""
    try:
        page = ElementTree.fromstring(body)
        decode = unquote_plus if page.findtext("{*}EncodingType") == "url" else str
        found = [
            Tagged(
                decode(each.findtext("{*}Key", "")),
                int(each.findtext("{*}Size", "")),
                bare_etag(each.findtext("{*}ETag")),
            )
            for each in page.iterfind("{*}Contents")
        ]
    except ElementTree.ParseError, ValueError:
        raise OSError("its answer is no list of objects") from None
    token = page.findtext("{*}NextContinuationToken", "")
    is_cut = page.findtext("{*}IsTruncated") == "true"
    if not page.tag.endswith("ListBucketResult") or (is_cut and not token):
        raise OSError("its answer is no whole list of objects")
    return found, token
