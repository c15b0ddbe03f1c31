"""The trace header that a local function gets with each call."""

import re
import time

from stator_node.features.triggers.local_functions.invocations import trace_id

HEADER = re.compile(r"Root=1-([0-9a-f]{8})-([0-9a-f]{24});Parent=[0-9a-f]{16};Sampled=0")


def test_each_call_has_a_trace_of_its_own_in_x_rays_form_that_is_not_sampled():
    (seconds, one), (_, other) = (HEADER.fullmatch(trace_id()).groups() for _ in range(2))

    assert abs(int(seconds, 16) - time.time()) < 60
    assert one != other
