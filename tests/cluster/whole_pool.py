"""A pool with every feature on, what it needs around it, and the loads that run through faults."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import threading
import time

from botocore.exceptions import BotoCoreError, ClientError

from cluster.bank_load import BankLoad, table_bodies
from cluster.store_proxy import StoreProxy
from cluster.subjects import create, create_history, reading, user_with_key
from cluster.zoned_pool import ADMINISTRATOR, Api, key_file, status_of, together, until
from cluster.zones import TABLE
from simulation.transactions import bank
from stator_node.cli.endpoint import Endpoint, Unanswered
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.opening import Encryption
from stator_node.interfaces import FAMILIES
from support.access.access_policies import allow
from support.backups import s3_server
from support.blackbox import REGION, Stator, free_port
from support.history_clients import Boto3ApiClient, GrpcApiClient
from support.history_load import judged_load
from support.linked_regions import regions_flag

PAUSE_SECONDS = 0.1


class Site:
    """A pool that has not started yet, and its subjects. `stack` ends what is started here."""

    other_region = "eu-west-1"

    def __init__(self, pool, stack, subjects):
        self.pool, self.stack = pool, stack
        self.secrets = []  # of users' keys
        self.spared_zone, self.next_lost_zone, self.is_last_fault = None, None, False
        self._subjects = [each(self) for each in subjects]

    def switch_everything_on(self):
        """But the pool key."""
        pool, folder = self.pool, self.pool.folder
        pool.give("node supervisor gateway", "--enforce-capacity", f"--own-region={REGION}")
        self.encryption_key = key_file(folder / "encryption-key")
        pool.give("node supervisor", f"--encryption-key={self.encryption_key}")
        pool.give("gateway", "--deduplicate-retries", "--audit=audit.jsonl")
        self._start_store()
        self._start_other_region()

    def _start_store(self):
        (folder := self.pool.folder / "s3").mkdir()
        self.s3 = self.stack.enter_context(s3_server.S3Server(folder))
        self.proxy = self.stack.enter_context(StoreProxy(self.s3.port))
        self.pool.give(
            "node supervisor",
            f"--archive=s3://{s3_server.BUCKET}/pool",
            f"--archive-keys={key_file(self.pool.folder / 'archive-keys')}",
            f"--store-endpoint={self.proxy.url}",
            f"--store-region={s3_server.REGION}",
            f"--store-credentials={self.s3.credentials}",
        )

    def _start_other_region(self):
        """It knows the first gateway alone."""
        ports = [free_port() for _ in self.pool.gateways]
        for gateway, port in zip(self.pool.gateways.values(), ports, strict=True):
            gateway.options.append(f"--region-port={port}")
        regions = regions_flag(self.other_region, **{REGION: ports[0]})
        self.pool.give("supervisor gateway", regions)
        (folder := self.pool.folder / self.other_region).mkdir()
        self.other = other = Stator(folder, f"--region={self.other_region}", regions)
        self.stack.callback(other.kill)
        other.start()
        self.other_api = Api(lambda: other.url, self.other_region)
        self.stack.callback(self.other_api.close)

    def ask(self, operation, **request):
        return ask(self.pool, operation, **request)

    def all_subjects(self, step, *given):
        """Have them take a step, such as "check"."""

        def timed(subject):
            getattr(subject, step)(*given)
            return time.monotonic() - began, type(subject).__name__

        began = time.monotonic()
        print("{}: {:.1f} s, by {}".format(step, *max(together(timed, self._subjects))))

    def prepare(self):
        create_history(self.pool.api)
        self.all_subjects("prepare")

    def change(self, name):
        self.all_subjects("change", name)
        self.pool.wait_until_whole()
        self.all_subjects("change_last")

    def key_of_the_load(self):
        key = user_with_key(self.pool.api, "application", allow("dynamodb:*"))
        self.secrets.append(key[1])
        until(lambda: not any(reading(it, key) for it in self.pool.apis.values()), "the key works")
        return key


def ask(pool, operation, **request):
    """Send one of Stator's own operations that is safe to repeat, until it is answered."""
    signer = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), ADMINISTRATOR, strict=True))

    def answer():
        url = next(each.url for each in pool.gateways.values() if each.runs)
        with contextlib.suppress(Unanswered):
            return Endpoint(url, signer | {"AWS_REGION": REGION}).call(operation, request)

    return until(answer, operation)


def history_load(pool, key=ADMINISTRATOR, seed=1):
    """A client of each API at each gateway, whose history is judged at the end."""
    gateways = pool.gateways.values()
    clients = [Boto3ApiClient(each.url, key) for each in gateways]
    clients += [GrpcApiClient(lambda it=it: f"127.0.0.1:{it.grpc_port}", key) for it in gateways]
    return judged_load(clients, pool.folder, seed, table=TABLE, pause_seconds=PAUSE_SECONDS)


@contextlib.contextmanager
def bank_load(pool, key):
    """Transactions at each gateway, likewise."""
    together(lambda body: create(pool.api, body["TableName"], body), table_bodies())
    load, gateways = BankLoad(key), list(pool.gateways.values())
    assert load.complete(gateways[0], bank.opening())
    with load.clients(gateways, pause=2 * PAUSE_SECONDS):
        yield load
    load.judge(gateways[0], pool.folder)


class ControlLoad:
    """Changes of the control store that go on through faults, one try each.

    One that was acknowledged must be there afterwards, and one that got 503 must not.
    """

    def __init__(self, change, present, pause=PAUSE_SECONDS):
        """`change(name)` makes something of this name; `present()` lists the names."""
        self._change, self._present, self._pause = change, present, pause
        self.acknowledged, self.not_begun = {}, set()  # with the times of asking and hearing
        self._failure = None
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, failure, *_):
        self._stopping.set()
        self._thread.join()
        if failure is None:
            self.check()
            print(f"{len(self.acknowledged)} changes, and {len(self.not_begun)} not begun")

    def _run(self):
        prefix = f"load-{time.monotonic_ns()}"
        for number in itertools.count():
            if self._stopping.wait(self._pause):
                return
            name, began = f"{prefix}-{number}", time.monotonic()
            try:
                self._change(name)
                self.acknowledged[name] = began, time.monotonic()
            except ClientError as error:
                if status_of(error) == 503:
                    self.not_begun.add(name)
                elif status_of(error) < 500:
                    self._failure = error
            except BotoCoreError, StopIteration:  # Its gateway has gone.
                pass

    def first_success_since(self, moment):
        """The seconds until a change that was asked for after this moment was acknowledged."""

        def heard():
            assert self._failure is None, self._failure
            return [end for began, end in [*self.acknowledged.values()] if began > moment]

        return min(until(heard, "a change is acknowledged")) - moment

    def check(self):
        acknowledged, not_begun = set(self.acknowledged), set(self.not_begun)
        present = set(self._present())
        assert self._failure is None, self._failure
        assert acknowledged and not acknowledged - present, "acknowledged, and lost"
        assert not not_begun & present, "answered 503, and done"


def new_users(api, pause=PAUSE_SECONDS):
    def names():
        page = api("iam:ListUsers", MaxItems=1000)
        yield from (each["UserName"] for each in page["Users"])
        while page["IsTruncated"]:
            page = api("iam:ListUsers", MaxItems=1000, Marker=page["Marker"])
            yield from (each["UserName"] for each in page["Users"])

    return ControlLoad(lambda name: api.once("iam:CreateUser", UserName=name), names, pause)


def held_by(node, encryption_key=None):
    """All that a stopped node can read in its folder: the files, and the records in them."""
    files = [each.read_bytes() for each in node.data.rglob("*") if each.is_file()]

    async def records():
        with contextlib.closing(DataFolder(node.data, create=False, now=time.time())) as folder:
            encryption = Encryption(folder, encryption_key and FileKeySource(encryption_key))
            with contextlib.closing(encryption.over(RocksItemStore(folder.database_path))) as store:
                walks = (store.cursor(each, b"", b"\xff" * 16) for each in FAMILIES)
                return [key + value for walk in walks for key, value in walk]

    return b"".join([*files, *asyncio.run(records())])
