"""A process that dies while it saves a graph, or finds its graph damaged, still finds all."""

from __future__ import annotations

import os
import signal
import subprocess
from contextlib import closing, suppress

import pytest

from support import blackbox
from support.table_bodies import create_body
from support.vectors import keys_of, random_vectors, search, vector, vector_index

pytestmark = pytest.mark.long

DIMENSIONS = 1_024  # So a graph begins at 1,025 vectors.
VECTORS = {
    name: each + [0] * (DIMENSIONS - 8) for name, each in random_vectors(1_200, 8, seed=1).items()
}
# Python runs this at its start: the process ends when half of a graph's file is written.
DYING = """
import os, signal

def replace(unfinished, path, replace=os.replace):
    if "/vectors/" in str(path):
        os.truncate(unfinished, os.path.getsize(unfinished) // 2)
        os.kill(os.getpid(), signal.SIGKILL)
    return replace(unfinished, path)

os.replace = replace
"""


def put_all(connection):
    puts = [
        {"PutRequest": {"Item": {"pk": {"S": name}, "v": vector(*each)}}}
        for name, each in VECTORS.items()
    ]
    for at in range(0, len(puts), 25):
        connection.surely("BatchWriteItem", {"RequestItems": {"Things": puts[at : at + 25]}})


def assert_finds_each_by_its_vector(server):
    with closing(blackbox.Connection(server.url)) as connection:
        for name in list(VECTORS)[::60]:
            asked = search(*VECTORS[name], top_k=1, TableName="Things")
            assert keys_of(connection.surely("SearchVectors", asked).body) == [name]


@pytest.mark.thorough
def test_a_death_while_the_graph_is_saved_and_damage_to_it_cost_only_a_build(tmp_path, monkeypatch):
    graphs = tmp_path / "data" / "vectors"
    files = lambda: sorted(each.name.partition("#")[0] for each in graphs.glob("*"))
    is_saved = lambda: files() == ["2-0-10000000000000000"] or None
    (tmp_path / "sitecustomize.py").write_text(DYING)
    server = blackbox.Stator(tmp_path)
    try:
        with monkeypatch.context() as patch:
            patch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
            server.start()
        with closing(blackbox.Connection(server.url)) as connection:
            connection.surely("CreateTable", create_body(TableName="Things"))
            put_all(connection)
            made = [{"Create": vector_index(dimensions=DIMENSIONS)}]
            with suppress(OSError):
                connection.call("UpdateTable", {"TableName": "Things", "VectorIndexUpdates": made})
        assert server.process.wait(60) == -signal.SIGKILL
        assert files() == ["unfinished"]

        assert_finds_each_by_its_vector(server := blackbox.Stator(tmp_path).start())
        blackbox.wait_for(is_saved, "a whole graph, and no other file")
        assert server.stop() == 0

        (saved,) = graphs.iterdir()
        saved.write_bytes(damaged := saved.read_bytes()[:-1] + b"x")
        assert_finds_each_by_its_vector(server := blackbox.Stator(tmp_path).start())
        blackbox.wait_for(lambda: saved.read_bytes() != damaged or None, "a new graph")
        assert f"the saved graph vectors/{saved.name} is rebuilt: the checksum" in server.written
        assert server.stop() == 0
        verified = subprocess.run(
            [blackbox.STATOR, "verify", tmp_path / "data"], capture_output=True
        )
        assert verified.returncode == 0, verified.stdout
    finally:
        server.kill()
