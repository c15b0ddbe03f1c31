"""Every finding says what to do, and names a section that the manual has."""

import re

from stator_core.features.monitoring.safeguards import Safeguard
from stator_core.problems import Cause
from stator_node.cli.status.remedies import REMEDIES, finding, lack
from stator_node.cli.status.verdict import Kind
from support.blackbox import ROOT


def test_every_cause_has_a_remedy_of_its_own():
    assert {each.value for each in Cause} <= REMEDIES[Kind.PROBLEM].keys()


def test_every_safeguard_has_words_of_its_own():
    assert all(lack(safeguard).text != safeguard for safeguard in Safeguard)


def test_every_finding_and_lack_names_a_section_of_the_manual():
    findings = [finding(name, "") for names in REMEDIES.values() for name in names]
    for told in (*findings, *map(lack, Safeguard)):
        page, _, anchor = told.manual.partition("#")
        headings = re.findall(r"^#+ (.*)", (ROOT / page).read_text(), re.MULTILINE)
        anchors = [re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings]

        assert not anchor or anchor in anchors, told.name
