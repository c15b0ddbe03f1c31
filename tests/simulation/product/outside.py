"""What a Region calls, and what outlives its pool: the object store, the keys and the functions.

The store accepts only one change of each object in a second. Other limits of real stores are tested
through obstore, against `tests/support/backups/store_limits.py`.
"""

import asyncio
import base64
from collections import Counter, defaultdict
from functools import partial
from types import SimpleNamespace

import orjson

from stator_core.features.triggers import outcomes
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.access.audit.record_queue import NotRecorded
from stator_node.features.encryption.key_sources.key_source import KeyUnavailable, Wrapped
from stator_node.features.triggers.targets import credentials, kinesis
from stator_node.features.triggers.targets.posts import Answer
from support.backups.memory_store import MemoryStore
from support.backups.store_limits import STORES, NameLimit

BUCKET = "files"
TABLE_KEY = "own"
FUNCTIONS = ("first", "second", "third")
KMS_FAILURE = "the simulated KMS does not answer"


def _node():
    return asyncio.get_running_loop().node


class Outside:
    """`failing` has, for "store", "functions", "audit", "key" and "kms", the failing share."""

    def __init__(self, directory, chance, store_seconds, moments):
        self.failing = Counter()
        self.without_store = []  # processes that do not reach it
        self.withheld = {}  # files whose reads wait, and whether one has begun
        self.slow_calls = []  # the seconds that the next calls of functions take
        self.store = MemoryStore(BUCKET)
        self.records = defaultdict(list)  # that were taken, by the trigger's UUID or Kinesis' ARN
        self.key_file = directory / "key"
        self.audit = []  # its lines
        self.answered = []  # the operation and the table of each request that has succeeded
        self._keys = []
        self._destroyed = []  # the files of keys
        self._chance = chance
        self._moments = moments
        self._store_seconds = store_seconds
        for bucket in (self.store.archive, self.store.bucket(BUCKET)):
            bucket.before = bucket.after = self._reach_store
            bucket.names = NameLimit(STORES["Google"].name_seconds, lambda: _node().world.now)
        directory.mkdir()
        for name in (credentials.KEY_ID, credentials.SECRET):
            (directory / name).write_text("simulated")
        self.rotate_keys()

    def _fails(self, what):
        return self._chance.random() < self.failing[what]

    def _announce(self, moment):
        self._moments.announce(moment, _node().product)

    async def _reach_store(self, verb, name):
        if verb in ("put", "create"):
            self._announce("upload")
        while verb == "get" and name in self.withheld:
            self.withheld[name] = True
            await asyncio.sleep(0.1)
        await asyncio.sleep(self._chance.random() * self._store_seconds)
        if self._fails("store") or _node().product in self.without_store:
            raise StoreFailed("the simulated store does not answer")

    def target_calls(self, *_):
        return SimpleNamespace(call=self._call, close=lambda: None)

    async def _call(self, definition, event, confirm=None):
        if confirm is not None:
            await confirm()
        self._announce("delivery")
        if definition.target.protocol == "kinesis":
            return await kinesis.send(self._answer_as_kinesis, definition, event)
        records, chance = orjson.loads(event.json())["Records"], self._chance
        taken = chance.randrange(0, len(records)) if self._fails("functions") else len(records)
        self.records[definition.uuid] += records[:taken]
        await asyncio.sleep(self.slow_calls.pop() if self.slow_calls else chance.random() * 0.05)
        if self._fails("functions"):
            return outcomes.failed("the function's answer is lost", is_away=chance.random() < 0.5)
        if taken < len(records):
            return outcomes.failed("the function takes only a part", taken)
        return outcomes.Outcome(taken)

    async def _answer_as_kinesis(self, _target, body, _headers):
        """During an outage it refuses single records, and takes later ones."""
        request, results = orjson.loads(body), []
        for each in request.get("Records", ()):
            if self._fails("functions"):
                results.append({"ErrorCode": "InternalFailure"})
            else:
                record = orjson.loads(base64.b64decode(each["Data"]))
                self.records[request["StreamARN"]].append(record)
                results.append({"SequenceNumber": "1"})
        await asyncio.sleep(self._chance.random() * 0.05)
        return Answer(200, {}, orjson.dumps({"Records": results, "StreamDescriptionSummary": {}}))

    def audit_sink(self, *_):
        return SimpleNamespace(write=self._write_audit)

    async def _write_audit(self, records):
        await asyncio.sleep(self._chance.random() * 0.005)
        if self._fails("audit"):
            raise NotRecorded("the simulated audit takes nothing")
        self.audit += [each.line for each in records]

    def make_key(self, name):
        self.key_file.with_suffix(f".{name}").write_bytes(
            base64.b64encode(self._chance.randbytes(32))
        )

    def destroy_key(self, name):
        path = self.key_file.with_suffix(f".{name}")
        self._destroyed.append(path)
        path.unlink()

    def make_keys_again(self):
        """The restore of a pool demands a key of each name that its tables have."""
        while self._destroyed:
            self.make_key(self._destroyed.pop().suffix[1:])

    def rotate_keys(self):
        self._keys.insert(0, base64.b64encode(self._chance.randbytes(32)) + b"\n")
        self.write_keys()

    def write_keys(self):
        self.key_file.write_bytes(b"".join(self._keys))
        of_tables = b"" if self.failing["key"] else b"".join(self._keys)
        self.key_file.with_suffix(f".{TABLE_KEY}").write_bytes(of_tables)

    def kms_plugin(self, socket, _seconds):
        """An outage of "key" hits only the tables' own key, and "kms" also the default key."""
        version = f"kms:{len(self._keys)}"

        def answer(value):
            if (
                socket in self._destroyed
                or self._fails("kms")
                or (socket != self.key_file and self.failing["key"])
            ):
                raise KeyUnavailable(KMS_FAILURE)
            return value

        return SimpleNamespace(
            status=partial(answer, version),
            encrypt=lambda secret: answer(Wrapped(version, secret[::-1])),
            decrypt=lambda wrapped: answer(wrapped.text[::-1]),
            failure=KeyUnavailable,
        )
