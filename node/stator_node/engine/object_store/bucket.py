"""The interfaces of an object store, as the rest of Stator uses it, and their errors."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from typing import NamedTuple, Protocol

# R2 and Google Cloud Storage take one write or deletion of a name in a second.
SAME_NAME_SECONDS = 1.1
IDENTITY_FAILED = (
    "this machine's identity gets no credentials for the object store ({}): check its role and "
    "that role's trust policy, or give --store-credentials"
)


class StoreFailed(Exception):
    """Any failure of a store; raised as such, a temporary one. Its text holds no secret."""

    reason = "StoreAway"  # for conditions and metrics


class NoSuchObject(StoreFailed):
    reason = "NoSuchObject"


class NoSuchBucket(StoreFailed):
    reason = "NoSuchBucket"


class AccessRefused(StoreFailed):
    reason = "AccessRefused"


class RequestRefused(StoreFailed):
    """The store has refused a request, and would refuse it again."""


class KmsKeyUnusable(RequestRefused):
    """The store cannot encrypt an object with the KMS key that a client has named."""


class KeyMissing(StoreFailed):
    """An object is encrypted with a key that this process does not have."""

    reason = "KeyMissing"


class ObjectDamaged(StoreFailed):
    reason = "ObjectDamaged"


class ObjectChanged(StoreFailed):
    """The object has been replaced since it was listed."""


class Listed(NamedTuple):
    name: str
    size: int


class Tagged(NamedTuple):
    name: str
    size: int
    etag: str


class Page(NamedTuple):
    """One page of a listing. Only the last page may be empty."""

    names: list[str]
    is_last: bool


class ReadableObjects(Protocol):
    """Whole objects by name. Every call ends in bounded time, or raises StoreFailed."""

    async def get(self, name: str) -> bytes: ...

    async def listed(self, prefix: str) -> list[Listed]:
        """Return all objects whose names begin with `prefix`, in order."""

    async def page(self, folder: str, after: str) -> Page:
        """Return the names under `folder/` that follow `after`, as many as suits the store."""


class Objects(ReadableObjects, Protocol):
    async def put(self, name: str, content: bytes) -> None:
        """Write an object, which is durable on return and never seen in part."""

    async def create(self, name: str, content: bytes) -> bool:
        """Like `put`, but return False if an object of that name was seen."""

    async def delete(self, names: Sequence[str]) -> None:
        """Delete objects. A missing one is no error."""


class Bucket(Protocol):
    """A client's bucket. Every call ends in bounded time, or raises StoreFailed."""

    async def listed(self, prefix: str) -> list[Listed]:
        """Return the objects under `prefix`, in order. Odd names elsewhere must not fail it."""

    async def tagged(self, prefix: str) -> list[Tagged]:
        """Like `listed`, but with ETags."""

    def read(self, name: str, etag: str = "") -> AsyncIterator[bytes]:
        """Yield an object in parts. Raises ObjectChanged if `etag` is given and differs."""

    async def upload(self, name: str, content: bytes) -> str:
        """Write an object durably and atomically, and return its ETag."""


class Terms(NamedTuple):
    """What a client's request demands of its bucket. A store meets each demand, or refuses."""

    owner: str = ""  # S3BucketOwner
    is_foreign: bool = False  # The owner is not the server's account.
    algorithm: str = ""  # S3SseAlgorithm, for what is uploaded
    kms_key: str = ""  # S3SseKmsKeyId


NO_TERMS = Terms()


def refuse_foreign_owner(name: str, terms: Terms) -> None:
    """Raise AccessRefused for another account's bucket, where the store knows no AWS accounts."""
    if terms.is_foreign:
        raise AccessRefused(
            f"The bucket {name} is not of account {terms.owner}. Outside Amazon S3 every bucket "
            "is of the server's own account: give that as S3BucketOwner, or leave it out"
        )


def check_unchanged(name: str, listed: str, found: str) -> None:
    """Raise ObjectChanged if the ETag from a listing differs from the one found."""
    if listed and listed != found:
        raise ObjectChanged(f"{name} was changed after it was listed")


class Store(Protocol):
    """A process's object store."""

    @property
    def archive(self) -> Objects:
        """The archive's objects, which are compressed and encrypted when written."""

    def bucket(self, name: str, terms: Terms = NO_TERMS) -> Bucket:
        """Return a bucket that a client names. The archive cannot be reached through it.

        Terms that the store cannot meet raise StoreFailed, here or in the bucket's calls.
        """
