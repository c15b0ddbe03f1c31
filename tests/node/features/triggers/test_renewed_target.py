"""Credentials are read again each second, and the last good ones outlast a fault."""

from stator_core.features.triggers.trigger import Target
from stator_node.features.triggers.renewed_target import RenewedTarget
from stator_node.memory import ManualClock


def test_each_outage_keeps_the_last_target_and_is_logged_once(caplog):
    clock, readings = ManualClock(), iter(["a", None, None, "b", None])

    def read():
        if url := next(readings):
            return Target(url)
        raise ValueError("no file")

    renewed, seen = RenewedTarget("--flag", read, clock.monotonic), ""
    for _ in range(10):
        seen += renewed.target().url
        clock.advance(0.5)

    assert seen == "aaaaaabbbb"
    assert caplog.messages == ["--flag keeps its last credentials: no file"] * 2
