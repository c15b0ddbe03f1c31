"""The operator's page says what its source says: options, exit codes, reasons."""

from __future__ import annotations

import re

from docs.pages import ROOT, options_in_help
from stator_operator.kubernetes.event_reasons import EVENTS
from stator_operator.kubernetes.watch_freshness import BEHIND_SECONDS_MAX
from stator_operator.operator_process import LEASE_LOST
from stator_operator.operator_settings import parse
from stator_operator.pools.planning.actions import Reason

PAGE = (ROOT / "docs" / "reference" / "operator.md").read_text(encoding="utf-8")
TABLES = (ROOT / "docs" / "production" / "tables-as-objects.md").read_text(encoding="utf-8")
POD = {"POD_NAME": "one", "POD_NAMESPACE": "ours"}


def options() -> dict[str, str]:
    return options_in_help(lambda words: parse(words, {}), "")


def test_every_option_is_explained_by_help_or_on_the_page() -> None:
    assert [name for name, text in options().items() if not text and f"`{name}`" not in PAGE] == []


def test_the_defaults_are_in_help_or_on_the_page() -> None:
    settings = parse(["--all-namespaces", "--image=x"], POD)
    shown = {name: text.rpartition("(")[2].rstrip(")") for name, text in options().items()}

    assert shown["--lease-name"] == settings.lease_name
    assert int(shown["--port"]) == settings.port
    assert float(shown["--resync-seconds"]) == settings.resync_seconds
    assert int(shown["--workers"]) == settings.workers
    assert f"`--image-pull-policy` is `{settings.pods.image_pull_policy}`" in PAGE
    assert int(shown["--volume-group"]) == settings.pods.group
    assert float(shown["--secret-spread-seconds"]) == settings.pods.secret_spread_seconds


def test_every_reason_is_on_a_page() -> None:
    """Whoever is told something finds what it means and what to do."""
    named = set(re.findall(r"`([A-Z][A-Za-z]+)`", PAGE + TABLES))

    assert EVENTS.keys() - named == set()
    assert {str(each) for each in Reason} - named == set()


def test_numbers_are_those_of_the_source() -> None:
    assert f"with {LEASE_LOST}, at once" in PAGE
    assert f"for {BEHIND_SECONDS_MAX:g} s" in PAGE
