"""The operator as a simulated process, wired by `operator_process.Parts`.

Only kopf's watches and the two HTTP clients are replaced.
"""

import asyncio
import contextlib

import orjson

from fake_api import DirectConnection, copied
from model.cluster import time_of
from simulation.product.client import connect
from stator_core.features.operator_api.protocol import PROTOCOL_HEADER, PROTOCOL_VERSION
from stator_operator import operator_settings
from stator_operator.kubernetes.kinds import has_labels
from stator_operator.kubernetes.lease import LeaseLost
from stator_operator.operator_process import Outside, Parts
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

# Its timers run so much faster than the pool's, because waiting for them is most of a seed's cost.
SPEED = 3
RESYNC_SECONDS = 30
WATCH_SECONDS = 0.2
SETTINGS = operator_settings.parse(
    [
        *("--all-namespaces", "--own-namespace=ours", "--identity=one", "--image=stator:1"),
        *(f"--resync-seconds={RESYNC_SECONDS}", "--settled-seconds=2"),
    ],
    {},
)


class Operator:
    """`on_write` is called after each of its writes, and `given_up` collects the ids of nodes."""

    def __init__(self, run, server, name="operator"):
        self._run, self._server = run, server
        self.on_write, self.given_up = lambda: None, set()
        self._holds = self._writes = 0
        self._pauses = {}  # by the number of the write after which it is killed
        self.last_write = 0.0, ""  # to Kubernetes: when, and what
        self._server.happens = self._wrote_object
        self.node = run.world.add_node(name, self._boot)
        self.node.clock.drift(SPEED)

    def kill_after(self, writes, pauses):
        """For each pause, kill it once so many more writes have taken effect. With 0, never."""
        self._writes = 0
        self._pauses = {writes * count: seconds for count, seconds in enumerate(pauses, 1)}

    @contextlib.contextmanager
    def down(self):
        self._holds += 1
        self.node.kill()
        yield
        self._holds -= 1
        self._start()

    def _start(self):
        if not self._holds:
            self.node.start()

    def restart(self, seconds):
        self._run.note(f"{self.node.name} stops for {seconds} s")
        self.node.kill()
        self._run.world.after(seconds, self._start)

    def lose(self):
        self._holds += 1
        self.node.kill()

    def _wrote_object(self, asked):
        self._server.asked.clear()
        if asked.is_of_work:
            what = f"{asked.method} {asked.plural} {asked.namespace}/{asked.name} {asked.part}"
            self.last_write = self._run.now, what
            self._wrote(what, asked.sent)

    def _wrote(self, what, members):
        if self._run.is_verbose:
            self._run.note(f"  {self.node.name}: {what} {members!s:.900}")
        self.on_write()
        self._writes += 1
        if self._writes in self._pauses:
            self._run.counts["operator killed"] += 1
            self.restart(self._pauses[self._writes])

    def _boot(self, node):
        outside = Outside(
            connection=lambda: DirectConnection(self._server._serve),
            supervisor_client=lambda _: self,
            monotonic=node.clock.monotonic,
            elapsed=self._lease_time,
            wall=lambda: time_of(self._run.node.clock.now()),
        )
        parts = Parts(SETTINGS, outside)
        parts.api.issuer = _issuer
        self._sent = {}
        node.loop.create_task(self._serve(parts)).add_done_callback(lambda it: it.result())

    def _lease_time(self):
        return self.node.clock.monotonic()

    async def _serve(self, parts):
        await parts.lease.acquire()
        with contextlib.suppress(LeaseLost):
            await asyncio.gather(self._watch(parts), parts.lease.keep(), *parts.loops())
        self.restart(1)

    async def _watch(self, parts):
        """List at the start and after a compaction, and report each change a moment late."""
        server, oldest, told = self._server, None, 0
        watches = {each.kind: each for each in parts.watches}
        while True:
            news = [body for _, body in server.log[told:]]
            if oldest != server.oldest:
                news = list(server.objects.values())
            oldest, told = server.oldest, len(server.log)
            server.changed = asyncio.Event()
            for body in news:
                watch = watches.get(body["kind"])
                if watch and (
                    not watch.labels or has_labels(body, dict([watch.labels.split("=")]))
                ):
                    for key in watch.concerned(copied(body)):
                        parts.queue.wake(key)
            await server.changed.wait()
            await asyncio.sleep(WATCH_SECONDS)

    async def ask(self, address, method, path, members=None, *, seconds):
        """Do what `SupervisorClient.ask` does, in the simulated network."""
        content = b"" if members is None else orjson.dumps(members)
        head = f"{method} {path} HTTP/1.1\r\n{PROTOCOL_HEADER}: {PROTOCOL_VERSION}\r\n"
        head += f"Content-Length: {len(content)}\r\n\r\n"
        answer = None
        with contextlib.suppress(OSError):
            connection = await connect(address.host, address.port)
            with contextlib.closing(connection.stream):
                async with asyncio.timeout(SPEED * seconds):
                    answer = await connection.ask(head.encode() + content)
        if answer is None:
            raise SupervisorAway(f"{method} {path}")
        status, said = answer[0], orjson.loads(answer[1])
        if (method, status) == ("DELETE", 200) and path.startswith("/v1/nodes/"):
            self.given_up.add(path.removeprefix("/v1/nodes/"))
        if method != "GET" and self._sent.get((method, path)) != content:  # Many are only repeated.
            self._sent[method, path] = content
            self._wrote(f"{method} {path} -> {status}", members)
            await asyncio.sleep(0)  # A killed process ends here.
        if status >= 400:
            raise SupervisorRefused(status, said["reason"], said["message"], f"{method} {path}")
        return said


async def _issuer():
    return {"issuer": "https://kubernetes.invalid"}, {"keys": []}
