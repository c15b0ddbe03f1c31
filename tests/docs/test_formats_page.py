"""docs/reference/formats.md names every module that gives a format a version, and no other file."""

import re

from docs.pages import ROOT

PAGE = (ROOT / "docs" / "reference" / "formats.md").read_text(encoding="utf-8")
SOURCES = [*ROOT.glob("core/**/*.py"), *ROOT.glob("node/**/*.py")]
# These check the version of a format that is DAX's or RocksDB's.
OF_OTHERS = {"dax/expressions.py", "storage/table_files.py"}


def name_of(path):
    return f"{path.parent.name}/{path.name}"


def test_every_module_with_a_version_is_on_the_page_and_every_one_there_exists():
    has_version = re.compile(r'^[A-Z_]*VERSION(: Final)? = (\d|b")', re.MULTILINE).search
    versioned = {name_of(it) for it in SOURCES if has_version(it.read_text(encoding="utf-8"))}
    named = set(re.findall(r"`(\w+/\w+\.py)`", PAGE))

    assert versioned - named == OF_OTHERS
    assert named - set(map(name_of, [*SOURCES, *ROOT.glob("operator/**/*.py")])) == set()
