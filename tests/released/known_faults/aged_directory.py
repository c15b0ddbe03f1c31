"""A quiet server after a day of trims: two tables with streams, and a write a minute to each.

Up to 0.3.0 every trim deleted from the feed's beginning. The release is killed, so these nested
range deletions lie in the write-ahead log, and whoever opens the directory must replay them.
"""

from __future__ import annotations

import sys

from released import answers, story
from support.blackbox import Stator, wait_for

TABLES = "Quiet1", "Quiet2"
MINUTES = 24 * 60
STEP_SECONDS = 61  # A feed is trimmed when it is more than a minute behind.
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}
# The release checks its feeds once a second, so a day of trims would take 24 minutes.
HURRIED = """
import stator_node.__main__, stator_node.engine.local.streams
stator_node.engine.local.streams.KEEP_SECONDS = 0.01
stator_node.__main__.main()
"""


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find."""
    server = deployment.server = Stator(deployment.folder)
    server.command = [sys.executable, "-c", HURRIED, *server.command[1:]]
    server.environment = deployment.environment(release)
    server.start()
    for name in TABLES:
        story.create(server, name, story.PLAIN | STREAM)

    def logged_bytes():
        return sum(each.stat().st_size for each in deployment.data.glob("rocksdb/*.log"))

    for minute in range(2 * MINUTES):  # A stream keeps its first day.
        for name in TABLES:
            item = {"pk": {"S": "only"}, "minute": {"N": str(minute)}}
            answers.call(server, "PutItem", TableName=name, Item=item)
        before = logged_bytes()
        deployment.calendar.advance(STEP_SECONDS)
        if minute >= MINUTES:
            wait_for(lambda before=before: logged_bytes() > before or None, "a trim")
    found = {"items": {name: story.items(server, name) for name in TABLES}}
    deployment.kill()
    return found | {"now": deployment.calendar.now()}
