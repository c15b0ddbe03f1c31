"""Which saved graphs are kept. A disk that fails costs only a build."""

from stator_node.features.vectors.graph_files import GraphFiles, Hashes

HELD = Hashes(1, 16, 32)


def test_only_the_graphs_of_a_held_range_and_of_its_single_hashes_stay(tmp_path):
    files, kept = GraphFiles(tmp_path), [HELD, Hashes(1, 16, 17), Hashes(1, 31, 32)]
    others = [Hashes(1, 0, 32), Hashes(1, 16, 24), Hashes(1, 32, 33), Hashes(2, 16, 17)]
    for each in kept + others:
        files.write(each, b"graph")

    files.keep_only([HELD])

    assert [each for each in kept + others if files.read(each)] == kept


def test_a_folder_that_cannot_be_used_is_logged(tmp_path, caplog):
    (tmp_path / "vectors").touch()
    files = GraphFiles(tmp_path)

    files.write(HELD, b"graph")
    files.keep_only([])

    assert files.read(HELD) is None
    assert "is not saved" in caplog.text and "cannot be read" in caplog.text
