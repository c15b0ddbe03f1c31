"""The bytes of a session."""

from stator_core.features.access.sessions.session import Session, Terms, WebIdentity

WHOLE = Session(
    *(1, 2, "role", "AROA", "name", "key", "mark", "source"),
    WebIdentity("issuer", "subject", "audience", 3, 4),
    (("aws:sourceip", "10.0.0.1"),),
    Terms("{}", ("arn",), (("Team", "ü"),), ("Team",)),
)
GOLDEN = (
    b'\x00\x72[1,2,"role","AROA","name","key","mark","source",["issuer","subject","audience",3,4],'
    b'[["aws:sourceip","10.0.0.1"]]]'
)
GOLDEN_TERMS = bytes.fromhex(
    "789c8b56aaae55d289564a2cca538ad5898e560a494dcc55d2513abc472916c88770636301f30e0c63"
)


def test_version_1_is_read_and_written():
    assert Session.decoded(GOLDEN + GOLDEN_TERMS) == WHOLE
    assert WHOLE.encoded().startswith(GOLDEN)  # Deflating may differ between libraries.
    assert Session.decoded(WHOLE.encoded()) == WHOLE


def test_a_session_without_terms_has_no_packed_part():
    assert Session.decoded(Session(1, 2).encoded()) == Session(1, 2)
    assert (Terms().percent(), WHOLE.terms.percent()) == (0, 2)
