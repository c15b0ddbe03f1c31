"""The compiled build says what it is, has the interpreted one's histories, and works beside it."""

import os
import re
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from cluster.separate import ZONES, Pods, client_of, create_music, has, put
from support import blackbox, forked


def version(variables):
    return forked.run("--version", environment=os.environ | variables)


def test_the_version_names_the_build(compiled, interpreted):
    assert version(compiled).stdout.endswith(" (compiled)\n")
    assert version(interpreted).stdout.endswith(" (interpreted)\n")


REPEATED_ATTRIBUTES = """
import importlib, sys
for module in map(importlib.import_module, sys.argv[1:]):
    for each in vars(module).values():
        names = getattr(each, "__mypyc_attrs__", ()) if isinstance(each, type) else ()
        print(*(f"{each.__name__}.{it}" for it in names if names.count(it) > 1))
"""


def test_no_class_declares_an_attribute_of_its_base(compiled):
    build = Path(compiled["PYTHONPATH"])
    files = [each.relative_to(build) for each in build.glob("stator_*/**/*.so")]
    modules = [".".join(each.parts).partition(".cpython")[0] for each in files]
    command = [sys.executable, "-c", REPEATED_ATTRIBUTES, *modules]

    printed = subprocess.check_output(command, env=os.environ | compiled, text=True)

    assert modules
    assert set(printed.split()) == set()


@pytest.mark.parametrize("name", ["stator_core/raft/messages.py", "stator_core/limits.py"])
def test_an_edit_that_would_have_no_effect_stops_the_start(compiled, tmp_path, name):
    build = shutil.copytree(compiled["PYTHONPATH"], tmp_path / "build")
    with Path(build, name).open("a") as file:
        file.write("EDITED = True\n")

    done = version({"PYTHONPATH": str(build)})

    assert done.returncode == 1
    assert f"{name} has changed since it was compiled" in done.stderr


@pytest.mark.parametrize("seed", [2, 3])
def test_a_seed_has_the_same_history(compiled, interpreted, seed):
    words = [sys.executable, "-m", "simulation.product.search", f"--first={seed}", "--seeds=1"]
    words += ["--workers=1", "--shrink=0", "--journal=log"]
    journals = []
    for variables in (compiled | {"PYTHONMALLOC": "debug"}, interpreted):
        tests = blackbox.ROOT / "tests"
        printed = subprocess.check_output(words, env=os.environ | variables, cwd=tests, text=True)
        printed = re.sub(r"/stator-\w+", "", printed)  # a temporary directory
        journals.append(printed.splitlines()[:-1])  # The last line has the time that it took.

    assert " events, " in journals[0][-1]
    assert journals[0] == journals[1]


def test_a_search_shares_its_seeds_between_the_builds(compiled, interpreted):
    words = [sys.executable, "-m", "simulation.product.search", "--first=1001", "--seeds=2"]
    words += ["--workers=2", f"--compiled={compiled['PYTHONPATH']}"]

    printed = subprocess.check_output(
        words, env=os.environ | interpreted, cwd=blackbox.ROOT / "tests", text=True
    )

    assert printed.startswith("2 seeds (1 compiled) ")


@pytest.mark.thorough
@pytest.mark.parametrize("first", range(1_000, 1_040, 10))
def test_further_seeds_keep_every_promise_in_the_compiled_build(compiled, first):
    words = [sys.executable, "-m", "simulation.product.search", f"--first={first}", "--seeds=10"]
    words += ["--workers=1", "--shrink=0"]

    subprocess.run(words, env=os.environ | compiled, cwd=blackbox.ROOT / "tests", check=True)


def test_both_builds_serve_one_table_and_open_each_others_folders(compiled, interpreted, tmp_path):
    def start_node(zone, variables):
        pods.environment = variables
        pods.start_node(zone)

    pods, written = Pods(tmp_path), []
    builds = dict(zip(ZONES, (compiled, interpreted, compiled), strict=True))
    try:
        for zone, variables in builds.items():
            start_node(zone, variables)
        pods.start_supervisor()
        with closing(client_of(pods.start_gateway())) as of_compiled:
            pods.environment = interpreted
            with closing(client_of(pods.start_gateway())) as of_interpreted:
                create_music(of_compiled)
                for zone, variables in builds.items():
                    pods.nodes[zone].kill()
                    for client in (of_compiled, of_interpreted):
                        written.append(f"key {len(written)}")
                        blackbox.surely(put, client, written[-1])
                    start_node(zone, interpreted if variables is compiled else compiled)

                assert all(has(of_compiled, it) and has(of_interpreted, it) for it in written)
    finally:
        pods.end()
