"""Kerberos authentication over SASL GSSAPI (RFC 4752). No other module imports gssapi."""

from __future__ import annotations

import re
from collections.abc import Generator
from typing import Any, Final

from ktui.adapters.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.authentication.security import KerberosLogin
from ktui.adapters.common import daemon_thread

_CAUSE: Final = re.compile(r"Minor \(\d+\): (?P<cause>.+)", re.DOTALL)
_KEYTAB_REJECTED: Final = re.compile("preauthentication|revoked|password", re.IGNORECASE)
"""The pattern of errors caused by an outdated keytab, which may lock the account."""
_NO_PROTECTION: Final = b"\x01\x00\x00\x00"
"""The security layer choice: no integrity, no encryption and no buffer size. TLS provides the protection."""


class KerberosAuthenticator:
    """The client side of a SASL GSSAPI exchange. Each step runs on a thread, because it may contact the KDC."""

    def __init__(self, login: KerberosLogin, host: str) -> None:
        self._gssapi_exchange = _gssapi_exchange(login, host)
        self._has_keytab = login.keytab is not None

    async def step(self, answer: bytes | None) -> tuple[bytes, bool] | None:
        """Process the broker's response, and return the next message and whether it expects a response.

        Returns None when the exchange is complete. Raises TokenError if no ticket can be obtained.
        """
        outcome = await daemon_thread.start(lambda: self._advance(answer), "Kerberos")
        if isinstance(outcome, Exception):
            cause = _CAUSE.search(str(outcome))
            reason = f"cannot get a Kerberos ticket: {cause['cause'] if cause else outcome}"
            raise (
                TokenRejectedError(reason)
                if self._has_keytab and _KEYTAB_REJECTED.search(reason)
                else TokenError(reason)
            )
        return outcome

    def _advance(self, response: bytes | None) -> tuple[bytes, bool] | None:
        """Pass the broker's response to the exchange, and return its next message or None at the end."""
        try:
            return self._gssapi_exchange.send(response)
        except StopIteration:
            return None


def _gssapi_exchange(login: KerberosLogin, host: str) -> Generator[tuple[bytes, bool], bytes | None, None]:
    """Yield each client message of the GSSAPI handshake, and receive the broker's response to it."""
    import gssapi

    service = gssapi.Name(f"{login.service}@{host}", gssapi.NameType.hostbased_service)
    context: Any = gssapi.SecurityContext(
        name=service, creds=_load_credentials(gssapi, login), mech=gssapi.MechType.kerberos, usage="initiate"
    )
    response = None
    while not context.complete:
        response = yield context.step(response) or b"", True
    # Ignore the security layers that the broker offers. Its identity is proven, and TLS does the rest.
    context.unwrap(response)
    yield context.wrap(_NO_PROTECTION, False).message, True


def _load_credentials(gssapi: Any, login: KerberosLogin) -> Any:
    """Return GSSAPI credentials for the configured keytab, cache or principal, or None to use the user's
    default tickets.
    """
    store = {"ccache": login.ticket_cache} if login.ticket_cache else {}
    if login.keytab:
        store = {"client_keytab": login.keytab, "ccache": "MEMORY:ktui"}
    if not store and not login.principal:
        return None
    name = gssapi.Name(login.principal, gssapi.NameType.kerberos_principal) if login.principal else None
    return gssapi.Credentials(name=name, usage="initiate", store=store or None)
