"""Reads the validity period of an X.509 certificate.

The ssl module reports it only for verified peers, never for the client's own certificate.
"""

from __future__ import annotations

import re
import ssl
from datetime import UTC, datetime
from typing import Final

from ktui.adapters.authentication.der import Element, parse_der
from ktui.adapters.authentication.security import TlsSettings
from ktui.frozen import frozen

_DAY_S: Final = 86_400
_WARNING_WINDOW_S: Final = 30 * _DAY_S
_CRITICAL_WINDOW_S: Final = 7 * _DAY_S
_FINAL_FRACTION: Final = 0.25
_PEM_BLOCK: Final = re.compile(r"-{5}BEGIN CERTIFICATE-{5}.*?-{5}END CERTIFICATE-{5}", re.DOTALL)
_VERSION: Final = 0xA0
_TIME_FORMATS: Final = {0x17: "%y%m%d%H%M%SZ", 0x18: "%Y%m%d%H%M%SZ"}
"""The formats of UTCTime and GeneralizedTime by ASN.1 tag (RFC 5280, 4.1.2.5)."""


@frozen
class CertificateValidity:
    """The validity period of a certificate, with both bounds in seconds since the epoch."""

    begins: float
    ends: float

    def is_over(self, now: float) -> bool:
        """Return whether the certificate has expired."""
        return now > self.ends

    def is_early(self, now: float) -> bool:
        """Return whether the certificate is not valid yet."""
        return now < self.begins

    def is_good(self, now: float) -> bool:
        """Return whether the certificate is valid at the given time."""
        return self.begins <= now <= self.ends

    def is_nearly_over(self, now: float) -> bool:
        """Return whether the certificate expires within 30 days and is in the last quarter of its validity period.

        The second condition matters because many certificates are renewed every day or every few weeks.
        """
        return self.ends - now < min(_WARNING_WINDOW_S, (self.ends - self.begins) * _FINAL_FRACTION)

    def is_almost_over(self, now: float) -> bool:
        """Return whether the certificate expires within 7 days and within 7/30 of a quarter of its validity period."""
        return self.ends - now < min(
            _CRITICAL_WINDOW_S,
            (self.ends - self.begins) * _FINAL_FRACTION * _CRITICAL_WINDOW_S / _WARNING_WINDOW_S,
        )

    def describe(self, now: float) -> str:
        """Return a phrase such as `expires in 4 days, on 2026-11-29`, `expired on …` or `is not valid before …`."""
        if self.is_early(now):
            return f"is not valid before {datetime.fromtimestamp(self.begins, UTC).date().isoformat()}"
        day = datetime.fromtimestamp(self.ends, UTC).date().isoformat()
        if self.is_over(now):
            return f"expired on {day}"
        left_s = self.ends - now
        days, hours = int(left_s // _DAY_S), int(left_s // 3600)
        when = (
            f"{days} days" if days > 1 else f"{hours} hours" if hours > 1 else f"{int(left_s // 60)} minutes"
        )
        return f"expires in {when}, on {day}"


def parse_validity(certificate: bytes) -> CertificateValidity | None:
    """Return the validity period of a DER certificate, or None if it cannot be parsed.

    Certificate and TBSCertificate are sequences. Validity is the fourth field of TBSCertificate, or the fifth
    if the version is present (RFC 5280, 4.1).
    """
    try:
        fields = parse_der(certificate)[0]
        validity = fields[4 if fields[0].tag == _VERSION else 3]
        return CertificateValidity(_read_time(validity[0]), _read_time(validity[1]))
    except (ValueError, KeyError):
        return None


def client_certificate_validity(settings: TlsSettings) -> CertificateValidity | None:
    """Return the validity period of the first certificate in the client's chain, or None if it is missing or
    unreadable.
    """
    if settings.identity is None:
        return None
    block = _PEM_BLOCK.search(settings.identity.reveal())
    try:
        return parse_validity(ssl.PEM_cert_to_DER_cert(block[0])) if block else None
    except ValueError:
        return None


def _read_time(element: Element) -> float:
    """Return a UTCTime or GeneralizedTime in epoch seconds. Raises KeyError or ValueError for anything else."""
    parsed = datetime.strptime(element.octets().decode("ascii"), _TIME_FORMATS[element.tag]).replace(
        tzinfo=UTC
    )
    return parsed.timestamp()
