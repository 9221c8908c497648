"""Detects changes to the files that hold credentials: keytabs, token files and assertions."""

import hashlib
import re
import urllib.parse
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.security import KerberosLogin, OAuthLogin, Security

_KEYTAB_TYPE: Final = re.compile("^(WR)?FILE:", re.IGNORECASE)
_MAX_BYTES: Final = 16 << 20


def keytab_path(keytab: str) -> str:
    """Return the path in a keytab name, which may start with a type such as `FILE:`."""
    return _KEYTAB_TYPE.sub("", keytab)


def token_path(credentials: OAuthLogin) -> str | None:
    """Return the path of the token file, or None if tokens come from an endpoint."""
    url = urllib.parse.urlsplit(credentials.token_url)
    return urllib.parse.unquote(url.path) if url.scheme == "file" else None


def file_digest(path: str) -> str:
    """Return a digest of a file's content. Raises OSError."""
    with Path(path).open("rb") as file:
        return hashlib.sha256(file.read(_MAX_BYTES)).hexdigest()


def credential_file_digest(security: Security) -> str | None:
    """Return a digest of the file that holds the SASL credentials, or None if there is no readable one."""
    credentials = security.login
    path = None
    if isinstance(credentials, KerberosLogin) and credentials.keytab:
        path = keytab_path(credentials.keytab)
    elif isinstance(credentials, OAuthLogin):
        path = token_path(credentials) or credentials.assertion
    try:
        return file_digest(path) if path and Path(path).is_file() else None  # Reading would drain a pipe.
    except OSError:
        return None
