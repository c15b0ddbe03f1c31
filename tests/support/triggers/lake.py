"""Runs the SQL of docs/triggers/object-store.md in DuckDB, as the page prints it."""

import json
from contextlib import contextmanager

from docs.pages import ROOT, blocks

BUCKET, PREFIX = "lake", "orders"
PAGE = ROOT / "docs" / "triggers" / "object-store.md"
CHANGES, HISTORY, NOW, EXPORT = (it.text for it in blocks(PAGE) if it.language == "sql")


def save(folder, objects):
    """By name, to where the page reads them. DuckDB would have to download its code for S3."""
    for name, content in objects.items():
        path = folder / "data" / "buckets" / BUCKET / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)


@contextmanager
def database(folder):
    """With the view `changes`."""
    import duckdb

    config = {"autoinstall_known_extensions": False, "threads": 1}
    with duckdb.connect(config=config) as opened:
        opened.execute("SET file_search_path = ?", [str(folder)])
        opened.execute(CHANGES)
        yield opened


def table_now(folder):
    with database(folder) as opened:
        opened.execute(NOW)
        rows = opened.execute("SELECT item FROM orders").fetchall()
    return in_order(json.loads(item) for (item,) in rows)


def in_order(items):
    return sorted(items, key=lambda each: json.dumps(each, sort_keys=True))
