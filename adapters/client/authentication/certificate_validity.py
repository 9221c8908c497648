"""Reads the validity period of an X.509 certificate.

The ssl module reports it only for verified peers, never for the client's own certificate.
"""

import re
import ssl
from datetime import UTC, datetime
from typing import Final

from ktui.adapters.client.authentication.security import TlsSettings
from ktui.frozen import frozen
lazy from ktui.adapters.client.authentication.certificate_fields import read_certificate_fields

_DAY_S: Final = 86_400
_WARNING_WINDOW_S: Final = 30 * _DAY_S
_CRITICAL_WINDOW_S: Final = 7 * _DAY_S
_FINAL_FRACTION: Final = 0.25
_PEM_BLOCK: Final = re.compile(r"-{5}BEGIN CERTIFICATE-{5}.*?-{5}END CERTIFICATE-{5}", re.DOTALL)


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
        days = int(left_s // _DAY_S)
        hours = int(left_s // 3600)
        when = (
            f"{days} days" if days > 1 else f"{hours} hours" if hours > 1 else f"{int(left_s // 60)} minutes"
        )
        return f"expires in {when}, on {day}"


def parse_validity(certificate: bytes) -> CertificateValidity | None:
    """Return the validity period of a DER certificate, or None if it cannot be parsed."""
    fields = read_certificate_fields(certificate)
    return None if fields is None else CertificateValidity(fields.begins, fields.ends)


def peer_validity(tls: ssl.SSLObject) -> CertificateValidity | None:
    """Return the validity period of a connection's verified peer, or None if it sent no certificate."""
    if not (peer := tls.getpeercert()):
        return None
    return CertificateValidity(
        *(ssl.cert_time_to_seconds(str(peer[name])) for name in ("notBefore", "notAfter"))
    )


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
