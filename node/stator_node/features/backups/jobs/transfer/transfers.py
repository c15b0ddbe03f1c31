"""What the jobs of exports, imports and bulk puts share. Each is named by its ARN."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from stator_core.errors import LimitExceededException, ValidationException
from stator_core.features.access.authorization.requester import Requester
from stator_core.json_types import Members
from stator_node.engine.object_store.bucket import (
    AccessRefused,
    KmsKeyUnusable,
    NoSuchBucket,
    NoSuchObject,
    ObjectChanged,
    RequestRefused,
    Store,
    Terms,
)
from stator_node.features.backups.jobs.facts import IMPORT, ImportTask, TransferJob
from stator_node.features.backups.jobs.jobs import (
    CANCELLED,
    FOR_ARCHIVE,
    FOR_TURN,
    OVERDUE,
    Jobs,
)
from stator_node.item_files.unpacking import unpacked

TOKEN_SECONDS: Final = 8 * 3600
WORKING_AT_ONCE: Final = 2  # of each kind. Others wait, and hold no memory meanwhile.
_CODES: Final = {CANCELLED: "Cancelled", OVERDUE: "TimedOut"}


class TransferFailed(Exception):
    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.outcome: Members = {"FailureCode": code, "FailureMessage": message}


@contextmanager
def asking_a_clients_bucket() -> Iterator[None]:
    """Turn the errors of a bucket that waiting will not fix into TransferFailed."""
    try:
        yield
    except NoSuchBucket as error:
        raise TransferFailed(
            "S3NoSuchBucket",
            "The specified bucket does not exist (Service: Amazon S3; Status Code: 404; "
            f"Error Code: NoSuchBucket; {error})",
        ) from None
    except AccessRefused as error:
        raise TransferFailed("S3AccessDenied", str(error)) from None
    except NoSuchObject as error:
        raise TransferFailed("S3NoSuchKey", str(error)) from None
    except ObjectChanged as error:
        raise TransferFailed("S3ObjectChanged", str(error)) from None
    except KmsKeyUnusable as error:
        raise TransferFailed("KmsNotFoundException", str(error)) from None
    except RequestRefused as error:
        raise TransferFailed("S3RequestRefused", str(error)) from None


def terms_of(asked: Members, arn: str) -> Terms:
    """Return what the members of a request demand of a bucket. `arn` is that of its job."""
    owner = asked.get("S3BucketOwner") or ""
    is_foreign = owner != "" and owner != arn.split(":")[4]
    return Terms(owner, is_foreign, asked.get("S3SseAlgorithm", ""), asked.get("S3SseKmsKeyId", ""))


@dataclass(slots=True)
class InputObject:
    """An object that an import or a bulk put reads.

    `bytes_read` and `bytes_unpacked` count the latest reading, before and after decompression.
    """

    store: Store
    bucket: str
    terms: Terms
    name: str
    etag: str
    bytes_read: int = 0
    bytes_unpacked: int = 0

    @classmethod
    def of_import(cls, store: Store, task: ImportTask, name: str) -> InputObject:
        bucket = task.facts["shown"]["S3BucketSource"]["S3Bucket"]
        terms = terms_of({"S3BucketOwner": task.facts.get("owner")}, task.name)
        return cls(store, bucket, terms, name, task.facts["etags"][name])

    async def contents(self, asked: Members) -> AsyncIterator[bytes]:
        """Yield the object from its start, unpacked. Raises TransferFailed and Unreadable."""
        self.bytes_unpacked = 0
        async for content in unpacked(self._chunks(), asked.get("InputCompressionType", "NONE")):
            self.bytes_unpacked += len(content)
            yield content

    async def _chunks(self) -> AsyncIterator[bytes]:
        """Yield the object as it is stored. Raises TransferFailed if it is not the one listed.

        A later try passes over the rows that were counted, so it would mix two versions of a file.
        """
        self.bytes_read = 0
        with asking_a_clients_bucket():
            bucket = self.store.bucket(self.bucket, self.terms)
            async for chunk in bucket.read(self.name, self.etag):
                self.bytes_read += len(chunk)
                yield chunk


def check_allowed(refusal: str | None) -> None:
    """Raise TransferFailed if a `Requester` has given a refusal."""
    if refusal is not None:
        raise TransferFailed("S3AccessDenied", refusal)


def requester_of(job: TransferJob) -> Requester:
    try:
        return Requester(job.facts.get("requester"))
    except ValidationException as error:  # A later version has stored it.
        raise TransferFailed("S3AccessDenied", str(error)) from None


def cancel(jobs: Jobs, job: TransferJob, *, is_too_late: bool) -> None:
    """Cancel a job. A repeat is no error. Raises ValidationException, StorageFailed."""
    if job.failure != CANCELLED and (is_too_late or job.ended is not None):
        raise ValidationException(f"The {job.kind} has ended, and cannot be cancelled: {job.name}")
    jobs.cancel(job)


def shown_now(job: TransferJob) -> Members:
    """Return a job's description as of now, without its ARN and status.

    FailureMessage says why a job waits, because DynamoDB has no member for that and SDKs drop
    unknown ones.
    """
    shown = dict(job.facts["shown"])
    if job.ended is not None:
        shown |= {"EndTime": job.ended, **job.facts.get("outcome", {})}
        if job.failure is not None:
            code = _CODES.get(job.failure.partition(":")[0], "InternalServerError")
            shown |= {"FailureCode": code, "FailureMessage": job.failure}
    elif job.failure is None and job.waits_for not in (None, FOR_TURN, FOR_ARCHIVE):
        shown["FailureMessage"] = f"Waiting: {job.waits_for}"
    return shown


def described(job: TransferJob) -> Members:
    """Return the description of an export or an import, with its status."""
    shown, status = shown_now(job), "IN_PROGRESS"
    if job.ended is not None:
        status = "FAILED" if "FailureCode" in shown else "COMPLETED"
    if IMPORT.includes(job) and job.failure == CANCELLED:  # An export has no such states.
        status = "CANCELLING" if job.ended is None else "CANCELLED"
    return {f"{job.kind.title()}Arn": job.name, f"{job.kind.title()}Status": status, **shown}


def with_token[J: TransferJob](jobs: list[J], token: str, now: float) -> J | None:
    recent = (job for job in reversed(jobs) if now - (job.ended or now) < TOKEN_SECONDS)
    return next((job for job in recent if job.facts["shown"]["ClientToken"] == token), None)


def check_job_limit[J: TransferJob](jobs: list[J], most: int) -> None:
    if sum(job.ended is None for job in jobs) >= most:
        raise LimitExceededException(f"Only {most} {jobs[0].kind} operations can run at once")
