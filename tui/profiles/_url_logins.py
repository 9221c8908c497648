"""Redacts the credentials in URLs, which settings and their error messages can contain."""

from __future__ import annotations

import re
from typing import Final

_URL_LOGIN: Final = re.compile(r"\b(?P<scheme>\w++://)[^/\s\"']+@")


def redact_url_logins(text: str) -> str:
    return _URL_LOGIN.sub(r"\g<scheme>***@", text)
