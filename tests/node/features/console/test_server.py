"""What every answer of a running console has, and what a wheel needs for it."""

import re
import subprocess
import sys
import zipfile

import pytest

from support.blackbox import ROOT
from support.console.console_visitor import Visitor


@pytest.mark.parametrize(
    "path,status",
    [("/pool", 200), ("/none", 404), ("/static/console.js", 200), ("/static/no", 404)],
)
def test_no_answer_can_be_framed_and_no_page_is_kept(closed, path, status):
    shown = closed.administrator().get(path)

    assert shown.status == status
    assert "default-src 'self'; frame-ancestors 'none'" in shown.headers["Content-Security-Policy"]
    assert shown.headers["Cache-Control"] == "no-store"


def test_a_browser_keeps_the_files_that_a_page_names(visitor):
    paths = re.findall(r'"(/static[^"]*)"', visitor.get("/pool").html)

    assert len(paths) > 3
    for shown in map(visitor.get, paths):
        assert shown.status == 200 and "immutable" in shown.headers["Cache-Control"]
    assert visitor.get(f"{paths[0]}.none").headers["Cache-Control"] == "no-store"


@pytest.mark.parametrize("path", ["/static/", "/static/../server.py", "/static/%2e%2e/server.py"])
def test_only_static_files_are_served(closed, path):
    assert closed.administrator().get(path).status in (403, 404)


@pytest.mark.parametrize("path", ["/sign-in", "/static/console.js"])
def test_nothing_is_served_under_another_name(closed, path):
    assert Visitor(closed.url).send("GET", path, headers={"Host": "other.example"}).status == 403


@pytest.mark.thorough
@pytest.mark.long
def test_a_wheel_has_the_templates_and_static_files(tmp_path):
    words = "wheel", "--quiet", "--no-deps", f"--wheel-dir={tmp_path}", ROOT
    subprocess.run([sys.executable, "-m", "pip", *words], check=True)
    console = ROOT / "node" / "stator_node" / "features" / "console"
    files = [*console.glob("templates/**/*.html"), *console.glob("static/*")]

    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        assert {it.relative_to(ROOT / "node").as_posix() for it in files} <= set(wheel.namelist())
