"""Reads YAML scalars as Kubernetes does, which differs from both YAML 1.1 and 1.2."""

import re
from decimal import Decimal
from math import isfinite
from typing import Final

STANDARD_TAG: Final = "tag:yaml.org,2002:"
_TRUE: Final = ("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON")
_FALSE: Final = ("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF")
_WORD_TAGS: Final = {
    **dict.fromkeys((*_TRUE, *_FALSE), f"{STANDARD_TAG}bool"),
    **dict.fromkeys(("", "~", "null", "Null", "NULL"), f"{STANDARD_TAG}null"),
    "<<": f"{STANDARD_TAG}merge",
}
_NUMBER_TAG: Final = f"{STANDARD_TAG}float"
_TEXT_TAG: Final = f"{STANDARD_TAG}str"
_NUMBER_STARTS: Final = frozenset("+-.0123456789")
_MAX_NUMBER_LENGTH: Final = 100
_OCTAL: Final = re.compile(r"[-+]?0[0-7]*")
_INTEGER: Final = re.compile(r"[-+]?(0x[0-9a-f]+|0o[0-7]+|0b[01]+|[1-9][0-9]*)", re.IGNORECASE)
_FLOAT: Final = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)(e[-+]?[0-9]+)?", re.IGNORECASE)


def plain_tag(text: str) -> str:
    """Return the tag of a scalar without quotes. Anything that may be a number has that of a float."""
    return _WORD_TAGS.get(text) or (_NUMBER_TAG if text[0] in _NUMBER_STARTS else _TEXT_TAG)


def stored_text(text: str, tag: str) -> str:
    """Return a scalar as Kubernetes stores it: `n` as false, `010` as 8, and `6.048e+08` as 604800000."""
    if tag == f"{STANDARD_TAG}bool":
        return "true" if text in _TRUE else "false"
    if tag not in (_NUMBER_TAG, f"{STANDARD_TAG}int") or len(text) > _MAX_NUMBER_LENGTH:
        return text
    digits = text.replace("_", "")
    if _OCTAL.fullmatch(digits):
        return str(int(digits, 8))
    if _INTEGER.fullmatch(digits):
        return str(int(digits, 0))
    if _FLOAT.fullmatch(digits) and isfinite(number := float(digits)):
        return f"{Decimal(repr(number)).normalize():f}"
    return text
