"""Builds SSL contexts from TLS settings, whose certificates and keys are already in PEM."""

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


def create_ssl_context(settings: TlsSettings) -> ssl.SSLContext:
    """Create a client SSL context. Raises ConfigError if a certificate or key cannot be used.

    This avoids `ssl.create_default_context`, which since Python 3.13 rejects many private CAs that Java
    accepts.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = settings.checks_host_name
    # As in Java, a trust anchor need not be a root. It may be an intermediate CA or the server's own certificate.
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


def create_https_context(settings: TlsSettings | None) -> ssl.SSLContext | None:
    """Create an SSL context that trusts both the cluster's CAs and the system's, for HTTPS services next to a
    cluster.

    Returns None if there are no settings, which selects Python's default trust.
    """
    if settings is None:
        return None
    context = create_ssl_context(settings)
    context.load_default_certs()
    return context


def _load_identity(context: ssl.SSLContext, settings: TlsSettings, identity: Secret) -> None:
    """Load the client's certificate chain and private key into the context. Raises ConfigError on failure."""
    password = settings.key_password.reveal() if settings.key_password else ""
    with _temporary_key_file(identity.reveal().encode()) as path:
        try:
            # Pass a callable, because without a password OpenSSL would prompt on the terminal.
            context.load_cert_chain(path, password=lambda: password)
        except ssl.SSLError as error:
            reason = _describe_identity_error(error, settings.key_password_name, password)
            raise ConfigError(f"{settings.source}: cannot use the client certificate: {reason}") from None
        except (OSError, ValueError) as error:
            raise ConfigError(f"{settings.source}: cannot use the client certificate: {error}") from None


def _describe_identity_error(error: ssl.SSLError, setting: str, password: str) -> str:
    """Explain why the client certificate or its private key could not be loaded."""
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
def _temporary_key_file(data: bytes) -> Iterator[str]:
    """Yield the path of a file that contains `data`, because the ssl module reads keys only from files.

    The file is in memory if the system supports that. Otherwise it is a private temporary file.
    """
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
