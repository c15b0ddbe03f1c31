"""Each fault that another status command shows is a finding, with the same weight."""

import pytest

from node.cli.status.sample_answers import NODES, REVIEW, STATES, WELL, problem
from stator_core.features.triggers.progress import DEAD_LETTERS
from stator_node.cli.status.findings import Missing, judge
from stator_node.cli.status.verdict import Verdict

TROUBLE = {"Trouble": {"Reason": "StoreAway", "Message": "no route"}}
TRIGGER = {"UUID": "u", "TableName": "Music", "LagSeconds": 9, "Counts": {DEAD_LETTERS: 0}}
DEAD = {"State": "DEAD", "Answers": False, "SilentSeconds": 75}
LEADERLESS = [{"Name": "", "State": "NO_LEADER"}, {"Name": "Music", "State": "NO_LEADER"}]
DIFFERING = {"TableName": "Music", "LastCheck": {"Result": "REGIONS_DIFFER"}}


def test_a_pool_that_is_well_has_a_line_for_each_part_and_no_finding():
    verdict = judge("it", WELL)

    assert (verdict.health, verdict.findings, [*verdict.parts]) == ("well", (), [*WELL])
    assert verdict.parts["storage"] == "3 of 3 nodes up in 3 zones; 1 table, 2 partitions, 2.0 KB"


@pytest.mark.parametrize(
    "part, members, name, words",
    [
        ("storage", {"Problems": [problem("DiskSlow")]}, "DiskSlow", "pod-a in a: a sync takes"),
        ("storage", {"Problems": [problem("OfLaterRelease")]}, "OfLaterRelease", "a sync"),
        ("storage", {"Nodes": [*NODES, NODES[0] | DEAD]}, "NodeSilent", "1 min 15 s ago"),
        ("storage", {"Nodes": NODES[:2]}, "ReplicasLacking", "2 of 3 zones"),
        ("storage", {"States": STATES | {"LACKS_COPY": 70}}, "ReplicasLacking", "70 partitions"),
        (
            "storage",
            {"States": STATES | {"NO_LEADER": 2}, "Troubled": LEADERLESS},
            "NoLeader",
            "2 partitions, of the control store, Music",
        ),
        ("storage", {"InaccessibleTables": ["Music"]}, "KeyAway", "Music"),
        ("archive", TROUBLE, "ArchiveFails", "StoreAway: no route"),
        (
            "regions",
            {"Tables": [{"TableName": "Music", "Regions": [{"Name": "us-east-1"} | TROUBLE]}]},
            "GlobalTableFails",
            "Music in us-east-1",
        ),
        (
            "triggers",
            {"Triggers": [TRIGGER | {"WaitsFor": "boom", "LastFailedAt": 2, "LastCalledAt": 2}]},
            "TriggerFails",
            "u of Music: boom",
        ),
        ("checks", {"Tables": [DIFFERING]}, "RegionsDiffer", "Music"),
    ],
)
def test_a_problem_makes_it_not_well(part, members, name, words):
    verdict = judge("it", WELL | {part: WELL[part] | members})

    (found,) = verdict.findings
    assert (verdict.health, found.name) == ("not well", name)
    assert words in found.details[0]


@pytest.mark.parametrize(
    "part, members, name",
    [
        ("storage", {"Nodes": [*NODES, NODES[0] | {"State": "DRAINING"}]}, "NodeDraining"),
        ("storage", {"MoveCount": 2}, "ReplicasMoving"),
        ("storage", {"Reasons": ["Music: no room"]}, "SupervisorWaits"),
        ("archive", {"FailedBackups": [{"BackupArn": "a", "Message": "m"}]}, "BackupFails"),
        ("triggers", {"Triggers": [TRIGGER | {"WaitsFor": "its parent"}]}, "TriggerLags"),
        (
            "triggers",
            {"Triggers": [TRIGGER | {"Counts": {DEAD_LETTERS: 1}}]},
            "TriggerHasDeadLetters",
        ),
        ("upgrade", {"FormatLevel": 2}, "UpgradeNotFinalized"),
    ],
)
def test_a_note_leaves_it_well(part, members, name):
    verdict = judge("it", WELL | {part: WELL[part] | members})

    assert (verdict.health, [each.name for each in verdict.findings]) == ("well", [name])


def test_a_removed_node_is_no_finding():
    nodes = [*NODES, NODES[0] | DEAD | {"State": "REMOVED"}]

    assert judge("it", WELL | {"storage": WELL["storage"] | {"Nodes": nodes}}).findings == ()


@pytest.mark.parametrize(
    "answers, words",
    [
        (dict.fromkeys(("archive", "upgrade"), Missing("Denied", "no")), "archive, upgrade: no"),
        ({"checks": {"Tables": 7}}, "checks: the answer does not have the form of Stator's"),
    ],
)
def test_what_is_missing_is_named_and_nothing_is_called_well(answers, words):
    verdict = judge("it", WELL | answers)

    assert (verdict.health, verdict.findings[0].details) == ("unknown", (words,))


def test_what_it_lacks_for_production_is_named_and_leaves_it_well():
    pool = WELL["storage"] | {"Review": REVIEW | {"Lacks": ["Archive"]}}

    verdict = judge("it", WELL | {"storage": pool})

    assert (verdict.health, verdict.findings) == ("well", ())
    assert "For production, it lacks:\n  an archive apart from" in verdict.to_text()
    assert Verdict.from_json(verdict.to_json()) == verdict


@pytest.mark.parametrize("is_problem, health", [(True, "not well"), (False, "well")])
def test_the_last_hour_is_shown_and_only_a_present_failure_is_a_problem(is_problem, health):
    counts = {"Count": 900, "RecentCount": 86, "RecentlyServed": 14, "IsProblem": is_problem}
    failure = {"Name": "TableThrottled", "Where": "GetItem on Shop", "SecondsAgo": 0, **counts}
    incident = {"Name": "NodeSilent", "Where": "node \x1b in a", "Seconds": 12, "SecondsAgo": 70}
    review = REVIEW | {"Failures": [failure], "Incidents": [incident]}

    verdict = judge("it", WELL | {"storage": WELL["storage"] | {"Review": review}})

    assert verdict.health == health
    assert (
        "86 requests throttled in the last two minutes, which is 86%" in verdict.to_text()
    ) is is_problem
    assert verdict.to_text().splitlines()[-3:] == [
        "In the last hour:",
        "  just now   TableThrottled: GetItem on Shop: 900 requests throttled",
        r"  1 min ago  NodeSilent: node \x1b in a for 12 s",
    ]
    assert Verdict.from_json(verdict.to_json()) == verdict
