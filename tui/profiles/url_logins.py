"""Redacts the credentials in URLs and addresses, which settings and their error messages can contain."""

import re
from typing import Final

_WORD: Final = re.compile(r"""(?>[^\s,]|,(?!["']?\w+://))++""")
"""An address without spaces. A password can contain any punctuation."""
_BEFORE_LOGIN: Final = re.compile(r"""[^:]*://|[^:]*["'(]""")
_PHRASE: Final = re.compile(
    r"""(?P<start>(?P<quote>["'])(?:\w++://|(?=\*{3}@|[^\s"':]++:))|\b\w++://)"""
    r"""(?P<rest>(?>\\.|(?!(?P=quote)|["']?\b\w++://).)*+)"""
)
"""A URL or a quoted address, up to its closing quote, the next URL or the end of the line."""
_HOST_BEFORE_SLASH: Final = re.compile(r"(?:[\w.-]++|\[[^]]*+\])(?>:\d++)?+(?::?\s|[,;)]|(?=/))[^/]*+/")
"""A login cannot contain a slash, so an `@` after this is part of a path or of other text."""
_SPACED_PASSWORD: Final = re.compile(r"[\w.-]++:\d++/\S*+\s")
_HOST_AND_PORT: Final = re.compile(r"[\w.-]++:\d")


def redact_url_logins(text: str) -> str:
    """Replace the credentials in `scheme://user@host` and `user:password@host` with `***`."""
    return _PHRASE.sub(_redact_phrase, _WORD.sub(_redact_word, text))


def _redact_phrase(phrase: re.Match[str]) -> str:
    """Redact a login that may contain spaces. If in doubt, hide too much."""
    login, _, host = phrase["rest"].rpartition("@")
    # A path has no spaces, so `ann:12/ab c@host` is a login if it is quoted or a port follows.
    is_spaced = _SPACED_PASSWORD.match(login) and (phrase["quote"] or _HOST_AND_PORT.match(host))
    return (
        phrase[0]
        if not login or (_HOST_BEFORE_SLASH.match(login) and not is_spaced)
        else f"{phrase['start']}***@{host}"
    )


def _redact_word(word: re.Match[str]) -> str:
    login, _, host = word[0].rpartition("@")
    if ":" not in login:
        return word[0]
    prefix = _BEFORE_LOGIN.match(login)
    return f"{prefix[0] if prefix else ''}***@{host}"
