"""TLS settings to the context that connections use. Everything is PEM by now."""

from __future__ import annotations

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ktui.adapters.authentication.security import TlsSettings
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret

_DESCRIPTORS = Path("/proc/self/fd")


def context_of(settings: TlsSettings) -> ssl.SSLContext:
    """Raises ConfigError when a certificate or a key cannot be used.

    Not `ssl.create_default_context`: from Python 3.13 on it refuses many private authorities that Java takes.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = settings.checks_host_name
    # As Java does: what is trusted need not be a root; it may be an authority below one, or the server's certificate.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if settings.trusted is None:
        context.load_default_certs()
    else:
        try:
            context.load_verify_locations(cadata=settings.trusted)
        except (ssl.SSLError, ValueError) as error:
            raise ConfigError(f"{settings.source}: cannot read the CA certificates: {error}") from None
    if settings.identity is not None:
        _load_identity(context, settings, settings.identity)
    return context


def web_context_of(settings: TlsSettings | None) -> ssl.SSLContext | None:
    """For what speaks HTTPS beside a cluster: it may have its certificate from there or from anywhere.

    Without settings None, which is what Python trusts.
    """
    if settings is None:
        return None
    context = context_of(settings)
    context.load_default_certs()
    return context


def _load_identity(context: ssl.SSLContext, settings: TlsSettings, identity: Secret) -> None:
    password = settings.key_password.reveal() if settings.key_password else ""
    with _as_file(identity.reveal().encode()) as path:
        try:
            # A callable: without any password OpenSSL would ask on the terminal.
            context.load_cert_chain(path, password=lambda: password)
        except ssl.SSLError as error:
            reason = _identity_reason(error, settings.key_password_name, password)
            raise ConfigError(f"{settings.source}: cannot use the client certificate: {reason}") from None
        except (OSError, ValueError) as error:
            raise ConfigError(f"{settings.source}: cannot use the client certificate: {error}") from None


def _identity_reason(error: ssl.SSLError, setting: str, password: str) -> str:
    match error.reason:
        case "KEY_VALUES_MISMATCH":
            return "the private key does not match the certificate"
        case None | "BAD_DECRYPT" | "BAD_PASSWORD_READ" | "NO_START_LINE" | "PEM_LIB":
            if password:
                return f"{setting} does not decrypt the private key, or the file is corrupt"
            return f"the private key requires {setting}, or the file is corrupt"
        case reason:
            return reason.replace("_", " ").lower()


@contextmanager
def _as_file(data: bytes) -> Iterator[str]:
    """The ssl module reads keys from files only: one in memory where the system has that, else one that is private."""
    if hasattr(os, "memfd_create") and _DESCRIPTORS.exists():
        descriptor = os.memfd_create("identity")
        try:
            os.write(descriptor, data)
            yield str(_DESCRIPTORS / str(descriptor))
        finally:
            os.close(descriptor)
        return
    import tempfile

    with tempfile.NamedTemporaryFile(prefix="identity-") as file:
        file.write(data)
        file.flush()
        yield file.name
