"""DynamoDB's number: an exact decimal of 38 digits, carried as text.

A number arrives as the text of an `N` (or of an element of an `NS`), leaves `canonical` as the one
text that DynamoDB answers with: plain decimal, no exponent, no needless zero or sign. Everything
else here takes canonical texts only. Called by `item.py` for every number of a request, by
`key_format.py` for key numbers, by the update expressions for arithmetic.

The order-preserving form (version 1, used inside stored keys; do not change):

    zero      02
    positive  03, exponent byte, digit bytes
    negative  01, then the exponent byte and digit bytes of the positive number, each complemented

The exponent byte is the exponent of the leading digit + 130. A digit byte is twice the value of
two decimal digits (the last padded with a zero), plus one if another digit byte follows. So no form
is a prefix of another, and bytes compare as the numbers do.
"""

from __future__ import annotations

import re
from decimal import Context, Decimal, Inexact
from functools import lru_cache
from typing import Final

from stator_core.limits import NUMBER_DIGITS_MAX, NUMBER_EXPONENT_MAX, NUMBER_EXPONENT_MIN
from stator_core.model.refusals import NumberRefused

OVERFLOW: Final = (
    "Number overflow. Attempting to store a number with magnitude larger than supported range"
)
UNDERFLOW: Final = (
    "Number underflow. Attempting to store a number with magnitude smaller than supported range"
)
TOO_PRECISE: Final = "Attempting to store more than 38 significant digits in a Number"
NOT_CONVERTIBLE: Final = "The parameter cannot be converted to a numeric value"

_GRAMMAR: Final = re.compile(r"([+-]?)([0-9]*)(?:\.([0-9]*))?(?:[eE]([+-]?)([0-9]+))?")
# Of a 64-bit integer; longer texts are not even read as an integer.
_EXPONENT_DIGITS_MAX: Final = 19
_NEGATIVE, _ZERO, _POSITIVE = 1, 2, 3
# What most numbers look like that are no small integers; `-0` is the one false friend.
_CANONICAL: Final = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]*[1-9])?")
# A canonical number that is long only for its zeros, as a storage node gets it from a gateway.
_PADDED: Final = re.compile(r"-?(?:0\.0{0,129}+[1-9][0-9]{0,37}+(?<!0)|[1-9][0-9]{37}0{0,88}+)")
# Of a canonical number.
_CHARACTERS_MAX: Final = len("-0.") - NUMBER_EXPONENT_MIN - 1 + NUMBER_DIGITS_MAX
_UNPADDED_CHARACTERS_MAX: Final = len("-0.") + NUMBER_DIGITS_MAX
_CACHED_NUMBERS: Final = 1_024
_COMPLEMENT: Final = bytes([255 - byte for byte in range(256)])
# Two decimal digits, read as one hexadecimal byte, to their digit byte with the "more" bit set.
_DIGIT_BYTE: Final = bytes([2 * (10 * (byte >> 4) + (byte & 15)) % 256 | 1 for byte in range(256)])
_DIGITS_OF_BYTE: Final = bytes([(byte // 20) << 4 & 255 | byte // 2 % 10 for byte in range(256)])
_LEADING: Final = {
    leading: bytes([leading - NUMBER_EXPONENT_MIN])
    for leading in range(NUMBER_EXPONENT_MIN, NUMBER_EXPONENT_MAX + 1)
}
_WITHOUT_MORE: Final = [bytes([byte & 254]) for byte in range(256)]
_SHORT_DIGITS_MAX: Final = NUMBER_DIGITS_MAX - 1  # two of them never need more than 38 digits
# The widest exact sum reaches from 9E+125 down to the last of 38 digits at 1E-130.
_EXACT: Final = Context(prec=400, Emin=-1000, Emax=1000, traps=[Inexact])


def canonical(text: str) -> str:
    """Return the one text of the number that `text` writes. Raises NumberRefused.

    Source: AWS, Naming rules and data types, "Number"; wordings and edges as captured 2026-10.
    """
    # Most numbers are small integers, already canonical: one look at the characters is enough.
    if len(text) <= NUMBER_DIGITS_MAX and text.isdecimal() and text[0] != "0" and text.isascii():
        return text
    if len(text) <= NUMBER_DIGITS_MAX and text != "-0" and _CANONICAL.fullmatch(text):
        return text
    return _recently_rewritten(text) if len(text) <= _CHARACTERS_MAX else _rewritten(text)


def size_if_usual(text: str) -> int:
    """Return `size_bytes` of a short number that is canonical as it is written, and else 0."""
    if not text or len(text) > NUMBER_DIGITS_MAX or not text.isascii():
        return 0
    sign = 0
    if text[0] == "-":
        text, sign = text[1:], 1
    if text.isdecimal():
        return 0 if text[0] == "0" else ((len(text.rstrip("0")) + 3) >> 1) + sign
    point = text.find(".")
    if point < 1 or text[-1] == "0" or text[-1] == "." or not text.replace(".", "", 1).isdecimal():
        return 0
    if text[0] != "0":
        return ((point + 3) >> 1) + ((len(text) - point) >> 1) + sign
    return ((len(text.lstrip("0.")) + 3) >> 1) + sign if point == 1 else 0


def _rewritten(text: str) -> str:
    """Return `canonical` of a text that has an exponent, needless signs or many zeros."""
    if len(text) > NUMBER_DIGITS_MAX and _PADDED.fullmatch(text):
        return text
    match = _GRAMMAR.fullmatch(text)
    if match is None:
        raise _not_convertible(text)
    sign, whole, fraction, exponent_sign, exponent_digits = match.groups(default="")
    if not whole and not fraction:
        raise _not_convertible(text)
    written = (whole + fraction).lstrip("0")
    written_exponent = _exponent(text, exponent_sign, exponent_digits)
    exponent = written_exponent - len(fraction)
    digits = written.rstrip("0")
    # The range check of a zero takes its last written digit for a 1: `0e126` is an overflow.
    leading = exponent + len(written or "0") - 1
    if leading > NUMBER_EXPONENT_MAX or leading < NUMBER_EXPONENT_MIN:
        message = OVERFLOW if leading > NUMBER_EXPONENT_MAX else UNDERFLOW
        old_message = _old_range_message(text, written_exponent, exponent, leading)
        raise NumberRefused(message, old_message)
    if not digits:
        return "0"
    if len(digits) > NUMBER_DIGITS_MAX:
        raise NumberRefused(TOO_PRECISE)
    plain = _plain(digits, leading)
    return "-" + plain if sign == "-" else plain


# An item may have 200,000 such numbers, but only by repeating those of one or two digits.
_recently_rewritten: Final = lru_cache(maxsize=_CACHED_NUMBERS)(_rewritten)
_recent_decimal: Final = lru_cache(maxsize=_CACHED_NUMBERS)(Decimal)


def _exponent(text: str, sign: str, digits: str) -> int:
    """Return the exponent. Refuse one beyond 64 bits, before Python parses a huge integer."""
    significant = digits.lstrip("0")
    if len(significant) > _EXPONENT_DIGITS_MAX:
        raise _not_convertible(text)
    exponent = int(sign + (significant or "0"))
    if not -(1 << 63) <= exponent < 1 << 63:
        raise _not_convertible(text)
    return exponent


def _not_convertible(text: str) -> NumberRefused:
    if not text:
        return NumberRefused(f"{NOT_CONVERTIBLE}: ", NOT_CONVERTIBLE)
    return NumberRefused(f"{NOT_CONVERTIBLE}: {text}")


def _old_range_message(text: str, written_exponent: int, exponent: int, leading: int) -> str:
    """Return what the old layer says of a number out of range: it counts in 32-bit integers.

    There the scale is the negated exponent, and precision minus scale may wrap around, which makes
    an underflow of `1e2147483647` (captured 2026-10).
    """
    if any(not -(1 << 31) <= count < 1 << 31 for count in (written_exponent, -exponent)):
        return f"{NOT_CONVERTIBLE}: {text}"
    wrapped = (leading + 1 + (1 << 31)) % (1 << 32) - (1 << 31)
    return OVERFLOW if wrapped - 1 > NUMBER_EXPONENT_MAX else UNDERFLOW


def _plain(digits: str, leading: int) -> str:
    """Return plain decimal text, from significant digits and the exponent of the first one."""
    if leading < 0:
        return "0." + "0" * (-leading - 1) + digits
    whole = leading + 1
    if len(digits) <= whole:
        return digits + "0" * (whole - len(digits))
    return digits[:whole] + "." + digits[whole:]


def compare(a: str, b: str) -> int:
    """Return -1, 0 or 1 as canonical `a` is less than, equal to or greater than canonical `b`."""
    if a == b:
        return 0
    if a.isdecimal() and b.isdecimal():
        # Without leading zeros the longer integer is the greater one.
        if len(a) != len(b):
            return -1 if len(a) < len(b) else 1
        return -1 if a < b else 1
    return -1 if Decimal(a) < Decimal(b) else 1


def sort_key(number: str) -> Decimal:
    """Return the key by which `sorted` orders canonical numbers by value."""
    return Decimal(number) if len(number) <= NUMBER_DIGITS_MAX else _recent_decimal(number)


def add(a: str, b: str) -> str:
    """Return the exact sum of two canonical numbers. Raises NumberRefused.

    A sum that needs more than 38 digits is an overflow, also where only precision would be lost
    (AWS: numbers are exact to 38 digits; wording as DynamoDB answers `1e50 + 1`).
    """
    short = len(a) <= _SHORT_DIGITS_MAX and len(b) <= _SHORT_DIGITS_MAX
    if short and "." not in a and "." not in b:
        return str(int(a) + int(b))
    return _exact_sum(Decimal(a), Decimal(b))


def subtract(a: str, b: str) -> str:
    """Return the exact difference of two canonical numbers. Raises NumberRefused as `add` does."""
    short = len(a) <= _SHORT_DIGITS_MAX and len(b) <= _SHORT_DIGITS_MAX
    if short and "." not in a and "." not in b:
        return str(int(a) - int(b))
    return _exact_sum(Decimal(a), Decimal(b).copy_negate())


def _exact_sum(a: Decimal, b: Decimal) -> str:
    sign, digit_tuple, exponent = _EXACT.add(a, b).as_tuple()
    assert isinstance(exponent, int)  # NaN and Infinity never come out of finite numbers
    written = "".join(map(str, digit_tuple)).lstrip("0")
    digits = written.rstrip("0")
    if not digits:
        return "0"
    leading = exponent + len(written) - 1
    if leading > NUMBER_EXPONENT_MAX or len(digits) > NUMBER_DIGITS_MAX:
        raise NumberRefused(OVERFLOW)
    if leading < NUMBER_EXPONENT_MIN:
        raise NumberRefused(UNDERFLOW)
    return ("-" if sign else "") + _plain(digits, leading)


def size_bytes(number: str) -> int:
    """Return the bytes that a canonical number counts in an item's size.

    1 + one byte per two significant digits, the digits before and after the point rounded up apart,
    + 1 if negative (AWS: Item sizes and formats; rounding bisected at the 400 KB gate, 2026-10).
    """
    if len(number) > _UNPADDED_CHARACTERS_MAX:  # Its digits are at one end, so skip the zeros.
        negative = number[0] == "-"
        is_tiny = number[negative] == "0"
        end = number[-NUMBER_DIGITS_MAX:] if is_tiny else number[negative : NUMBER_DIGITS_MAX + 1]
        return ((len(end.strip("0")) + 3) >> 1) + negative
    if number.isdecimal():
        return (len(number.rstrip("0")) + 3) >> 1
    if number[0] == "-":
        return 1 + size_bytes(number[1:])
    whole, _, fraction = number.partition(".")
    if whole == "0":
        return (len(fraction.lstrip("0")) + 3) >> 1
    return ((len(whole) + 3) >> 1) + ((len(fraction) + 1) >> 1)


def order_preserving(number: str) -> bytes:
    """Return the bytes of a canonical number inside a stored key; see the module's docstring."""
    if number == "0":
        return b"\x02"
    negative = number[0] == "-"
    whole, _, fraction = number[negative:].partition(".")
    if whole == "0":
        digits = fraction.lstrip("0")
        leading = len(digits) - len(fraction) - 1
    else:
        digits = whole + fraction if fraction else whole.rstrip("0")
        leading = len(whole) - 1
    assert 0 < len(digits) <= NUMBER_DIGITS_MAX
    assert NUMBER_EXPONENT_MIN <= leading <= NUMBER_EXPONENT_MAX
    if len(digits) & 1:
        digits += "0"
    form = _LEADING[leading] + bytes.fromhex(digits).translate(_DIGIT_BYTE)
    last = _WITHOUT_MORE[form[-1]]  # No digit byte follows the last one.
    if negative:
        return b"\x01" + (form[:-1] + last).translate(_COMPLEMENT)
    return b"\x03" + form[:-1] + last


def read_order_preserving(form: bytes, start: int) -> tuple[str, int]:
    """Return the canonical number whose form begins at `start`, and the position after the form.

    Raises ValueError if no form begins there.
    """
    sign = form[start] if start < len(form) else None
    if sign == _ZERO:
        return "0", start + 1
    if sign not in (_NEGATIVE, _POSITIVE):
        raise ValueError("no number begins here")
    complement = 255 if sign == _NEGATIVE else 0
    last = start + 2
    while last < len(form) and (form[last] ^ complement) & 1:
        last += 1
    if last >= len(form):
        raise ValueError("a number ends too early")
    positive = form[start + 1 : last + 1]
    if complement:
        positive = positive.translate(_COMPLEMENT)
    significant = positive[1:].translate(_DIGITS_OF_BYTE).hex().rstrip("0")
    if not significant.isdecimal():
        raise ValueError("no digits of a number")
    plain = _plain(significant, positive[0] + NUMBER_EXPONENT_MIN)
    return ("-" + plain if complement else plain), last + 1
