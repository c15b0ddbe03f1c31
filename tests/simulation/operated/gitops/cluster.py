"""One Region: its Kubernetes, its operator, its pool, and the tool that applies Git there."""

import asyncio

from fake_api import copied
from model import objects
from model.served_cluster import DefaultingApi
from samples.sample_backups import ARCHIVE
from simulation.operated.gitops.single_pool import KINDS, SinglePool, TablesOperator
from simulation.operated.manifests import HOME, STORAGE, manifest
from simulation.product.outside import Outside
from stator_core.times import time_text
from stator_operator import naming
from stator_operator.kubernetes.kinds import KINDS as ALL_KINDS
from stator_operator.kubernetes.kinds import is_ending, new_object

TABLE = "orders"  # the name of the table, of its Table and of its GlobalTable
IN_GIT = ("Table", "GlobalTable")


class Cluster:
    def __init__(self, run, name, generation=0):
        self._run, self.name, self.generation = run, name, generation
        directory = run.directory / f"{name}.{generation}"
        outside = Outside(directory, run.world.random, 0.01, run.moments)
        self.pool = SinglePool(run, name, 1, outside, generation)
        self.server = DefaultingApi(page=500, timestamp=lambda: time_text(run.node.clock.now()))
        self.operator = TablesOperator(run, self.server, f"{self.pool}-operator")
        self.late_until = 0.0  # It gets no commit before that.
        self.has_had_global_table = False
        self.syncs = 0
        self._due = 0.0  # when the newest commit arrives
        self._applied = {}  # by kind: the spec that the tool has applied last
        self._syncing = asyncio.Lock()
        self._install()

    def __repr__(self):
        return self.pool.label

    @property
    def is_lost(self):
        return self.pool.is_lost

    def _install(self):
        region = {"name": self.name, "tlsSecretName": "region-tls"}
        spec = STORAGE | {"region": region, "archive": ARCHIVE}
        self.server.put(manifest("StoragePool", HOME, "default", **spec))
        labels = naming.selector("default", naming.SUPERVISOR) | naming.MIN_RELEASE
        metadata = {"namespace": HOME, "name": "supervisor", "labels": labels}
        status = {"phase": "Running", "podIP": self.pool.process.host}
        self.server.put(new_object("Pod", metadata, spec={"containers": []}, status=status))

    def found(self, kind, name=TABLE):
        return self.server.objects.get((ALL_KINDS[kind].plural, HOME, name))

    def objects(self):
        return [each for each in self.server.objects.values() if each["kind"] in KINDS]

    async def ask(self, operation, **body):
        """Send a client's request about the table once. Raises Failed."""
        return await self._run.client.once(self.pool, operation, {"TableName": TABLE} | body)

    async def call(self, operation, **body):
        """Send a request until it is answered. Raises Refused."""
        return await self._run.client.call(self.pool, operation, **body)

    def lacking_kinds(self):
        """Return what it could apply or prune. An object must wait for its predecessor to go."""
        wanted = self._run.people.head[self.name]
        changed = [each for each in IN_GIT if self._applied.get(each) != wanted.get(each)]
        return [it for it in changed if not (self.found(it) and is_ending(self.found(it)))]

    def can_catch_up(self):
        return self.lacking_kinds() and self._run.now >= max(self.late_until, self._due)

    async def sync_after(self, seconds):
        self._due = max(self._due, self._run.now + seconds)
        await asyncio.sleep(seconds)
        await self.sync()

    async def sync(self):
        """Apply the newest commit, whichever it has had before, and prune what that lacks."""
        async with self._syncing:
            if self._run.now < self.late_until or self.is_lost:
                return
            await self._run.ledger.look_at(self)
            wanted = self._run.people.head[self.name]
            self.syncs += 1
            for kind in IN_GIT if not self.is_lost else ():
                if kind in wanted:
                    self._apply(kind, wanted[kind])
                elif self._applied.pop(kind, None):
                    self._prune(kind)

    def _apply(self, kind, spec):
        """Merge three ways: what Git has never had stays, and lists are replaced as a whole."""
        found, before = self.found(kind), self._applied.get(kind, {})
        if found and is_ending(found):
            return
        self._applied[kind] = spec
        if found is None:
            changed = self.server.put(manifest(kind, HOME, TABLE, **copied(spec)))
        else:
            kept = {name: value for name, value in found["spec"].items() if name not in before}
            changed = self.server.defaulted(found | {"spec": kept | spec})
            if changed == found:
                return
            self.server.put(changed)
        self._run.note(f"{self} applies the {kind}: {changed['spec']}")
        self._run.ledger.note_applied(self, found, changed)

    def _prune(self, kind):
        if (found := self.found(kind)) and not is_ending(found):
            self._run.note(f"{self} prunes the {kind}")
            self._run.ledger.note_pruned(self, found)
            objects.delete(self.server, found)

    async def rebuild(self):
        """Lose Stator's objects, without their finalizers. The pool stays, and Git is applied."""
        self._run.note(f"{self} is rebuilt from Git")
        with self.operator.down():
            objects.lose(self.server, *KINDS)
            self._applied, self.late_until = {}, 0.0
        await self.sync()

    def lose(self):
        self._run.note(f"{self} is lost")
        self.operator.lose()
        self.pool.process.lose()
        self.pool.is_lost = True
