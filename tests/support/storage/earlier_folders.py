"""Data directories as releases left them, and a way to see that nothing in one has changed."""

from released.releases import LATEST, unpack
from stator_node.engine.storage.folder import read_format, write_with_checksum


def recorded(folder, name="one-process", release=LATEST):
    """Unpack a recording, and return its data directory."""
    unpack(release, name, folder)
    for store in folder.rglob("FORMAT"):
        store.with_name("LOCK").write_text("1\n")
    return folder / "data"


def contents(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


def change_format(folder, **members):
    write_with_checksum(folder / "FORMAT", read_format(folder) | members)
