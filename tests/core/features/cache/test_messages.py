"""What cache nodes and storage nodes write is what they read."""

from stator_core.features.cache import messages
from stator_core.features.cache.leases import Grant
from stator_core.features.cache.messages import NO_DIGEST, Member, News, Watch
from stator_core.features.cache.rules import CacheNode
from stator_core.model.formats.item_format import HEADER_BYTES
from stator_core.model.keys.key_format import HASH_SPACE

MEMBER = Member("orders", CacheNode(7, "zone-1", "10.0.0.1", 8111))


def test_a_watch_has_the_bytes_that_other_versions_read():
    watch = Watch(MEMBER, "a1", 20, [3])
    written = (
        b'{"member":["orders",[7,"zone-1","10.0.0.1",8111]],"session":"a1","position":20,'
        b'"partitions":[3],"is_leaving":false}\n'
    )

    assert (messages.watch_bytes(watch), messages.watch_of(written)) == (written, watch)


def test_news_keep_the_last_hash_and_any_key():
    changes = messages.change(b"\n" * 300, b"12345678") + messages.change(b"b", NO_DIGEST)
    grants = [Grant(1, 2, 3, 0, HASH_SPACE)], [Grant(4, 5, 6, 7, 8)]
    news = News("a1", 20, changes, *grants, [MEMBER.node])

    assert messages.news_of(messages.news_bytes(news)) == news
    assert [*messages.changes_in(changes)] == [(b"\n" * 300, b"12345678"), (b"b", NO_DIGEST)]
    assert [*messages.changes_in(changes, 310)] == [(b"b", NO_DIGEST)]


def test_keys_that_are_told_have_no_digest():
    member, changes = messages.tell_of(messages.tell_bytes(MEMBER, [b"a"]))

    assert (member, [*messages.changes_in(changes)]) == (MEMBER, [(b"a", NO_DIGEST)])


def test_a_stored_item_has_the_digest_of_its_json():
    assert messages.stored_digest(bytes(HEADER_BYTES) + b"{}") == messages.digest_of(b"{}")
    assert messages.stored_digest(None) == messages.digest_of(b"") != NO_DIGEST
