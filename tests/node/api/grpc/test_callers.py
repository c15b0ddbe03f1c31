"""Who sent a message. Bearer tokens are tried in tests/node/features/access/sessions."""

import pytest

from stator_core.errors import AccessDeniedException
from stator_node.api.access_keys import AccessKeys
from stator_node.api.grpc.callers import Callers
from stator_node.clock import SystemClock
from stator_node.interfaces import Origin

CALLERS = Callers(AccessKeys.any_key(), SystemClock(), account="1", region="r", is_tls=True)


def test_a_caller_has_the_origin_of_its_call():
    origin = CALLERS.origin_of("ipv6:%5B::1%5D:4711", {"user-agent": "mine"})
    caller = CALLERS.identify("/method", b"", {}, origin)
    assert (caller.access_key, caller.origin) == ("anonymous", Origin("::1", True, "mine"))


def test_a_web_page_that_is_not_listed_may_not_call_unsigned():
    with pytest.raises(AccessDeniedException):
        CALLERS.identify("/method", b"", {"origin": "https://example.com"}, Origin())
