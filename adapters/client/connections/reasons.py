"""Turns the exceptions and unexpected bytes of a failed connection into a short reason and the step that failed."""

import socket
import ssl
import string
import time
from collections.abc import Sequence

from ktui.adapters.client.authentication.certificate_validity import client_certificate_validity
from ktui.adapters.client.authentication.credential_files import token_path
from ktui.adapters.client.authentication.oauth import TokenError
from ktui.adapters.client.authentication.security import (
    AwsLogin,
    KerberosLogin,
    OAuthLogin,
    PasswordLogin,
    Security,
)
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    ConnectStep,
    Explanation,
    FailureCause,
    FailureDetail,
    FailureKind,
)
from ktui.adapters.common.open_files import TOO_MANY_OPEN_FILES, is_out_of_files
from ktui.adapters.common.password_hints import describe_stray_whitespace

_NOT_TLS = frozenset({"WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "UNEXPECTED_MESSAGE", "HTTP_REQUEST"})
_CLIENT_CERTIFICATE_ALERTS = (
    "_CERTIFICATE",
    "_CERTIFICATE_REQUIRED",
    "_CERTIFICATE_UNKNOWN",
    "_CERTIFICATE_EXPIRED",
    "_CERTIFICATE_REVOKED",
    "_UNKNOWN_CA",
    "_HANDSHAKE_FAILURE",
)
"""The suffixes of the TLS alerts that report a missing or unacceptable client certificate."""
_REVOCATION_LIST_ERRORS = (3, 8, 11, 12)
"""OpenSSL's codes for a revocation list that is missing, wrongly signed, not yet valid or expired."""
_VERIFICATION_DETAILS = {
    9: FailureDetail.FUTURE_SERVER_CERTIFICATE,
    10: FailureDetail.EXPIRED_SERVER_CERTIFICATE,
    23: FailureDetail.REVOKED_SERVER_CERTIFICATE,
    62: FailureDetail.SERVER_CERTIFICATE_NAME,
    64: FailureDetail.SERVER_CERTIFICATE_NAME,  # an IP address
}
"""The causes by OpenSSL's verification code. Any other code suggests an unknown CA."""
_TLS_RECORDS = (b"\x15\x03", b"\x16\x03")
_EXCERPT_BYTES = 24
_NO_BACKEND = "a proxy has no live broker behind it"
_CLOSED_IN_HANDSHAKE = Explanation(
    f"the connection was closed during the handshake; perhaps {_NO_BACKEND}, or the port does not use TLS",
    FailureKind.NOT_TLS,
)
CLOSED_WITH_PROVEN_SETTINGS = f"the connection was closed; perhaps {_NO_BACKEND}"
SASL_AUTHENTICATION_FAILED = 58
"""Kafka's error code for rejected credentials."""
_ENCODING_HINT = (
    "; the credentials contain non-ASCII characters, which ktui reads as UTF-8 and Java as ISO-8859-1. If the same "
    r"file works with Kafka's tools, escape each byte, as in \u00c3\u00bc for ü"
)
_SCRAM_NAME_HINT = "; Kafka's SCRAM implementation rejects user names with non-ASCII characters"
_PRINTABLE = frozenset(string.ascii_letters + string.digits + string.punctuation + " ")


class UnexpectedBytesError(Exception):
    """The peer sent other bytes where a Kafka frame should begin."""

    def __init__(self, head: bytes) -> None:
        super().__init__(describe_peer_protocol(head))
        self.head = head


def describe_peer_protocol(head: bytes) -> str:
    """Return a message that guesses the peer's protocol from its first bytes."""
    if head.startswith(_TLS_RECORDS):
        return "the port uses TLS"
    if head.startswith(b"HTTP/"):
        return "this is an HTTP server, not Kafka"
    if head.startswith(b"SSH-"):
        return "this is an SSH server, not Kafka"
    text = head[:_EXCERPT_BYTES].decode("latin-1").split("\n")[0].strip()
    if len(text) > 3 and _PRINTABLE.issuperset(text):
        return f"this is not a Kafka server; it sent {text!r}"
    return "this is not a Kafka server"


def describe_connect_error(
    error: BaseException, step: ConnectStep, security: Security
) -> tuple[ConnectStep, Explanation]:
    """Return the step at which a connection failed, and the reason.

    The step may differ from `step`, because TLS problems can surface after the handshake.
    """
    if isinstance(error, TunnelError):
        return ConnectStep.CONNECT, Explanation(str(error), error.cause)
    if isinstance(error, ssl.SSLError):
        return ConnectStep.TLS, _describe_tls_error(error, security)
    if is_out_of_files(error):
        return ConnectStep.CONNECT, Explanation(TOO_MANY_OPEN_FILES, FailureKind.OPEN_FILES)
    if step is ConnectStep.NAME:
        return step, Explanation(_describe_dns_error(error))
    if isinstance(error, UnexpectedBytesError):
        if error.head.startswith(_TLS_RECORDS):
            reason = f"the port uses TLS, but security.protocol is {security.protocol}"
            return ConnectStep.TLS, Explanation(reason, FailureKind.TLS_REQUIRED)
        return ConnectStep.PROTOCOL, Explanation(str(error))
    if step is ConnectStep.TLS and isinstance(error, OSError | EOFError):
        return step, _CLOSED_IN_HANDSHAKE
    if isinstance(error, AdapterError):
        return step, Explanation(str(error), error.cause)
    if isinstance(error, ConnectionRefusedError):
        return step, Explanation("connection refused")
    if isinstance(error, EOFError | ConnectionResetError | BrokenPipeError):
        if step is ConnectStep.PROTOCOL and security.protocol.has_tls:
            return ConnectStep.TLS, _describe_close_after_handshake(security)
        return step, Explanation(_describe_early_close(step, security))
    if isinstance(error, OSError) and error.strerror:
        return step, Explanation(_lowercase_first(error.strerror))
    return step, Explanation(_lowercase_first(str(error)) or type(error).__name__)


def classify_connect_error(error: BaseException, step: ConnectStep, security: Security) -> FailureKind:
    """Return the kind of a network, tunnel or TLS error."""
    if isinstance(error, TunnelError):
        return error.kind
    if is_out_of_files(error):
        return FailureKind.OPEN_FILES
    if isinstance(error, ConnectionRefusedError):
        return FailureKind.REFUSED
    if isinstance(error, ssl.SSLCertVerificationError):
        return FailureKind.SERVER_CERTIFICATE
    if isinstance(error, ssl.SSLError) and _is_client_certificate_alert(error):
        return FailureKind.CLIENT_CERTIFICATE
    is_closed = step is ConnectStep.PROTOCOL and isinstance(error, EOFError | ConnectionError)
    if is_closed and _certificate_validity_problem(security) is not None:
        return FailureKind.CLIENT_CERTIFICATE
    if isinstance(error, ssl.SSLError) and getattr(error, "reason", None) in _NOT_TLS:
        return FailureKind.NOT_TLS
    if isinstance(error, UnexpectedBytesError) and error.head.startswith(_TLS_RECORDS):
        return FailureKind.TLS_REQUIRED
    return FailureKind.CLOSED if _is_closed_at_once(error, step, security) else FailureKind.OTHER


def _is_closed_at_once(error: BaseException, step: ConnectStep, security: Security) -> bool:
    """Return whether the peer closed the connection at the first step in which it had to send something."""
    if step is not (ConnectStep.TLS if security.protocol.has_tls else ConnectStep.PROTOCOL):
        return False
    return isinstance(error, EOFError | ConnectionError | ssl.SSLEOFError)


def classify_sasl_error(error: BaseException, security: Security) -> FailureKind:
    """Return the kind of an error that `describe_sasl_error` describes."""
    if isinstance(error, TokenError):
        return error.kind
    if getattr(error, "errno", None) == SASL_AUTHENTICATION_FAILED:
        match security.login:
            case KerberosLogin():
                return FailureKind.KERBEROS
            case OAuthLogin() as login if token_path(login) is not None:
                return FailureKind.TOKEN_FILE
            case OAuthLogin() | AwsLogin():
                return FailureKind.TOKEN
    return FailureKind.SASL


def _is_client_certificate_alert(error: ssl.SSLError) -> bool:
    return _is_alert(error, *_CLIENT_CERTIFICATE_ALERTS)


def _is_alert(error: ssl.SSLError, *suffixes: str) -> bool:
    name = getattr(error, "reason", None) or ""
    return "_ALERT_" in name and name.endswith(suffixes)


def describe_sasl_error(
    error: BaseException, security: Security, offered: Sequence[str]
) -> Explanation | None:
    """Return why authentication failed, based on the node's error code or its enabled mechanisms.

    Return None for a network error, which `describe_connect_error` describes.
    """
    if isinstance(error, OSError | EOFError):
        return None
    credentials = security.login
    mechanism = credentials.mechanism if credentials is not None else ""
    match getattr(error, "errno", None):
        case 33:
            listed = ", ".join(printable(name) for name in offered) or "none"
            reason = f"{mechanism} is not enabled on this listener (enabled: {listed})"
            return Explanation(reason, FailureDetail.SASL_MECHANISM)
        case 34:
            reason = f"this listener does not use SASL, but security.protocol is {security.protocol}"
            return Explanation(reason, FailureDetail.NOT_SASL)
        case code if code == SASL_AUTHENTICATION_FAILED:
            message = error.args[0] if error.args else None
            reason = printable(message) if isinstance(message, str) and message else "authentication failed"
            hint = _password_hint(credentials) if isinstance(credentials, PasswordLogin) else ""
            return Explanation(reason + hint)
    if isinstance(error, TokenError):
        return Explanation(str(error))
    if type(error).__name__ == "IncompatibleBrokerVersion":
        reason = f"this node does not use SASL, but security.protocol is {security.protocol}"
        return Explanation(reason, FailureDetail.NOT_SASL)
    return Explanation("malformed authentication response")


def _password_hint(credentials: PasswordLogin) -> str:
    """Return a clause about invisible characters or the encoding of rejected credentials, or an empty string."""
    if credentials.mechanism.startswith("SCRAM") and not credentials.username.isascii():
        return _SCRAM_NAME_HINT
    if (stray := describe_stray_whitespace(credentials.password)) is not None:
        return f"; the password {stray}"
    return "" if (credentials.username + credentials.password.reveal()).isascii() else _ENCODING_HINT


def describe_disconnect(error: BaseException, security: Security, *, is_first: bool) -> Explanation:
    """Return why an established connection ended. `is_first` means that it ended before the first response."""
    if not isinstance(error, EOFError | ConnectionResetError):
        return describe_connect_error(error, ConnectStep.CONNECT, security)[1]
    reason = "the connection was closed before the response arrived"
    if not may_require_sasl(error, security, is_first=is_first):
        return Explanation(reason)
    return Explanation(
        f"{ConnectStep.SASL}: {reason}; the listener may require authentication (security.protocol is "
        f"{security.protocol})"
    )


def may_require_sasl(error: BaseException, security: Security, *, is_first: bool) -> bool:
    """Return whether a connection ended in the way in which a SASL listener ends an unauthenticated one."""
    return is_first and not security.protocol.has_sasl and isinstance(error, EOFError | ConnectionResetError)


def first_request_error(address: str, error: AdapterError) -> ConnectError:
    """Return the failure of a connection's first request as a failure to connect."""
    reason = str(error).removeprefix(f"{address}: ")
    sasl = f"{ConnectStep.SASL}: "
    step = ConnectStep.SASL if error.kind is FailureKind.SASL_REQUIRED else ConnectStep.PROTOCOL
    return ConnectError(address, step, reason.removeprefix(sasl), error.kind).with_cause(error.cause)


def printable(text: str) -> str:
    """Replace control characters in a server's text, and truncate it to 200 characters."""
    return "".join(character if character.isprintable() else "?" for character in text[:200])


def _describe_dns_error(error: BaseException) -> str:
    """Return the reason text for a failed host name lookup."""
    if isinstance(error, socket.gaierror) and error.errno == socket.EAI_AGAIN:
        return "does not resolve (the DNS server is not responding)"
    if isinstance(error, socket.gaierror | UnicodeError):
        return "does not resolve"
    return f"does not resolve ({_lowercase_first(str(error))})"


def _describe_tls_error(error: ssl.SSLError, security: Security) -> Explanation:
    """Explain a TLS error, naming the likely misconfiguration."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return _describe_verification_error(error)
    name = error.reason or ""
    if name in _NOT_TLS:
        reason = f"the port does not use TLS, but security.protocol is {security.protocol}"
        return Explanation(reason, FailureKind.NOT_TLS)
    no_match = "the server accepts no TLS version or cipher suite that is enabled"
    if _is_alert(error, "_PROTOCOL_VERSION"):
        return Explanation(no_match, FailureDetail.TLS_RESTRICTIONS)
    restrictions = security.tls.restrictions
    if _is_alert(error, "_HANDSHAKE_FAILURE") and restrictions is not None and restrictions.ciphers:
        return Explanation(f"{no_match}, or needs a client certificate", FailureDetail.TLS_RESTRICTIONS)
    alert = name.replace("_", " ").lower()
    if _is_client_certificate_alert(error):
        if security.tls.identity is None:
            reason = "the server appears to require a client certificate (ssl.keystore.location)"
        elif (when := _certificate_validity_problem(security)) is not None:
            reason = f"the server rejected the client certificate, which {when}"
        else:
            reason = (
                f"the server appears to have rejected the client certificate: {alert}{_key_choice(security)}"
            )
        return Explanation(reason, _client_certificate_cause(security))
    if isinstance(error, ssl.SSLEOFError) or not name:
        return _CLOSED_IN_HANDSHAKE
    return Explanation(f"the handshake failed: {alert}")


def _describe_verification_error(error: ssl.SSLCertVerificationError) -> Explanation:
    """Explain why the server's certificate was not accepted."""
    code = getattr(error, "verify_code", 0)
    if code in _REVOCATION_LIST_ERRORS:
        reason = f"cannot check the server's certificate with ssl.crl.location: {error.verify_message}"
        return Explanation(reason, FailureDetail.REVOCATION_LIST)
    detail = _lowercase_first(error.verify_message or str(error)).rstrip(".")
    cause = _VERIFICATION_DETAILS.get(code, FailureKind.SERVER_CERTIFICATE)
    return Explanation(f"the server's certificate was rejected: {detail}", cause)


def _describe_close_after_handshake(security: Security) -> Explanation:
    """Explain a connection that was closed right after the TLS handshake.

    With TLS 1.3, the server checks the client certificate only after the client considers the handshake
    complete.
    """
    closed = "the connection was closed after the handshake"
    if security.tls.identity is None:
        reason = f"{closed}; the server may require a client certificate (ssl.keystore.location)"
    elif (when := _certificate_validity_problem(security)) is not None:
        reason = f"{closed}: the client certificate {when}"
    else:
        reason = f"{closed}; the server may have rejected the client certificate{_key_choice(security)}"
    return Explanation(reason, _client_certificate_cause(security))


def _client_certificate_cause(security: Security) -> FailureCause:
    """Return whether the client certificate that a server objects to is missing, not valid yet, or just rejected."""
    if security.tls.identity is None:
        return FailureKind.CLIENT_CERTIFICATE
    validity = client_certificate_validity(security.tls)
    if validity is not None and validity.is_early(time.time()):
        return FailureDetail.FUTURE_CLIENT_CERTIFICATE
    return FailureDetail.REJECTED_CLIENT_CERTIFICATE


def _key_choice(security: Security) -> str:
    """Return a remark that names the chosen key if the keystore has several, or an empty string."""
    return f" ({security.tls.key_choice})" if security.tls.key_choice else ""


def _certificate_validity_problem(security: Security) -> str | None:
    """Return text such as `expired on …` if the client certificate is expired or not valid yet, or else None."""
    validity = client_certificate_validity(security.tls)
    now = time.time()
    return None if validity is None or validity.is_good(now) else validity.describe(now)


def _describe_early_close(step: ConnectStep, security: Security) -> str:
    """Return the reason text for a connection that the peer closed during authentication or before any response."""
    if step is ConnectStep.SASL:
        return "the connection was closed during authentication"
    return (
        f"the connection was closed without a response; perhaps {_NO_BACKEND}, the broker is at a connection "
        f"limit, this port is not Kafka, or it requires TLS (security.protocol is {security.protocol})"
    )


def _lowercase_first(text: str) -> str:
    """Lowercase the first letter, unless the text starts with an acronym."""
    return text[:1].lower() + text[1:] if not text[:2].isupper() else text
