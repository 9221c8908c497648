"""Kerberos authentication over SASL GSSAPI (RFC 4752). No other module imports gssapi."""

import re
from collections.abc import Generator
from functools import partial
from typing import Any, Final

lazy import gssapi
lazy from gssapi.raw.misc import GSSError

from ktui.adapters.client.authentication.credential_files import keytab_path
from ktui.adapters.client.authentication.keytab_tickets import KeytabTickets
from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.client.authentication.security import KerberosLogin
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import FailureKind

_CAUSE: Final = re.compile(r"Minor \(\d+\): (?P<cause>.+)", re.DOTALL)
_KEYTAB_REJECTED: Final = re.compile("preauthentication|revoked|password", re.IGNORECASE)
"""The messages of `_REJECTION_CODES`, for GSSAPI libraries that renumber the codes."""
_ERROR_TABLE_BASE: Final = 0x96C73A00
"""The minor status of Kerberos error 0. The codes below are those of RFC 4120, 7.5.9, and libkrb5's own above 127."""
_REJECTION_CODES: Final = frozenset({18, 23, 24, 31, 210})
"""The errors of a locked account, an expired key and a wrong key. Another attempt may lock the account."""
_KINDS_BY_CODE: Final = {
    7: FailureKind.SERVICE_PRINCIPAL,  # KDC_ERR_S_PRINCIPAL_UNKNOWN
    37: FailureKind.KERBEROS,  # KRB_AP_ERR_SKEW
    154: FailureKind.KERBEROS,  # KRB5_REALM_UNKNOWN
    156: FailureKind.KERBEROS,  # KRB5_KDC_UNREACH
    220: FailureKind.KERBEROS,  # KRB5_REALM_CANT_RESOLVE
    224: FailureKind.KERBEROS,  # KRB5_CONFIG_NODEFREALM
}
"""The errors that new credentials do not fix."""
_CACHE_NOT_FOUND: Final = 195
"""KRB5_FCC_NOFILE, which libkrb5 reports after it has silently skipped an unusable keytab."""
_EMPTY_KEYTAB: Final = "MEMORY:ktui-empty"
"""A keytab that keeps libkrb5 from falling back to KRB5_CLIENT_KTNAME."""
_TICKETS: Final[dict[tuple[str, str | None], KeytabTickets]] = {}
"""The tickets by keytab and principal. All clusters share them, because the KDC counts failures per principal."""
_NO_PROTECTION: Final = b"\x01\x00\x00\x00"
"""The security layer choice: no integrity, no encryption and no buffer size. TLS provides the protection."""


class KerberosAuthenticator:
    """The client side of a SASL GSSAPI exchange. Each step runs on a thread, because it may contact the KDC."""

    def __init__(self, login: KerberosLogin, host: str) -> None:
        self._gssapi_exchange = _gssapi_exchange(login, host)
        self._keytab = login.keytab
        self.waits_for_kdc = False

    async def step(self, answer: bytes | None) -> tuple[bytes, bool] | None:
        """Process the broker's response, and return the next message and whether it expects a response.

        Returns None when the exchange is complete. Raises TokenError if no ticket can be obtained.
        """
        self.waits_for_kdc = True
        outcome = await daemon_thread.start(lambda: self._advance(answer), "Kerberos")
        self.waits_for_kdc = False
        if isinstance(outcome, Exception):
            raise outcome if isinstance(outcome, TokenError) else _token_error(outcome, self._keytab)
        return outcome

    def _advance(self, response: bytes | None) -> tuple[bytes, bool] | None:
        """Pass the broker's response to the exchange, and return its next message or None at the end."""
        try:
            return self._gssapi_exchange.send(response)
        except StopIteration:
            return None


def retry_keytab_now(credentials: KerberosLogin) -> None:
    """Allow one more attempt with a keytab that the KDC rejected, at the user's request."""
    if credentials.keytab:
        _tickets(credentials.keytab, credentials.principal).retry_now()


def _gssapi_exchange(credentials: KerberosLogin, host: str) -> Generator[tuple[bytes, bool], bytes | None]:
    """Yield each client message of the GSSAPI handshake, and receive the broker's response to it."""
    try:
        import gssapi
    except ImportError as error:
        reason = f"cannot load MIT Kerberos ({error}). Install libgssapi-krb5-2 or krb5-libs"
        raise TokenError(reason, kind=FailureKind.KERBEROS) from None

    service = gssapi.Name(f"{credentials.service}@{host}", gssapi.NameType.hostbased_service)
    context: Any = gssapi.SecurityContext(
        name=service, creds=_load_credentials(credentials), mech=gssapi.MechType.kerberos, usage="initiate"
    )
    response = None
    while not context.complete:
        response = yield context.step(response) or b"", True
    # Ignore the security layers that the broker offers. Its identity is proven, and TLS does the rest.
    context.unwrap(response)
    yield context.wrap(_NO_PROTECTION, False).message, True


def _load_credentials(credentials: KerberosLogin) -> Any:
    """Return GSSAPI credentials for the configured keytab, cache or principal, or None to use the user's
    default tickets.
    """
    store = {"ccache": credentials.ticket_cache} if credentials.ticket_cache else {}
    if credentials.keytab:
        store = {
            "client_keytab": _EMPTY_KEYTAB,
            "ccache": _tickets(credentials.keytab, credentials.principal).cache(),
        }
    if not store and not credentials.principal:
        return None
    return _acquire(credentials.principal, store)


def _acquire(principal: str | None, store: dict[Any, Any]) -> Any:
    """Return the GSSAPI credentials of a principal, or of the store's default principal."""
    name = gssapi.Name(principal, gssapi.NameType.kerberos_principal) if principal else None
    # By default, SPNEGO would try the keytab too, which doubles the failures at the KDC.
    return gssapi.Credentials(
        name=name, usage="initiate", mechs=[gssapi.MechType.kerberos], store=store or None
    )


def _tickets(keytab: str, principal: str | None) -> KeytabTickets:
    """Return the process-wide tickets of a principal in a keytab."""
    path = keytab_path(keytab)
    return _TICKETS.setdefault((path, principal), KeytabTickets(path, partial(_kinit, path, principal)))


def _kinit(keytab: str, principal: str | None, cache: str) -> float:
    """Get a ticket into an empty cache, and return its lifetime in seconds. Raises TokenError."""
    try:
        return float(_acquire(principal, {"client_keytab": f"FILE:{keytab}", "ccache": cache}).lifetime)
    except GSSError as error:
        if error.min_code - _ERROR_TABLE_BASE == _CACHE_NOT_FOUND:
            reason = f"the keytab {keytab} has no key for {principal or 'any principal'}"
            raise TokenError(reason, kind=FailureKind.KEYTAB) from None
        raise _token_error(error, keytab) from None


def _token_error(error: Exception, keytab: str | None) -> TokenError:
    """Translate a GSSAPI error. The result is a TokenRejectedError if the KDC rejected the keytab."""
    match = _CAUSE.search(str(error))
    reason = f"cannot get a Kerberos ticket: {match['cause'] if match else error}"
    code = getattr(error, "min_code", 0) - _ERROR_TABLE_BASE
    if code in _KINDS_BY_CODE or keytab is None:
        return TokenError(reason, kind=_KINDS_BY_CODE.get(code, FailureKind.TICKET))
    is_rejected = code in _REJECTION_CODES or _KEYTAB_REJECTED.search(reason)
    error_class = TokenRejectedError if is_rejected else TokenError
    return error_class(f"{reason} (keytab {keytab})", kind=FailureKind.KEYTAB)
