"""Builds SSL contexts from TLS settings, whose certificates and keys are already in PEM."""

import os
import re
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
lazy import tempfile

from ktui.adapters.client.authentication.ciphers import encrypt_private_key
from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret

_MFD_CLOEXEC = 1
_DESCRIPTORS = Path("/proc/self/fd")
_PRIVATE_KEY = re.compile(r"-{5}BEGIN ([A-Z0-9 ]*PRIVATE KEY)-{5}.*?-{5}END \1-{5}\n?", re.DOTALL)


def create_ssl_context(settings: TlsSettings) -> ssl.SSLContext:
    """Create a client SSL context. Raises ConfigError if a certificate or key cannot be used.

    This avoids `ssl.create_default_context`, which rejects many private CAs that Java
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
    if settings.restrictions is not None:
        settings.restrictions.apply(context, settings.source)
    return context


def create_https_context(settings: TlsSettings | None) -> ssl.SSLContext | None:
    """Create an SSL context that trusts both the cluster's CAs and the system's, for HTTPS services next to a
    cluster.

    Returns None if there are no settings, which selects Python's default trust.
    """
    if settings is None:
        return None
    context = create_ssl_context(settings)
    # Without the hostname check, anyone with a certificate from a public CA could pose as the service.
    if settings.checks_host_name:
        context.load_default_certs()
    return context


def _load_identity(context: ssl.SSLContext, settings: TlsSettings, identity: Secret) -> None:
    """Load the client's certificate chain and private key into the context. Raises ConfigError on failure."""
    password = settings.key_password.reveal() if settings.key_password else ""
    try:
        with _temporary_key_file(identity.reveal(), password) as (path, file_password):
            # Pass a callable, because without a password OpenSSL would prompt on the terminal.
            context.load_cert_chain(path, password=lambda: file_password)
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
def _temporary_key_file(pem: str, password: str) -> Iterator[tuple[str, str]]:
    """Yield the path of a file with this key and chain, and its password. The ssl module reads keys only from files.

    The file is in memory where Linux allows it. Otherwise it is a private temporary file with the key encrypted.
    """
    if _DESCRIPTORS.exists() and (descriptor := _create_memory_file()) is not None:
        with os.fdopen(descriptor, "wb") as memory:
            memory.write(pem.encode())
            memory.flush()
            yield str(_DESCRIPTORS / str(memory.fileno())), password
        return

    pem, password = _with_encrypted_key(pem, password)
    with tempfile.NamedTemporaryFile(prefix="identity-") as file:
        file.write(pem.encode())
        file.flush()
        yield file.name, password


def _create_memory_file() -> int | None:
    """Return the descriptor of a new file in memory, or None if the system has no such files."""
    try:
        if hasattr(os, "memfd_create"):
            return os.memfd_create("identity")
        # A Python built for an old glibc, such as the bundle's, lacks the function even if the host's glibc has it.
        import ctypes

        descriptor: int = ctypes.CDLL(None).memfd_create(b"identity", _MFD_CLOEXEC)
    except ImportError, AttributeError, OSError:
        return None
    return descriptor if descriptor >= 0 else None


def _with_encrypted_key(pem: str, password: str) -> tuple[str, str]:
    """Return the PEM text with only its first key, which OpenSSL uses, and the password that decrypts that key.

    An unencrypted key is encrypted with a random password that is never stored. Raises ValueError if it is corrupt.
    """
    match = _PRIVATE_KEY.search(pem)
    if match is None:
        raise ValueError("no private key found")
    key = match[0]
    if match[1] != "ENCRYPTED PRIVATE KEY" and "Proc-Type: 4,ENCRYPTED" not in key:
        password = os.urandom(32).hex()
        key = encrypt_private_key(key, password)
    return f"{key}\n{_PRIVATE_KEY.sub('', pem)}", password
