"""Logins by Kerberos: SASL GSSAPI, RFC 4752. The one import of gssapi."""

from __future__ import annotations

import re
from collections.abc import Generator
from typing import Any, Final

from ktui.adapters.authentication.oauth import NoToken, TokenRefused
from ktui.adapters.authentication.security import KerberosLogin
from ktui.adapters.common import daemon_thread

_CAUSE: Final = re.compile(r"Minor \(\d+\): (?P<cause>.+)", re.DOTALL)
_REFUSED: Final = re.compile("preauthentication|revoked|password", re.IGNORECASE)
"""What is said of a key table that is out of date; the account may be locked for it."""
_NO_PROTECTION: Final = b"\x01\x00\x00\x00"
"""Neither integrity nor encryption by Kerberos, and no size for it: that is what TLS is for."""


class KerberosSteps:
    """What is said in turn; any step may ask the key distribution centre, so each has a thread."""

    def __init__(self, login: KerberosLogin, host: str) -> None:
        self._talk = _talk(login, host)
        self._has_key = login.keytab is not None

    async def step(self, answer: bytes | None) -> tuple[bytes, bool] | None:
        """The next message and whether it is answered; None at the end. Raises NoToken."""
        outcome = await daemon_thread.start(lambda: self._after(answer), "Kerberos")
        if isinstance(outcome, Exception):
            cause = _CAUSE.search(str(outcome))
            reason = f"cannot get a Kerberos ticket: {cause['cause'] if cause else outcome}"
            raise TokenRefused(reason) if self._has_key and _REFUSED.search(reason) else NoToken(reason)
        return outcome

    def _after(self, answer: bytes | None) -> tuple[bytes, bool] | None:
        try:
            return self._talk.send(answer)
        except StopIteration:
            return None


def _talk(login: KerberosLogin, host: str) -> Generator[tuple[bytes, bool], bytes | None, None]:
    import gssapi

    service = gssapi.Name(f"{login.service}@{host}", gssapi.NameType.hostbased_service)
    context: Any = gssapi.SecurityContext(
        name=service, creds=_credentials(gssapi, login), mech=gssapi.MechType.kerberos, usage="initiate"
    )
    answer = None
    while not context.complete:
        answer = yield context.step(answer) or b"", True
    # What the broker offers is of no interest: its name is proven, and the rest is for TLS.
    context.unwrap(answer)
    yield context.wrap(_NO_PROTECTION, False).message, True


def _credentials(gssapi: Any, login: KerberosLogin) -> Any:
    """None: those of the user's own tickets."""
    store = {"ccache": login.ticket_cache} if login.ticket_cache else {}
    if login.keytab:
        store = {"client_keytab": login.keytab, "ccache": "MEMORY:ktui"}
    if not store and not login.principal:
        return None
    name = gssapi.Name(login.principal, gssapi.NameType.kerberos_principal) if login.principal else None
    return gssapi.Credentials(name=name, usage="initiate", store=store or None)
