"""Redacts the credentials in URLs and addresses, which settings and their error messages can contain."""

from __future__ import annotations

import re
from typing import Final

_WORD: Final = re.compile(r"""(?:[^\s,]|,(?!["']?\w+://))++""")
"""A password can contain any punctuation, so only a space or the next URL ends an address."""
_BEFORE_LOGIN: Final = re.compile(r"""[^:]*://|[^:]*["'(]""")


def redact_url_logins(text: str) -> str:
    """Replace the credentials in `scheme://user@host` and `user:password@host` with `***`."""
    return _WORD.sub(_redact_word, text)


def _redact_word(word: re.Match[str]) -> str:
    login, _, host = word[0].rpartition("@")
    if ":" not in login:
        return word[0]
    prefix = _BEFORE_LOGIN.match(login)
    return f"{prefix[0] if prefix else ''}***@{host}"
