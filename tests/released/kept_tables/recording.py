"""What 0.5.0 is the first release to store: kept and undeleted tables, and what objects leave.

Both deployments keep one table, have undeleted two, and are killed amid transactions. A pool also
has teams, a quota, the holders of its tables, the records of objects, and a Trigger whose target
has not taken the last record.
"""

from __future__ import annotations

from cluster.fake_operator import FakeOperator
from released import answers, features, stores, story, workloads
from released.answers import call
from released.deployments import Pool

RECORDINGS = {
    f"kept-{name}{ending}": name
    for name in ("one-process", "pool")
    for ending in ("", "-encrypted")
}
TEAM, PREFIX = "red", "red."
KEPT, UNDELETED, RENAMED, SENT = (PREFIX + name for name in ("Kept", "Back", "Renamed", "Sent"))
DELETED = {KEPT: None, UNDELETED: UNDELETED, f"{PREFIX}Former": RENAMED}  # with their later names
UNPROTECTED = story.TABLES["Songs"] | {"DeletionProtectionEnabled": False}
FUNCTION = "of-the-trigger"
SIGHTING = {"created": "2026-01-01T00:00:00Z", "subject": "a", "claimed": "", "is_archived": True}


def start(deployment, release):
    deployment.start(release, "--keep-deleted-seconds=86400", *deployment.key_flags())
    deployment.settle()


def operator_of(pool):
    return FakeOperator(pool.pods.operator_port)


def kept_tables(server):
    return call(server, "StatorListDeletedTables")["DeletedTables"]


def undelete(server, name, **more):
    undeletion = {"TableName": name, **more}
    story.wait_until(
        lambda: not answers.error_of(server, "StatorUndeleteTable", **undeletion), name
    )
    story.wait_until_done(server, [more.get("TargetTableName", name)])


def make_tables(deployment):
    """Returns the items of the table that stays kept."""
    server = deployment.server
    tables = dict.fromkeys(DELETED, UNPROTECTED) | {SENT: story.TABLES["Gone"]}
    tables |= dict.fromkeys(("Debits", "Credits"), story.PLAIN)
    with deployment.keeping_tables():
        for name, table in tables.items():
            story.create(server, name, table)
        story.wait_until_done(server, tables)
    for name in DELETED:
        story.write(server, name, 0)
    story.wait_until_done(server, DELETED)
    return story.items(server, KEPT)


def delete_tables(deployment):
    server = deployment.server
    with deployment.keeping_tables():
        for name in DELETED:
            call(server, "DeleteTable", TableName=name)
        story.wait_until(lambda: not {*DELETED} & {*story.tables(server)}, "the deletions")
    for name, later_name in DELETED.items():
        if later_name is not None:
            undelete(server, name, TargetTableName=later_name)
            story.write(server, later_name, 7)
            story.wait_until_done(server, [later_name])


def make_teams_and_objects(pool):
    """Say what an operator would of one team, of its Tables, and of two Backups."""
    operator = operator_of(pool)
    operator.ask("PUT", "teams", **{PREFIX: TEAM})
    operator.ask("PUT", "quotas", bytes={TEAM: 1 << 30}, exempt=[])
    operator.ask("PUT", "deleted-tables", seconds=7 * 86_400, prefixes=[PREFIX], announced=[])
    for wish in pool.wishes():
        if (name := wish["name"]).startswith(PREFIX):
            table_id = call(pool.server, "DescribeTable", TableName=name)["Table"]["TableId"]
            claim = {"namespace": TEAM, "name": name.lower(), "revision": 1, "digest": "a"}
            claim |= {"table_id": table_id, "origin": "edited", "deletes": 1}
            spec = {"uid": wish["object"]["uid"], "generation": 1, "table": wish["table"]}
            operator.ask("PUT", f"tables/{name}", **spec, claim=claim)
    for seen, name in enumerate(("nightly", "pruned")):
        operator.ask("PUT", f"objects/Backup/{TEAM}/{name}?seen={seen}", uid=name, **SIGHTING)
    operator.ask("POST", f"objects/Backup/{TEAM}/nightly?seen=2", uid="nightly", facts={"a": "ü"})
    operator.ask("DELETE", f"objects/Backup/{TEAM}/pruned?seen=2", uid="pruned")


def put_trigger(pool, targets):
    """Returns the UUID of its mapping."""
    url = f"{targets.url}/{FUNCTION}"
    target = {"url": url, "protocol": "invoke", "timeout_seconds": 9, "headers": {"X-Key": "a"}}
    spec = {"uid": "uid", "table": SENT, "mapping": {"StartingPosition": "TRIM_HORIZON"}}
    return operator_of(pool).ask("PUT", f"triggers/{TEAM}/sent", **spec, target=target)["uuid"]


def told_to_the_operator(pool):
    operator = operator_of(pool)
    facts = operator.ask("GET", "pool")
    paths = "triggers", "objects?seen=2", f"objects/Backup/{TEAM}/pruned?seen=2"
    return {
        **{path: operator.ask("GET", path) for path in paths},
        "holder": operator.ask("GET", f"tables/{SENT}")["holder"],
        "teams": facts["teams"],
        "quotas": facts["quotas"],
        "period": facts["deleted_tables"]["seconds"],
    }


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find.

    It is stopped once, which leaves table files, and killed in the end, which leaves logs.
    """
    is_pool = isinstance(deployment, Pool)
    with workloads.Targets() as targets:
        start(deployment, release)
        found = {"kept items": make_tables(deployment), "ports": []}
        if is_pool:
            make_teams_and_objects(deployment)
            found["uuid"] = put_trigger(deployment, targets)
            workloads.put(deployment.server, SENT, "delivered")
            story.wait_until(lambda: targets.taken[FUNCTION], "the delivery")
        deployment.settle()
        deployment.stop()

        start(deployment, release)
        server = deployment.server
        delete_tables(deployment)
        if is_pool:
            targets.is_refusing = True
            workloads.put(server, SENT, "waiting")
            story.wait_until(lambda: "waiting" in str(targets.refused[FUNCTION]), "the refusal")
            found["operator"] = told_to_the_operator(deployment)
            found["ports"] = [*sorted(deployment.pods.ports.values()), targets.server_port]
        call(server, "TransactWriteItems", **features.payment("once", ClientRequestToken="once"))
        found["kept"] = kept_tables(server)
        found["exchanges"] = answers.everything(server, [UNDELETED, RENAMED])
        found["paid"] = features.kill_amid_payments(deployment)
    assert not is_pool or "lock" in stores.meta_kinds(deployment.data), "no lock: record again"
    return found | {"now": deployment.calendar.now()}
