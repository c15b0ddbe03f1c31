"""What only AWS's S3 does, against a stand-in that follows its API reference and error list."""

import asyncio
import hashlib
import http.server
import re
import threading
from base64 import b64encode
from dataclasses import replace
from urllib.parse import parse_qsl, quote_plus, unquote

import pytest

from stator_node.engine.object_store import s3 as s3_module
from stator_node.engine.object_store.bucket import (
    AccessRefused,
    KmsKeyUnusable,
    RequestRefused,
    StoreFailed,
    Terms,
)
from stator_node.engine.object_store.settings import beside
from stator_node.engine.object_store.store import open_store

SSE = "x-amz-server-side-encryption"
OWNER = "x-amz-expected-bucket-owner"
NEEDS_CHECKSUM = (
    "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with "
    "Object Lock parameters"
)


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        s3, (path, _, query) = self.server, self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        key, query = unquote(path[1:].partition("/")[2]), dict(parse_qsl(query))
        signed = query.get("X-Amz-Credential") or self.headers.get("Authorization", "")
        if s3.refusal:
            return self.refuse(*s3.refusal)
        if f"/{s3.region}/s3/" not in signed:
            return self.refuse(*s3.elsewhere, **{"x-amz-bucket-region": s3.region})
        s3.owners.append(query.get(OWNER) or (OWNER in signed and self.headers[OWNER]))
        if self.command == "PUT":
            return self.store(key, body)
        if not key:
            return self.list(query)
        if not s3.is_readable:
            return self.refuse(403, "AccessDenied")
        content = s3.objects[key]
        if span := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", "")):
            shown = {"Content-Range": f"bytes {span[1]}-{span[2]}/{len(content)}"}
            return self.send(206, content[int(span[1]) : int(span[2]) + 1], **shown)
        return self.send(200, content, **s3.encryption.get(key, {}))

    do_GET = do_HEAD = do_PUT = answer  # noqa: N815

    def store(self, key, body):
        checksum = self.headers.get("x-amz-checksum-sha256")
        if not self.server.is_locked and checksum:  # as stores that only resemble S3
            return self.refuse(501, "NotImplemented")
        if self.server.is_locked and checksum != b64encode(hashlib.sha256(body).digest()).decode():
            return self.refuse(400, "InvalidRequest", NEEDS_CHECKSUM)
        self.server.objects[key] = body
        if self.server.has_key_service:
            sent = self.headers.items()
            self.server.encryption[key] = {name: it for name, it in sent if SSE in name}
        return self.send(200, b"", ETag='"of-the-store"')

    def list(self, query):
        prefix, start = query.get("prefix", ""), int(query.get("continuation-token", 0))
        self.server.prefixes.add(prefix)
        keys = sorted(key for key in self.server.objects if key.startswith(prefix))
        text = "<EncodingType>url</EncodingType>" + "".join(
            f"<Contents><Key>{quote_plus(key, '/')}</Key><Size>{len(self.server.objects[key])}"
            "</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            for key in keys[start : start + 2]
        )
        if keys[start + 2 :]:
            text += f"<NextContinuationToken>{start + 2}</NextContinuationToken>"
        space = "http://s3.amazonaws.com/doc/2006-03-01/"
        self.send(200, f'<ListBucketResult xmlns="{space}">{text}</ListBucketResult>'.encode())

    def refuse(self, status, code, message="", **headers):
        text = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"
        self.send(status, text.encode(), **headers)

    def send(self, status, body, **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    def log_message(self, *_):
        pass


@pytest.fixture
def s3(tmp_path, monkeypatch):
    monkeypatch.setattr(s3_module, "_locked", set())
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        (tmp_path / name).write_text("any")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.objects, server.prefixes, server.refusal = {}, set(), None
        server.region, server.is_locked, server.owners = "us-east-1", False, []
        server.encryption, server.has_key_service, server.is_readable = {}, True, True
        where = {"archive": "s3://own", "endpoint": f"http://127.0.0.1:{server.server_port}"}
        settings = replace(beside(tmp_path), credentials=tmp_path, region="us-east-1", **where)
        server.store = open_store(settings)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


async def contents(bucket, prefix):
    listed = await bucket.listed(prefix)
    return {name: b"".join([part async for part in bucket.read(name)]) for name, _ in listed}


@pytest.mark.parametrize(
    "elsewhere", [(301, "PermanentRedirect"), (400, "AuthorizationHeaderMalformed")]
)
def test_a_bucket_of_another_region_is_refused_with_the_setting_that_names_it(s3, elsewhere):
    s3.region, s3.elsewhere = "eu-west-1", elsewhere
    archive, bucket = s3.store.archive, s3.store.bucket("imports")

    for request in (archive.create("a", b""), archive.get("a"), bucket.listed("a")):
        with pytest.raises(RequestRefused, match=r"another Region.*--store-region"):
            asyncio.run(request)


def test_a_locked_bucket_is_written_and_read(s3):
    s3.is_locked = True

    async def story():
        uploads = (s3.store.bucket("exports").upload(name, b"1") for name in ("a", "ab"))
        assert await asyncio.gather(*uploads) == ["of-the-store"] * 2
        assert await contents(s3.store.bucket("imports"), "a") == {"a": b"1", "ab": b"1"}
        assert await s3.store.archive.create("kept", b"2")
        assert await s3.store.archive.get("kept") == b"2"

    asyncio.run(story())


def test_only_the_prefix_is_listed_and_its_odd_keys_are_read(s3):
    desired = {
        key: key.encode() for key in ("in/a", "in/a//b", "in/a b+%2F?#", "in/a\x01", "in/a/")
    }
    s3.objects |= {**desired, "in//other": b"x", "in/b/../c": b"x", "/top": b"top"}
    bucket = s3.store.bucket("imports")

    assert asyncio.run(contents(bucket, "in/a")) == desired
    assert s3.prefixes == {"in/a"}
    assert asyncio.run(contents(bucket, "/")) == {"/top": b"top"}
    with pytest.raises(AccessRefused, match=r"'in/b/\.\./c' has a part"):
        asyncio.run(contents(bucket, "in/b"))


@pytest.mark.parametrize(
    "status,code,kind",
    [
        (301, "PermanentRedirect", RequestRefused),
        (400, "KMS.DisabledException", RequestRefused),
        (403, "AccessDenied", AccessRefused),
        (400, "RequestTimeout", StoreFailed),
        pytest.param(503, "SlowDown", StoreFailed, marks=pytest.mark.long),
    ],
)
def test_what_will_not_pass_is_told_from_what_may(s3, status, code, kind):
    s3.refusal, bucket = (status, code), s3.store.bucket("exports")

    for request in (bucket.upload("a", b""), bucket.listed("a")):
        with pytest.raises(StoreFailed) as raised:
            asyncio.run(request)
        assert type(raised.value) is kind and "Signature" not in str(raised.value)


@pytest.mark.parametrize("is_readable", [True, False])
def test_a_kms_key_goes_with_its_object_alone(s3, is_readable):
    s3.is_locked = True
    s3.is_readable, bucket = is_readable, s3.store.bucket("exports")
    keyed = s3.store.bucket("exports", Terms(algorithm="KMS", kms_key="alias/one"))

    assert asyncio.run(keyed.upload("a b", bytes(6 << 20))) == "of-the-store"
    asyncio.run(bucket.upload("plain", b""))

    with_key = {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "alias/one"}
    assert s3.encryption == {"a b": with_key, "plain": {}}


@pytest.mark.parametrize(
    "refusal,key,said",
    [
        (None, "alias/one", "has ignored the encryption"),
        ((400, "KMS.NotFoundException"), "alias/one", "alias/one, .*KMS.NotFoundException"),
        ((501, "NotImplemented"), "alias/one", "NotImplemented"),
        (None, "a\r\nb: c", "is no id, alias or ARN"),
    ],
)
def test_a_kms_key_that_the_store_refuses_or_ignores_fails_for_good(s3, refusal, key, said):
    s3.has_key_service, s3.refusal = False, refusal

    with pytest.raises(KmsKeyUnusable, match=said):
        asyncio.run(
            s3.store.bucket("exports", Terms(algorithm="KMS", kms_key=key)).upload("a", b"")
        )


@pytest.mark.parametrize("algorithm, sent", [("KMS", "aws:kms"), ("AES256", "AES256")])
def test_an_algorithm_without_a_key_is_used_or_fails_for_good(s3, algorithm, sent):
    bucket = s3.store.bucket("exports", Terms(algorithm=algorithm))

    asyncio.run(bucket.upload("a", b""))
    assert s3.encryption == {"a": {SSE: sent}}

    s3.has_key_service = False
    with pytest.raises(RequestRefused, match="has ignored the encryption"):
        asyncio.run(bucket.upload("b", b""))


def test_each_request_names_the_owner_under_its_signature(s3):
    bucket = s3.store.bucket("imports", Terms(owner="1" * 12))
    s3.objects["odd//key"] = b"2"

    asyncio.run(bucket.upload("a", b"1"))

    assert asyncio.run(contents(bucket, "")) == {"a": b"1", "odd//key": b"2"}
    assert set(s3.owners) == {"1" * 12}


def test_only_amazon_s3_is_trusted_to_check_another_accounts_bucket(s3, tmp_path, monkeypatch):
    monkeypatch.delenv("AWS_ENDPOINT_URL", raising=False)  # The quickstart exports it.
    terms = Terms(owner="1" * 12, is_foreign=True)
    at_aws = replace(beside(tmp_path), archive="s3://own", credentials=tmp_path, region="eu-west-1")

    assert open_store(at_aws).bucket("theirs", terms)  # This sends no request.
    with pytest.raises(AccessRefused, match="S3BucketOwner"):
        s3.store.bucket("theirs", terms)
