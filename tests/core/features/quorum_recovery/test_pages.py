"""A page on its way from a node."""

from stator_core.features.quorum_recovery import pages
from stator_core.features.quorum_recovery.pages import Page


def test_a_page_arrives_whole_and_names_deletions_only_beside_damage():
    page = Page(b"end", [b"one", b"", b"three"], [(b"a", b"b")], [b"gone"])

    assert pages.decode(pages.encode(page)) == page
    assert pages.decode(pages.encode(Page(b"end", deleted=[b"gone"]))) == Page(b"end")
