"""Detection of the characters that the terminal can display, based on the environment."""

import codecs
import os
from collections.abc import Mapping
from enum import Enum
from typing import Final


class Charset(Enum):
    """The range of characters that ktui may send to the terminal."""

    UNICODE = "unicode"
    ASCII_SIGNS = "ascii-signs"
    """Text is shown unchanged, but everything that ktui draws itself is ASCII."""
    ASCII = "ascii"
    """Only ASCII is sent, and other characters are escaped."""


_LIMITED_TERMINALS: Final = ("linux", "dumb", "vt52", "vt100", "vt102", "vt220", "ansi", "cons25")
"""The TERM values of terminals whose fonts rarely have more than ASCII and box-drawing characters."""
_COERCED_LOCALES: Final = ("C.UTF-8", "C.utf8", "UTF-8")
"""The values that Python writes to LC_CTYPE when the locale is C (PEP 538)."""
_C_LOCALES: Final = ("C", "POSIX")
ASCII_VARIABLE: Final = "KTUI_ASCII"
"""The environment variable that forces ASCII (1) or Unicode (0). The `--ascii` option sets it, so child
processes inherit it.
"""


def detect_charset(wants_ascii: bool | None = None, environ: Mapping[str, str] | None = None) -> Charset:
    """Choose the character set from KTUI_ASCII, then `wants_ascii`, and finally the locale and TERM."""
    env = os.environ if environ is None else environ
    if env.get(ASCII_VARIABLE):
        wants_ascii = env[ASCII_VARIABLE] != "0"
    if wants_ascii is False:
        return Charset.UNICODE
    if not _is_utf8(env):
        return Charset.ASCII
    return (
        Charset.ASCII_SIGNS if wants_ascii or env.get("TERM", "") in _LIMITED_TERMINALS else Charset.UNICODE
    )


def _is_utf8(env: Mapping[str, str]) -> bool:
    """Return whether the effective character locale is UTF-8. An unset locale counts as UTF-8, which modern
    terminals use.
    """
    lc_all, lc_ctype, lang = (env.get(name, "") for name in ("LC_ALL", "LC_CTYPE", "LANG"))
    if not lc_all and lc_ctype in _COERCED_LOCALES and lang in _C_LOCALES:
        lc_ctype = ""
    locale = lc_all or lc_ctype or lang
    if not locale:
        return True
    _, _, codeset = locale.partition("@")[0].partition(".")
    if not codeset:
        return locale in _COERCED_LOCALES
    try:
        return codecs.lookup(codeset).name == "utf-8"
    except LookupError:
        return False
