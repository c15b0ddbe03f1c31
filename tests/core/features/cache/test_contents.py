"""Each order in which a read or a write, and the news of a change, may meet."""

import pytest

from stator_core.features.cache.contents import SHARE_SECONDS, Contents, Fill
from stator_core.features.cache.item_answers import ABSENT, answer_of
from stator_core.features.cache.leases import Grant, Lease
from stator_core.features.cache.messages import NO_DIGEST, digest_of
from stator_core.features.cache.rules import CacheRules

TABLE = object()
KEY, SIBLING, STRANGER = b"tablhash-oneA", b"tablhash-oneB", b"tablhash-twoA"
OLD, NEW = b'{"v":1}', b'{"v":2}'


def begun(contents, key=KEY, group=None, leases=(), **more):
    contents.begin(fill := Fill(key, group, TABLE, leases, 0.0, **more))
    return fill


def kept(contents, key=KEY, group=None, leases=()):
    return contents.end(begun(contents, key, group, leases), answer_of(OLD), 0.0)


@pytest.fixture
def contents():
    return Contents(CacheRules(item_ttl_seconds=10, query_ttl_seconds=5))


def test_items_and_pages_have_their_times_to_live(contents):
    item, page = kept(contents), kept(contents, b"page", KEY[:12])

    assert [contents.hit(KEY, now) for now in (9.9, 10)] == [item, None]
    assert [contents.hit(b"page", now) for now in (4.9, 5)] == [page, None]


def test_an_item_with_no_time_to_live_stays():
    contents = Contents(CacheRules(item_ttl_seconds=0))

    assert kept(contents) is contents.hit(KEY, 1e9) is not None


def test_an_entry_is_served_while_all_its_leases_run(contents):
    leases = tuple(Lease("s", Grant(1, 1, 1, 0, 1), until, 0.0) for until in (3.0, 2.0))
    entry = kept(contents, leases=leases)

    assert [contents.hit(KEY, now) for now in (1.9, 2.0)] == [entry, None]
    assert leases[1].used_at == 1.9


def test_without_leases_an_answer_is_shared_and_not_kept(contents):
    fill = begun(contents, leases=None)

    assert contents.shared(KEY, TABLE, 0.5) is fill
    assert contents.shared(KEY, TABLE, SHARE_SECONDS) is None
    assert contents.shared(KEY, object(), 0.5) is None
    assert contents.end(fill, ABSENT, 0.5) is None and contents.is_empty


def test_a_change_drops_its_item_the_queries_of_its_partition_key_and_the_scans(contents):
    pages = {b"query": KEY[:12], b"other query": STRANGER[:12], b"scan": KEY[:4], b"else": b"else"}
    for key, group in (dict.fromkeys((KEY, SIBLING)) | pages).items():
        kept(contents, key, group)

    contents.changed(KEY, digest_of(NEW))

    left = [key for key in (KEY, SIBLING, *pages) if contents.hit(key, 0)]
    assert left == [SIBLING, b"other query", b"else"]


@pytest.mark.parametrize("key, group", [(KEY, None), (b"query", KEY[:12]), (b"scan", KEY[:4])])
def test_a_read_that_a_change_has_overtaken_is_neither_shared_nor_kept(contents, key, group):
    late = begun(contents, key, group)
    contents.changed(KEY, digest_of(NEW))
    assert contents.shared(key, TABLE, 0) is None
    later = begun(contents, key, group)

    assert contents.end(late, answer_of(OLD), 0) is None
    assert contents.end(later, answer_of(NEW), 0) == answer_of(NEW) == contents.hit(key, 0)


@pytest.mark.parametrize(
    "before, after, is_kept",
    [
        ([], [], True),
        ([NEW], [], True),
        ([], [NEW], True),
        ([OLD, NEW], [], True),
        ([NEW, OLD], [], False),
        ([], [NEW, OLD], False),
        ([None], [], False),
        ([], [None], False),
    ],
)
def test_a_write_is_kept_unless_the_last_change_is_another(contents, before, after, is_kept):
    fill = begun(contents, is_write=True)
    assert contents.shared(KEY, TABLE, 0) is None

    for each in before:
        contents.changed(KEY, digest_of(each) if each else NO_DIGEST)
    contents.end(fill, answer_of(NEW), 0)
    for each in after:
        contents.changed(KEY, digest_of(each) if each else NO_DIGEST)

    assert contents.hit(KEY, 0) == (answer_of(NEW) if is_kept else None)


def test_of_two_writes_at_once_neither_is_kept(contents):
    first, second = begun(contents, is_write=True), begun(contents, is_write=True)

    contents.end(first, answer_of(OLD), 0)
    contents.end(second, answer_of(NEW), 0)

    assert contents.is_empty


def test_a_write_that_may_have_happened_drops_its_item_and_a_refused_one_does_not(contents):
    entry = kept(contents)

    contents.abandon(begun(contents, is_write=True))
    assert contents.hit(KEY, 0) is entry
    contents.end(begun(contents, is_write=True), None, 0)
    assert contents.is_empty


def test_with_daxs_staleness_a_write_leaves_pages_alone():
    contents = Contents(CacheRules(is_fresh=False))
    page = kept(contents, b"query", KEY[:12])

    contents.end(begun(contents, is_write=True), answer_of(NEW), 0)

    assert (contents.hit(b"query", 0), contents.hit(KEY, 0)) == (page, answer_of(NEW))


def test_a_page_that_is_read_twice_at_once_is_outdated_by_one_change(contents):
    fills = [begun(contents, b"page", KEY[:12]) for _ in range(2)]

    contents.changed(KEY, NO_DIGEST)

    assert [contents.end(each, answer_of(OLD), 0.0) for each in fills] == [None, None]


def test_it_is_empty_only_without_entries_and_reads_under_way(contents):
    assert contents.is_empty
    fill = begun(contents)
    assert not contents.is_empty
    contents.end(fill, ABSENT, 0.0)
    assert not contents.is_empty


def test_after_clearing_neither_an_entry_nor_a_read_from_before_is_served(contents):
    kept(contents)
    fill = begun(contents, b"page", KEY[:12])
    contents.clear()
    assert contents.is_empty
    contents.changed(KEY, NO_DIGEST)
    assert contents.end(fill, answer_of(OLD), 0.0) is None


@pytest.mark.parametrize("is_fresh", [True, False])
def test_in_a_fresh_cache_a_change_outdates_a_page_though_its_sibling_has_ended(is_fresh):
    contents = Contents(CacheRules(is_fresh=is_fresh))
    fill = begun(contents, b"page", KEY[:12])
    kept(contents, b"sibling", KEY[:12])
    contents.changed(KEY, NO_DIGEST)
    assert (contents.end(fill, answer_of(OLD), 0.0) is None) is is_fresh


def test_an_entry_that_is_used_outlasts_newer_ones():
    contents = Contents(CacheRules(bytes_max=20_000))
    entry = kept(contents)
    for number in range(300):
        kept(contents, b"%d" % number)
        assert contents.hit(KEY, 0) is entry
    assert contents.hit(b"0", 0) is None


def test_fills_that_have_ended_take_no_memory(contents):
    kept(contents)
    kept(contents, b"page", KEY[:12])
    assert contents._groups == contents._fills == {}
