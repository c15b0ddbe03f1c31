"""`stator recover` as a person runs it, and what a recovery of separate processes needs."""

from __future__ import annotations

import contextlib
import io
import json
import threading

from cluster import separate
from cluster.zoned_pool import PATIENCE_SECONDS, Pod, until
from stator_node.cli import commands
from stator_node.engine.transport.seeds import SUPERSEDED


def stator(*words, code=0):
    """What the command prints. Any exit code will do if `code` is None."""
    printed = io.StringIO()
    with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(printed):
        ended = commands.run([*map(str, words)])
    assert code in (None, ended), printed.getvalue()
    return printed.getvalue()


class Recover:
    """`way` are the flags by which the command finds the pool."""

    def __init__(self, *way):
        self.way = way

    def __call__(self, *flags, code=0):
        return stator("recover", *self.way, *flags, code=code)

    def ask(self, *flags):
        """The answer as JSON, once there is one."""

        def answer():
            said[:] = [self(*flags, "--output=json", code=None)]
            return said[0].startswith("{") and json.JSONDecoder().raw_decode(said[0])[0]

        said = []
        try:
            return until(answer, "an answer")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{said}") from None

    def plan(self, *flags):
        """The plan, once nothing stands in its way."""

        def without_obstacles():
            seen[:] = [self.ask(*flags)]
            return not seen[0]["Obstacles"] and seen[0]

        seen = []
        try:
            return until(without_obstacles, "a plan")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{seen}") from None

    def confirm(self, *flags):
        """Confirm the plan without waiting for its copy, and return its id."""
        plan_id = self.plan(*flags)["PlanId"]
        assert self.ask(f"--confirm={plan_id}", *flags)["State"] == "COPYING"
        return plan_id

    def finish(self, *flags):
        """Confirm the plan and follow its copy. Returns the final status."""
        confirmation = f"--confirm={self.plan(*flags)['PlanId']}", *flags
        self(*confirmation)
        status = self.ask(*confirmation)
        assert status["State"] == "RECOVERED", status
        return status


@contextlib.contextmanager
def kept_running(*processes):
    """Start each again when it ends for a later incarnation, as systemd or a kubelet would.

    The context lasts until all are ready again, since a gateway ends only after the command has.
    """
    ended, restarted = threading.Event(), set()

    def keep(process):
        while not ended.wait(0.1):
            if process.process and process.has_ended() and SUPERSEDED in process.written:
                assert "Traceback" not in process.written, process.written
                process.kill()
                process.start()
                restarted.add(process)

    keepers = [threading.Thread(target=keep, args=(process,)) for process in processes]
    for keeper in keepers:
        keeper.start()
    try:
        yield
        until(lambda: len(restarted) == len(processes), "their restarts")
        until(lambda: all(process.health("/ready") == 200 for process in processes), "readiness")
    finally:
        ended.set()
        for keeper in keepers:
            keeper.join(PATIENCE_SECONDS)


def spare_nodes(pool):
    """Add a node in each zone to a `ZonedPool` that has not started, and return them."""
    (folder := pool.folder / "spares").mkdir()
    spares = [Pod(folder, "node", zone, f"--zone={zone}") for zone in separate.ZONES]
    first = pool.nodes[separate.ZONES[0]]
    of_birth = [*first.options]  # The birth waits for every address of this node's.
    pool.pods += spares
    pool.find_nodes_at(node.port for node in (*pool.nodes.values(), *spares))
    first.options = of_birth
    return spares


class PodsWithSpares(separate.Pods):
    """Its supervisor and gateways also look at three addresses where empty nodes can start."""

    def start_supervisor(self, *more, awaited="/ready"):
        return super().start_supervisor(self._seeds, *more, awaited=awaited)

    @property
    def without_gateway(self):
        """The flags of a command that speaks to the nodes."""
        return self._seeds, f"--cluster-id={separate.CLUSTER_ID}"

    def start_spares(self, *options):
        for zone, port in self._later_ports.items():
            self.ports[f"{zone}-spare"] = port
            self.start_node(f"{zone}-spare", f"--zone={zone}", *options, awaited="/started")

    def recover(self, recover, *running):
        """Recover the whole pool onto the spares, and return the final status."""
        with kept_running(self.supervisor, *running):
            confirmation = f"--confirm={recover.confirm()}"
            self.start_spares()
            recover(confirmation)
        return recover.ask(confirmation)
