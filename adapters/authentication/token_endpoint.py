"""Fetches OAuth tokens from an HTTP token endpoint or from a file.

This module is imported lazily, because it loads the HTTP stack, which most runs do not need.
"""

from __future__ import annotations

import base64
import http.client
import json
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from typing import Final

from ktui.adapters.authentication.oauth import FetchedToken, NoToken, TokenRefused, endpoint_of
from ktui.adapters.authentication.security import OAuthLogin, TlsSettings
from ktui.adapters.authentication.tls import web_context_of
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.adapters.routes.route import Route
from ktui.adapters.routes.web import NoRedirects, opener

_TIMEOUT_S: Final = 10.0
_LARGEST_ANSWER: Final = 1 << 20
_OAUTH: Final = "urn:ietf:params:oauth"
_REDIRECTS: Final = range(300, 400)
_REFUSALS: Final = frozenset({400, 401, 403})
"""The HTTP statuses that mean the client ID or secret was rejected (RFC 6749, 5.2)."""


def granted(
    login: OAuthLogin, via: Route | None = None, trust: Callable[[], TlsSettings] | None = None
) -> FetchedToken:
    """Fetch a token from the endpoint or file, and return it with its lifetime in seconds.

    `trust` returns the CAs to trust for HTTPS in addition to the system's. Raises NoToken if no token can be
    obtained, and ConfigError if the settings are unusable.
    """
    where = endpoint_of(login)
    url = urllib.parse.urlsplit(login.token_url)
    if url.scheme == "file":
        try:
            text = read_text(urllib.request.url2pathname(url.path), largest=_LARGEST_ANSWER)
        except ConfigError as error:
            raise NoToken(f"cannot get a token from {where}: {error}") from None
        return Secret(text.strip()), 0.0
    tls = web_context_of(trust()) if trust is not None and url.scheme == "https" else None
    answer = _post(_request(login), where, opener(via, NoRedirects, tls=tls))
    # Java also accepts `id_token`.
    token, lifetime = answer.get("access_token") or answer.get("id_token"), answer.get("expires_in", 0)
    if not isinstance(token, str) or not token:
        raise NoToken(f"cannot get a token from {where}: the response has no access_token")
    return Secret(token), _seconds(lifetime)


def _seconds(told: object) -> float:
    """Convert `expires_in`, which some endpoints send as a string, to seconds. Returns 0 if it is not a number."""
    try:
        return float(told) if isinstance(told, int | float | str) else 0.0
    except ValueError:
        return 0.0


def _request(login: OAuthLogin) -> urllib.request.Request:
    """Build the POST request for the token endpoint. Raises ConfigError if the assertion file cannot be read."""
    fields, headers = {"grant_type": "client_credentials"}, {"Accept": "application/json"}
    if login.assertion is None:
        headers["Authorization"] = f"Basic {_pair(login)}"
    else:
        assertion = read_text(login.assertion, largest=_LARGEST_ANSWER).strip()
        if login.is_assertion_all:
            fields = {"grant_type": f"{_OAUTH}:grant-type:jwt-bearer", "assertion": assertion}
        else:
            fields["client_assertion_type"] = f"{_OAUTH}:client-assertion-type:jwt-bearer"
            fields["client_assertion"] = assertion
            fields |= {"client_id": login.client_id} if login.client_id else {}
    if login.scope:
        fields["scope"] = login.scope
    return urllib.request.Request(login.token_url, urllib.parse.urlencode(fields).encode(), headers)


def _pair(login: OAuthLogin) -> str:
    """Encode the client ID and secret for HTTP Basic authentication."""
    pair = (login.client_id, login.client_secret.reveal())
    if login.encodes_header:
        pair = (urllib.parse.quote_plus(pair[0]), urllib.parse.quote_plus(pair[1]))
    return base64.b64encode(":".join(pair).encode()).decode()


def _post(
    request: urllib.request.Request, where: str, asking: urllib.request.OpenerDirector
) -> dict[str, object]:
    """Send a token request and return the JSON object in the response. Raises NoToken on any failure."""
    try:
        with asking.open(request, timeout=_TIMEOUT_S) as response:
            answer = json.loads(response.read(_LARGEST_ANSWER))
    except urllib.error.HTTPError as error:
        error.close()
        said = f"cannot get a token from {where}: HTTP {error.code} {error.reason}"
        if error.code in _REDIRECTS:
            raise NoToken(
                f"{said}; ktui does not follow redirects, which could expose the client secret"
            ) from None
        raise (TokenRefused if error.code in _REFUSALS else NoToken)(said) from None
    except urllib.error.URLError as error:
        raise NoToken(f"cannot get a token from {where}: {error.reason}") from None
    except (OSError, http.client.HTTPException) as error:
        raise NoToken(f"cannot get a token from {where}: {error}") from None
    except ValueError:
        raise NoToken(f"cannot get a token from {where}: the response is not JSON") from None
    if not isinstance(answer, dict):
        raise NoToken(f"cannot get a token from {where}: the response is not a JSON object")
    return answer
