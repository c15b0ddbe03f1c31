"""A body that is hashed and counted in pieces gives what the whole would."""

from hashlib import sha256

from stator_node.api.json_tokens import at_most
from stator_node.api.long_body import LongBody


def test_pieces_add_up_to_the_whole():
    whole = b'{"a":[' + b'{"S":"x,\\"{"},' * 9 + b"1]}"
    body = LongBody(whole[:3])
    for at in range(3, len(whole), 5):
        body.add(whole[at : at + 5])

    assert (body, body.digest.digest()) == (whole, sha256(whole).digest())
    assert [at_most(body, n) for n in range(80)] == [at_most(whole, n) for n in range(80)]
