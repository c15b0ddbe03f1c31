"""Record a release: its surface, and the folders that it writes with what it answers of them.

    PYTHONPATH=tests .venv/bin/python -m released.record COMMIT

Each deployment hears the story twice. It is stopped after the first time, which leaves table files,
and killed after the second, which leaves a write-ahead log, work on tables that is half done, and a
replica that is behind. Three Regions with every feature on follow (`features.py`), then servers
with work under way (`workloads.py`), and the `STORIES`.
It runs in namespaces of its own (Linux: `unshare`, `ip`), because stores
keep the host's name and their peers' ports. What is on record already is never written again.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from cluster.frames import FramePeer, OperationCode, Status
from cluster.zones import ZONES
from released import answers, features, migrations, releases, stores, story, surface, workloads
from released.account_policies import recording as account_policies
from released.cut_index import recording as cut_index
from released.deployments import DEPLOYMENTS, Pool, Replicated
from released.kept_tables import recording as kept_tables
from released.known_faults import aged_directory, stuck_partition, unready_node, wrong_index
from released.lost_source import recording as lost_source
from released.recovered_pool import recording as recovered_pool
from stator_node.engine.object_store.keyring import make_keys
from stator_node.processes import cluster_file

# Its ports lie below those that tests and kernels give out.
APART = """hostname released && ip link set lo up &&
echo 12000 18999 > /proc/sys/net/ipv4/ip_local_port_range && RECORDING=1 exec "$@" """
POOL_PORTS = (19_001, 19_002, 19_003)
SLOW_TABLES = "--table-delay-seconds=4"
LEFT_OUT = ("LOG", "LOCK", "cluster.json")  # They name paths and processes.

# What every recording must hold. A later release may store more.
EVERYWHERE = [
    *("item", "local index entry", "global index entry", "expiries"),
    *("table ACTIVE", "meta identifiers"),
    *(f"change {name}" for name in stores.CHANGES.values()),
]
REPLICATED = [
    *("tombstone", "meta deleted", "meta supervisor", "meta members", "log A", "log B", "log H"),
    *("replica of state version 1", "replica of state version 2", "replica destroyed"),
    *("entry of membership", "entry of a new term", *(f"entry {name}" for name in stores.ENTRIES)),
]
KINDS = {
    "one-process": [*EVERYWHERE, "meta stamps", "meta stream", "meta expiries"],
    "three-zones": [*EVERYWHERE, *REPLICATED],
    "pool": [*EVERYWHERE, *REPLICATED, "meta wanted"],
}
# By file: the releases, the deployment, and what is done to it. First comes what only later
# releases store, and then what the faults of one release leave behind. A file whose name ends with
# `-encrypted` has a key beside its data.
STORIES = {
    "migrations": (releases.WITH_SYSTEM_PARTITION, "one-process", migrations.write_folders),
    "account-policies": (releases.WITH_ACCOUNT_POLICIES, "pool", account_policies.write_folders),
    "cut-index": (releases.WITH_CUT_INDEXES, "pool", cut_index.write_folders),
    "cut-index-encrypted": (releases.WITH_CUT_INDEXES, "pool", cut_index.write_folders),
    "recovered-pool": (releases.WITH_QUORUM_RECOVERY, "pool", recovered_pool.write_folders),
    "recovered-pool-encrypted": (releases.WITH_KEPT_TABLES, "pool", recovered_pool.write_folders),
    **{
        file: (releases.WITH_KEPT_TABLES, name, kept_tables.write_folders)
        for file, name in kept_tables.RECORDINGS.items()
    },
    "lost-source": (releases.WITH_MARKED_LOSSES, "one-process", lost_source.write_folders),
    "aged-directory": ([releases.FOURTH], "one-process", aged_directory.write_folders),
    "stuck-partition": ([releases.FOURTH], "three-zones", stuck_partition.write_folders),
    "wrong-index": ([releases.FOURTH], "three-zones", wrong_index.write_folders),
    "unready-node": ([releases.FIFTH], "pool", unready_node.write_folders),
}
HALF_DONE = ["table CREATING", "table UPDATING", "table DELETING"]
OF_FEATURES = ("account", "alarm", "scaling", "memo", "tombstone", "journal")
OF_TRANSACTIONS = ("lock", "decision")  # A kill leaves them by chance: record again if it has not.


def tell(deployment, chapter):
    """One chapter. With replicas, the last zone is frozen for the end of it, and stays so."""
    story.make_tables(deployment, chapter)
    story.use_tables(deployment, chapter)
    if isinstance(deployment, Replicated):
        # In this order: a node that has not seen a split lets the halves merge at once.
        deployment.replace_disk(ZONES[1])
        story.reshape(deployment, chapter)
        deployment.lead_from(ZONES[0])
        deployment.signal(ZONES[2], signal.SIGSTOP)
        time.sleep(5)  # Until nobody counts on it.
        _scrub_and_fail_to_merge(deployment, "Blobs" + chapter)
    for name in story.tables(deployment.server):
        story.write(deployment.server, name, 30 + int(chapter))
    story.wait_until_done(deployment.server, story.tables(deployment.server))


def _scrub_and_fail_to_merge(cluster, table):
    """Ask leaders for what a supervisor asks once an hour, or just before a node goes away."""
    left, right = cluster.steering.partitions(table)
    leader = next(n for n in cluster.steering.status()["nodes"] if n["node_id"] == right["leader"])
    place = cluster_file.Place(leader["node_id"], "127.0.0.1", _port(leader))
    freeze = {"left": [left["partition_id"], left["range_epoch"]]}
    epoch = cluster.steering.status().get("epoch", 0)
    with FramePeer(cluster_file.read(cluster.steering.data / "control"), place) as peer:
        for operation, body in ((OperationCode.SCRUB, {}), (OperationCode.FREEZE, freeze)):
            answer = peer.command(epoch, operation, body, right["partition_id"])
            assert answer.status is Status.RESULT, answer
    story.wait_until(
        lambda: cluster.steering.partitions(table)[0]["range_epoch"] > left["range_epoch"],
        "the merge is given up",
    )


def _port(node):
    return int(node["address"].rpartition(":")[2])


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find."""
    is_replicated, is_pool = isinstance(deployment, Replicated), isinstance(deployment, Pool)
    if is_pool:
        deployment.pods.ports = dict(zip(ZONES, POOL_PORTS, strict=True))
    deployment.start(release)
    with deployment.keeping_tables():
        for name in ("Updating", "Deleting"):
            story.create(deployment.server, name, story.PLAIN)
    tell(deployment, "1")
    if is_replicated:
        deployment.signal(ZONES[2], signal.SIGCONT)
    deployment.settle()
    deployment.stop()

    deployment.start(release, SLOW_TABLES)
    deployment.settle()
    tell(deployment, "2")
    server = deployment.server
    quiet = [name for name in story.tables(server) if name not in ("Updating", "Deleting")]
    nodes = deployment.steering.status()["nodes"] if is_replicated else []
    found = {
        "items": {name: story.items(server, name) for name in (*quiet, "Updating")},
        "wishes": [w for w in deployment.wishes() if w["name"] in quiet] if is_pool else [],
        "ports": sorted(set(map(_port, nodes))),
        "exchanges": answers.everything(server, quiet),
    }
    with deployment.keeping_tables():
        story.create(server, "Creating", story.PLAIN)
        answers.call(server, "DeleteTable", TableName="Deleting")
        story.add_index(server, "Updating")
    deployment.kill()
    found["items"]["Creating"] = []
    return found | {"now": deployment.calendar.now()}


def _anonymous(member):
    if Path(member.name).name.startswith(LEFT_OUT):
        return None
    member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", 0
    return member


def record_folders(release, name, target):
    # A month ago: a test that leans on the machine's date fails at once, and not tomorrow.
    then = time.time() - story.YEAR / 12
    with tempfile.TemporaryDirectory() as scratch, DEPLOYMENTS[name](Path(scratch), then) as made:
        found = write_folders(made, release)
        found["kinds"] = {place: sorted(it) for place, it in stores.kinds(made.data).items()}
        for place, more in (("table files", []), ("write-ahead log", HALF_DONE)):
            if name != "one-process" and release in releases.WITH_SYSTEM_PARTITION:
                more = [*more, "record of the system partition"]
            missing = {*KINDS[name], *more} - set(found["kinds"][place])
            assert not missing, f"{name}, {place}: missing: {missing}"
        _pack(Path(scratch), found, stores.under(made.data), target)


def record_features(release, target):
    then = time.time() - story.YEAR / 12
    with tempfile.TemporaryDirectory() as scratch, features.Regions(Path(scratch), then) as made:
        found, paths = features.write_folders(made, release), []
        for name, each in made.items():
            kinds = found["regions"][name]["kinds"] = sorted(stores.meta_kinds(each.data))
            more = OF_TRANSACTIONS if name == features.CLUSTER else ()
            missing = {*OF_FEATURES, *more} - set(kinds)
            assert not missing, f"{name}: missing: {missing}; there are {kinds}"
            paths += [each.data, *each.folder.glob("key*")]
        _pack(Path(scratch), found, paths, target)


def record_workloads(release, name, target):
    then = time.time() - story.YEAR / 12
    with (
        tempfile.TemporaryDirectory() as folder,
        workloads.Targets() as targets,
        workloads.DEPLOYMENTS[name](scratch := Path(folder), then) as made,
    ):
        _give_key(made, target)
        found = workloads.write_folders(made, release, targets)
        assert list(scratch.glob("archive/bundles/*/*")), "the archive has no bundle"
        paths = made.data, scratch / "archive", scratch / "buckets", *scratch.glob("key*")
        _pack(scratch, found, paths, target)


def record_story(release, name, write, target):
    """Have the deployment of this name go through one of the `STORIES`."""
    then = time.time() - story.YEAR / 12
    with tempfile.TemporaryDirectory() as scratch, DEPLOYMENTS[name](Path(scratch), then) as made:
        if isinstance(made, Pool):
            made.pods.ports = dict(zip(ZONES, POOL_PORTS, strict=True))
        _give_key(made, target)
        found = write(made, release)
        _pack(made.folder, found, [*stores.under(made.folder), *made.folder.glob("key")], target)


def _give_key(deployment, target):
    if target.name.endswith("-encrypted.tar.gz"):
        make_keys(deployment.folder / "key")


def _pack(scratch, found, paths, target):
    (scratch / "expected.json").write_text(json.dumps(found, indent=1))
    with tarfile.open(target, "w:gz") as packed:
        for path in (scratch / "expected.json", *paths):
            packed.add(path, path.relative_to(scratch), filter=_anonymous)


def main(release):
    if "RECORDING" not in os.environ:
        apart = ["unshare", "--map-root-user", "--uts", "--net", "sh", "-c", APART, "sh"]
        sys.exit(subprocess.call([*apart, sys.executable, *sys.orig_argv[1:]]))
    folder = releases.HERE / release
    folder.mkdir(exist_ok=True)
    for name in DEPLOYMENTS:
        if not (target := folder / f"{name}.tar.gz").exists():
            record_folders(release, name, target)
    if release != releases.FIRST and not (target := folder / "features.tar.gz").exists():
        record_features(release, target)
    if release in releases.WITH_SYSTEM_PARTITION:
        for name in workloads.DEPLOYMENTS:
            if not (target := folder / f"workloads-{name}.tar.gz").exists():
                record_workloads(release, name, target)
    target = folder / f"workloads-{workloads.ENCRYPTED}.tar.gz"
    if release in releases.WITH_KEPT_TABLES and not target.exists():
        record_workloads(release, "three-zones", target)
    for file, (recorded, name, write) in STORIES.items():
        if release in recorded and not (target := folder / f"{file}.tar.gz").exists():
            record_story(release, name, write, target)
    if release == releases.LATEST and not (target := folder / "surface.json").exists():
        lines = (f"{json.dumps(k)}: {json.dumps(v)}" for k, v in surface.of(release).items())
        target.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
