"""Sessions end by age, by number and by request."""

from stator_node.api.access_key_forms import AccessKey
from stator_node.features.console.web.sessions import SESSION_SECONDS, SESSIONS_MAX, Sessions

KEY = AccessKey("id", "secret")


def test_a_session_has_a_name_of_its_own_until_it_is_ended():
    sessions = Sessions(lambda: 0.0)
    one, other = sessions.begin(KEY), sessions.begin(KEY)

    sessions.end(one)
    sessions.end("unknown")

    assert [sessions.key_of(each) for each in (one, other, "")] == [None, KEY, None]
    assert len(other) > 40


def test_it_ends_in_time_however_much_it_is_used():
    now = 0.0
    sessions = Sessions(lambda: now)
    name = sessions.begin(KEY)

    now = SESSION_SECONDS - 1
    assert sessions.key_of(name) == KEY
    now = SESSION_SECONDS
    assert sessions.key_of(name) is None


def test_of_too_many_the_oldest_ends():
    sessions = Sessions(lambda: 0.0)
    names = [sessions.begin(KEY) for _ in range(SESSIONS_MAX + 1)]

    assert [sessions.key_of(each) for each in names[:2]] == [None, KEY]
