"""Reads the fields of an X.509 certificate with `cryptography`, which loads on first use."""

import warnings
from functools import lru_cache
from typing import NamedTuple

lazy from cryptography import x509
lazy from cryptography.x509.oid import ExtendedKeyUsageOID


class CertificateFields(NamedTuple):
    """The encoded names of a certificate, its validity in epoch seconds, and whether clients may use it."""

    issuer: bytes
    subject: bytes
    begins: float
    ends: float
    allows_clients: bool


@lru_cache(maxsize=64)
def read_certificate_fields(der: bytes) -> CertificateFields | None:
    """Return the fields of a DER certificate, or None if it cannot be parsed."""
    # Old CAs break rules that OpenSSL does not enforce, and a user cannot change them.
    warnings.filterwarnings("ignore", module=__name__)
    client_usages = {ExtendedKeyUsageOID.CLIENT_AUTH, ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE}
    try:
        parsed = x509.load_der_x509_certificate(der)
        usages = [one.value for one in parsed.extensions if isinstance(one.value, x509.ExtendedKeyUsage)]
        return CertificateFields(
            parsed.issuer.public_bytes(),
            parsed.subject.public_bytes(),
            parsed.not_valid_before_utc.timestamp(),
            parsed.not_valid_after_utc.timestamp(),
            not any(client_usages.isdisjoint(usage) for usage in usages),
        )
    except (
        ValueError,
        TypeError,
        x509.InvalidVersion,
        x509.DuplicateExtension,
        x509.UnsupportedGeneralNameType,
    ):
        return None
