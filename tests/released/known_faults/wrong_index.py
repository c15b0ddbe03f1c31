"""Two global indexes that release 0.3.0 made ACTIVE though they are wrong.

Each table has a stream with one image, and gets its first index amid writes. The writes that the
release evaluated while that description was being committed lack the other image. With OLD_IMAGE
the index then misses items, and with NEW_IMAGE it keeps ghosts: entries that no item has.
"""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from released import answers, story
from support.blackbox import Connection

INDEX = "added"
# By table: its stream, and what is wrong with its index.
TABLES = {"Missing": ("OLD_IMAGE", "missing"), "Ghosts": ("NEW_IMAGE", "ghosts")}
WRITERS = 12
TRIES_MAX = 15


def wrong_entries(server, name):
    items = story.items(server, name)
    entries = answers.read(server, "Scan", TableName=name, IndexName=INDEX)["Items"]
    return {
        "missing": [each for each in items if each not in entries],
        "ghosts": [each for each in entries if each not in items],
    }


def wait_for_indexes(server, name, states):
    def has_them():
        table = answers.call(server, "DescribeTable", TableName=name)["Table"]
        found = [each["IndexStatus"] for each in table.get("GlobalSecondaryIndexes", ())]
        return (table["TableStatus"], found) == ("ACTIVE", states)

    story.wait_until(has_them, f"the indexes of {name} are {states}")


def delete_index(server, name):
    change = [{"Delete": {"IndexName": INDEX}}]
    answers.call(server, "UpdateTable", TableName=name, GlobalSecondaryIndexUpdates=change)
    wait_for_indexes(server, name, [])


def _add_index_amid_writes(server, name):
    numbers, is_over = itertools.count(), threading.Event()

    def write():
        with contextlib.closing(Connection(server.url)) as connection:
            while not is_over.is_set():
                # Three writers put each item at nearly the same time, and none does so later.
                key, version = divmod(next(numbers), 3)
                tone = f"tone {version if name == 'Ghosts' else 0}"
                item = {"pk": {"S": str(key)}, "tone": {"S": tone}, "n": {"N": str(version)}}
                connection.surely("PutItem", {"TableName": name, "Item": item})

    with ThreadPoolExecutor(WRITERS) as threads:
        writers = [threads.submit(write) for _ in range(WRITERS)]
        try:
            story.add_index(server, name)
            time.sleep(0.5)
        finally:
            is_over.set()
    for each in writers:
        each.result()
    wait_for_indexes(server, name, ["ACTIVE"])


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find."""
    deployment.start(release)
    server = deployment.server
    for name, (view, fault) in TABLES.items():
        stream = {"StreamEnabled": True, "StreamViewType": view}
        story.create(server, name, story.PLAIN | {"StreamSpecification": stream})
        wait_for_indexes(server, name, [])
        for _ in range(TRIES_MAX):
            _add_index_amid_writes(server, name)
            deployment.settle()
            if wrong_entries(server, name)[fault]:
                break
            delete_index(server, name)
        else:
            raise AssertionError(f"the index of {name} was right {TRIES_MAX} times")
    nodes = deployment.steering.status()["nodes"]
    found = {
        "index": INDEX,
        "items": {name: story.items(server, name) for name in TABLES},
        "wrong": {name: wrong_entries(server, name) for name in TABLES},
        "ports": sorted(int(each["address"].rpartition(":")[2]) for each in nodes),
    }
    deployment.stop()
    return found | {"now": deployment.calendar.now()}
