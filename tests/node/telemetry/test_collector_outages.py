"""An outage is logged with the reason of its own push, and not that of another."""

import logging
from concurrent.futures import ThreadPoolExecutor

from stator_node.telemetry.collector_outages import Outages, logger
from stator_node.telemetry.settings import Collector

EXPORTER = logging.getLogger("opentelemetry.exporter.otlp.proto.http")
COLLECTOR = Collector("http://collector:4318")


def reasons(caplog):
    own = (it for it in caplog.records if (it.name, it.levelname) == (logger.name, "WARNING"))
    return [each.getMessage().rpartition(": ")[2] for each in own]


def test_each_outage_has_the_first_reason_that_its_thread_gave_since_the_last_push(caplog):
    traces, metrics = Outages("traces", COLLECTOR), Outages("metrics", COLLECTOR)

    def push(outages, *said, was_taken=False):
        for each in said:
            EXPORTER.warning(each)
        outages.pushed(was_taken=was_taken)

    with ThreadPoolExecutor(1) as of_traces, ThreadPoolExecutor(1) as of_metrics:
        of_traces.submit(EXPORTER.warning, "refused").result()
        of_metrics.submit(push, metrics).result()
        of_traces.submit(push, traces, "giving up").result()
        of_traces.submit(push, traces, "retrying", was_taken=True).result()
        of_traces.submit(push, traces, "timed out").result()

    assert reasons(caplog) == ["no reason given", "refused", "timed out"]


def test_a_warning_about_a_setting_is_logged_at_once(caplog):
    Outages("traces", COLLECTOR)
    EXPORTER.warning("a header cannot be read")

    assert reasons(caplog) == ["a header cannot be read"]
