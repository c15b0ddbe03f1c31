"""A pool under an account policy, which 0.3.0 is the first release to store."""

from __future__ import annotations

from cluster.fake_operator import FakeOperator
from released import features, story
from support.access.access_policies import deny, document

DENIED = "AccessDeniedException"
TABLES = "Open", "Closed"


def scan_errors(deployment, credentials):
    return [features.error_for(deployment, credentials, "Scan", TableName=it) for it in TABLES]


def write_folders(pool, release):
    """Have a release write; returns what a later one is to find."""
    pool.start(release)
    with pool.keeping_tables():
        for name in TABLES:
            story.create(pool.server, name, story.PLAIN)
    story.wait_until_done(pool.server, TABLES)
    user, session = features.make_account(pool)
    bound = document(deny("dynamodb:Scan", Resource="arn:aws:dynamodb:*:*:table/Closed"))
    declared = {"account_policies": {"closed": {"document": bound}}}
    FakeOperator(pool.pods.operator_port).ask("PUT", "access", declared=declared)
    story.wait_until(lambda: scan_errors(pool, user) == [None, DENIED], "the policy holds")
    pool.kill()
    ports = sorted(pool.pods.ports.values())
    return {"credentials": [user, session], "ports": ports, "now": pool.calendar.now()}
