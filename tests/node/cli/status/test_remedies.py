"""Every finding says what to do, and names a section that the manual has."""

import re

from stator_core.problems import Cause
from stator_node.cli.status.remedies import REMEDIES, finding
from stator_node.cli.status.verdict import Kind
from support.blackbox import ROOT


def test_every_cause_has_a_remedy_of_its_own():
    assert {each.value for each in Cause} <= REMEDIES[Kind.PROBLEM].keys()


def test_every_finding_names_a_section_of_the_manual():
    for name in (name for names in REMEDIES.values() for name in names):
        page, _, anchor = finding(name, "").manual.partition("#")
        headings = re.findall(r"^#+ (.*)", (ROOT / page).read_text(), re.MULTILINE)
        anchors = [re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings]

        assert not anchor or anchor in anchors, name
