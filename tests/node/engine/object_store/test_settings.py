"""Which place an archive's URL names."""

from pathlib import Path

import pytest

from stator_node.engine.object_store.settings import beside, place_of


@pytest.mark.parametrize(
    "url, place",
    [
        ("s3://b", ("s3", "b", "")),
        ("gs://b/", ("gs", "b", "")),
        ("az://b/pool", ("az", "b", "pool/")),
        ("s3://b//a//100%25/", ("s3", "b", "a/100%25/")),
        ("file:///my%20data", ("file", "/my data", "")),
    ],
)
def test_a_prefix_is_empty_or_ends_with_one_slash(url, place):
    assert place_of(url) == place


@pytest.mark.parametrize("url", ["", "/data", "s3:///a", "ftp://b", "file:///", "file://data/a"])
def test_another_url_is_refused(url):
    with pytest.raises(ValueError, match="is none of s3://BUCKET/PREFIX"):
        place_of(url)


@pytest.mark.parametrize("name", ["data", "100%20 #1?", "Möwe"])
def test_the_default_archive_lies_in_its_folder_whatever_that_is_called(name):
    assert Path(place_of(beside(Path(name)).archive).bucket) == Path.cwd() / name / "archive"
