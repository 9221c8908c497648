"""Redacts credentials in the value of `--via`, so that it can be displayed."""

import re
from typing import Final

_URL_CREDENTIALS: Final = re.compile(r"""(\w://)[^/\s"']*@""")


def redact_url_credentials(text: str) -> str:
    """Replace the username and password of every URL in the text with `***`."""
    return _URL_CREDENTIALS.sub(r"\1***@", text)
