"""An object store in memory, for tests in virtual time. One over HTTP: `store_limits.py`.

`before` and `after` are awaited around each request with its verb and name: a test delays it there,
or raises StoreFailed. With a `store_limits.NameLimit` in `names`, changes wait as at a cloud.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib

from stator_node.engine.object_store import bucket as buckets_module
from stator_node.engine.object_store.bucket import (
    Listed,
    NoSuchBucket,
    NoSuchObject,
    Page,
    StoreFailed,
    Tagged,
    check_unchanged,
)

READ_BYTES = 4 << 20


async def at_once(_verb, _name):
    await asyncio.sleep(0)


class MemoryBucket:
    page_names = 7  # so that short histories have several pages
    names = None

    def __init__(self):
        self.objects, self.uploaded_on = {}, {}
        self.terms = None  # on which it was last asked for
        self.before = self.after = at_once

    @contextlib.asynccontextmanager
    async def _request(self, verb, name):
        await self.before(verb, name)
        if self.names and verb in ("put", "create", "delete"):
            await self._admit(name)
        yield
        await self.after(verb, name)

    async def _admit(self, name):
        """obstore repeats a request that gets 429 for a little over a second."""
        for pause in (0.5, 0.7, 0):
            if not self.names.refuses(name):
                return
            await asyncio.sleep(pause)
        raise StoreFailed(f"{name} has just been changed")

    async def get(self, name):
        async with self._request("get", name):
            if name not in self.objects:
                raise NoSuchObject(f"{name} is not in the store")
            return self.objects[name]

    async def put(self, name, content):
        async with self._request("put", name):
            self.objects[name] = content

    async def create(self, name, content):
        async with self._request("create", name):
            is_free = name not in self.objects
            self.objects.setdefault(name, content)
            return is_free

    async def listed(self, prefix):
        async with self._request("list", prefix):
            names = sorted(name for name in self.objects if name.startswith(prefix))
            return [Listed(name, len(self.objects[name])) for name in names]

    async def page(self, folder, after):
        async with self._request("list", folder):
            names = sorted(n for n in self.objects if n > after and n.startswith(folder))
            return Page(names[: self.page_names], len(names) < self.page_names)

    async def delete(self, names):
        for name in names:
            async with self._request("delete", name):
                self.objects.pop(name, None)

    async def tagged(self, prefix):
        return [Tagged(*each, _etag(self.objects[each.name])) for each in await self.listed(prefix)]

    async def read(self, name, etag=""):
        content = await self.get(name)
        check_unchanged(name, etag, _etag(content))
        for start in range(0, len(content), READ_BYTES):
            yield content[start : start + READ_BYTES]

    async def upload(self, name, content):
        terms = self.terms
        await self.put(name, content)
        self.uploaded_on[name] = terms
        return _etag(content)


def _etag(content):
    return hashlib.md5(content).hexdigest()


class MemoryStore:
    def __init__(self, *buckets, archive=None):
        self.archive = archive or MemoryBucket()
        self.buckets = {name: MemoryBucket() for name in buckets}

    def bucket(self, name, terms=None):
        async def missing(*_):
            raise NoSuchBucket(f"there is no bucket {name}")

        absent = MemoryBucket()
        absent.before = missing
        if terms is not None:  # `make bench-cost` also runs this with commits that have none.
            buckets_module.refuse_foreign_owner(name, terms)
        bucket = self.buckets.get(name, absent)
        bucket.terms = terms
        return bucket


def requests_to(bucket):
    """From now on, (verb, name) of each as S3 counts them: one request deletes a thousand."""
    requests, delete = [], bucket.delete

    async def note(verb, name):
        await asyncio.sleep(0)
        if verb != "delete":
            requests.append((verb, name))

    async def delete_together(names):
        requests.extend(("delete", name) for name in names[::1000])
        await delete(names)

    bucket.before, bucket.delete = note, delete_together
    return requests
