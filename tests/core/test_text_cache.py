"""The cache of parsed texts is bounded by their length."""

from stator_core.text_cache import text_cache


def test_long_texts_push_out_others():
    parsed = []
    parse = text_cache(2_500)(lambda texts: parsed.append(texts[0][0]))
    for letter in "abaccab":
        parse((letter * 1_000,))
    assert "".join(parsed) in ("abca", "abcb", "abcab")
