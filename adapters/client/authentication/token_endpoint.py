"""Fetches OAuth tokens from an HTTP token endpoint or from a file."""

import base64
import json
import re
import time
import urllib.parse
from collections.abc import Callable
from typing import Final

from ktui.adapters.client.authentication.credential_files import token_path
from ktui.adapters.client.authentication.oauth import (
    FetchedToken,
    TokenError,
    TokenRejectedError,
    redacted_token_url,
    token_expiry,
)
from ktui.adapters.client.authentication.security import OAuthLogin, TlsSettings
from ktui.adapters.client.authentication.tls import create_https_context
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.errors import ConfigError, FailureKind
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.adapters.common.web_address import WebAddress

_TIMEOUT_S: Final = 10.0
_THROTTLE_LIMIT_S: Final = 5.0
"""The longest wait for the endpoint's rate limit, which leaves a connection time to authenticate."""
_MAX_RESPONSE_BYTES: Final = 1 << 20
_OAUTH_URN: Final = "urn:ietf:params:oauth"
_REJECTION_STATUSES: Final = frozenset({400, 401, 403})
"""The HTTP statuses that mean the client ID or secret was rejected (RFC 6749, 5.2)."""
_ERROR_CODE: Final = re.compile("[a-z_]{1,40}")


def fetch_oauth_token(
    credentials: OAuthLogin, via: Tunnel | None, trust: Callable[[], TlsSettings] | None
) -> FetchedToken:
    """Fetch a token from the endpoint or file, and return it with its lifetime in seconds.

    `trust` returns the CAs to trust for HTTPS in addition to the system's. Raises TokenError if no token can be
    obtained, and ConfigError if the settings are unusable.
    """
    endpoint = redacted_token_url(credentials)
    url = urllib.parse.urlsplit(credentials.token_url)
    if (path := token_path(credentials)) is not None:
        try:
            text = read_text(path, largest=_MAX_RESPONSE_BYTES)
        except ConfigError as error:
            raise TokenError(
                f"cannot get a token from {endpoint}: {error}", kind=FailureKind.TOKEN_FILE
            ) from None
        return Secret(text.strip()), 0.0
    tls = create_https_context(trust()) if trust is not None and url.scheme == "https" else None
    client = HttpClient(
        WebAddress(credentials.token_url),
        _TIMEOUT_S,
        via,
        tls,
        throttle_limit_s=_THROTTLE_LIMIT_S,
        max_bytes=_MAX_RESPONSE_BYTES,
    )
    body = _request_token(client, credentials, endpoint)
    # Java also accepts `id_token`.
    token = body.get("access_token") or body.get("id_token")
    lifetime = body.get("expires_in")
    if not isinstance(token, str) or not token:
        raise TokenError(f"cannot get a token from {endpoint}: the response has no access_token")
    return Secret(token), _claimed_lifetime(Secret(token)) if lifetime is None else _parse_lifetime(lifetime)


def _claimed_lifetime(token: Secret) -> float:
    """Return the seconds until the token's `exp` claim, which Java clients use, or 0 if it has none."""
    expiry = token_expiry(token)
    return 0.0 if expiry is None else max(expiry.timestamp() - time.time(), 0.0)


def _parse_lifetime(value: object) -> float:
    """Convert `expires_in`, which some endpoints send as a string, to seconds. Returns 0 if it is not a number."""
    try:
        return float(value) if isinstance(value, int | float | str) else 0.0
    except ValueError:
        return 0.0


def _build_request(credentials: OAuthLogin) -> tuple[bytes, dict[str, str]]:
    """Build the body and headers of a token request. Raises ConfigError if the assertion file cannot be read."""
    fields = {"grant_type": "client_credentials"}
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    if credentials.assertion is None:
        headers["Authorization"] = f"Basic {_basic_credentials(credentials)}"
    else:
        assertion = read_text(credentials.assertion, largest=_MAX_RESPONSE_BYTES).strip()
        if credentials.is_assertion_all:
            fields = {"grant_type": f"{_OAUTH_URN}:grant-type:jwt-bearer", "assertion": assertion}
        else:
            fields["client_assertion_type"] = f"{_OAUTH_URN}:client-assertion-type:jwt-bearer"
            fields["client_assertion"] = assertion
            fields |= {"client_id": credentials.client_id} if credentials.client_id else {}
    if credentials.scope:
        fields["scope"] = credentials.scope
    return urllib.parse.urlencode(fields).encode(), headers


def _basic_credentials(credentials: OAuthLogin) -> str:
    """Encode the client ID and secret for HTTP Basic authentication."""
    pair = (credentials.client_id, credentials.client_secret.reveal())
    if credentials.encodes_header:
        pair = (urllib.parse.quote_plus(pair[0]), urllib.parse.quote_plus(pair[1]))
    return base64.b64encode(":".join(pair).encode()).decode()


def _request_token(client: HttpClient, credentials: OAuthLogin, endpoint: str) -> dict[str, object]:
    """Send a token request and return the JSON object in the response. Raises TokenError if it fails."""
    form, headers = _build_request(credentials)
    try:
        body = json.loads(client.request("", form, headers=headers))
    except HttpError as error:
        raise _token_error(error, credentials, endpoint) from None
    except ValueError, RecursionError:
        raise TokenError(f"cannot get a token from {endpoint}: the response is not JSON") from None
    if not isinstance(body, dict):
        raise TokenError(f"cannot get a token from {endpoint}: the response is not a JSON object")
    return body


def _token_error(error: HttpError, credentials: OAuthLogin, endpoint: str) -> TokenError:
    """Translate a failed request to the token endpoint."""
    message = f"cannot get a token from {endpoint}: {error}{error.wait_clause}"
    if error.status not in _REJECTION_STATUSES:
        return TokenError(message)
    code = _read_error_code(error.body)
    if code:
        message += f" ({code})"
    if code == "invalid_scope":
        return TokenRejectedError(message, kind=FailureKind.TOKEN_SCOPE)
    if _may_need_encoding(credentials):
        message += "; the endpoint may need sasl.oauthbearer.header.urlencode=true"
    return TokenRejectedError(message)


def _may_need_encoding(credentials: OAuthLogin) -> bool:
    """Return whether an endpoint that decodes the Basic header (RFC 6749, 2.3.1) gets other credentials."""
    if credentials.encodes_header or credentials.assertion is not None:
        return False
    sent = credentials.client_id + credentials.client_secret.reveal()
    return "+" in sent or "%" in sent or ":" in credentials.client_id


def _read_error_code(body: bytes) -> str | None:
    """Return the `error` field of a response (RFC 6749, 5.2). Free text is left out, as it may quote the secret."""
    try:
        code = json.loads(body)["error"]
    except ValueError, LookupError, TypeError, RecursionError:
        return None
    return code if isinstance(code, str) and _ERROR_CODE.fullmatch(code) else None
