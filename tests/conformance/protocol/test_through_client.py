"""`--through-client` does what it says."""

from __future__ import annotations


def test_only_that_option_takes_calls_off_http(request, client, streams):
    answers = client.list_tables(), streams.list_streams()

    by_http = ["HTTPHeaders" in answer["ResponseMetadata"] for answer in answers]

    assert by_http == [not request.config.getoption("--through-client")] * 2
