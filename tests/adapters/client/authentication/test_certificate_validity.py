"""Certificate validity periods, with OpenSSL as the reference."""

import random
import ssl
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.certificate_validity import (
    CertificateValidity,
    client_certificate_validity,
    parse_validity,
)
from ktui.adapters.client.authentication.security import Security, SecurityProtocol, TlsSettings
from ktui.adapters.client.connections import reasons
from ktui.adapters.common.errors import ConnectStep, FailureKind
from ktui.adapters.common.secret import Secret
from ktui.adapters.live.advice import connection_advice
from ktui.adapters.live.diagnostics import ClientCertificateCheck

CERTIFICATES = sorted((Path(__file__).parents[3] / "support" / "certificates").glob("*.pem"))
CLIENT = CERTIFICATES[0].with_name("client.pem")
BEGIN = "-----BEGIN CERTIFICATE-----"
END = "-----END CERTIFICATE-----"
DAY = 86_400.0
NOW = 1_790_000_000.0


def first_certificate(path: Path) -> str:
    text = path.read_text()
    return text[text.index(BEGIN) : text.index(END) + len(END)]


@pytest.mark.parametrize("path", CERTIFICATES, ids=lambda path: path.stem)
def test_parsed_certificate_validity_dates_match_those_from_openssl(path: Path, tmp_path: Path) -> None:
    alone = tmp_path / "alone.pem"
    alone.write_text(first_certificate(path))
    read = ssl._ssl._test_decode_cert(str(alone))  # type: ignore[attr-defined]
    expected = CertificateValidity(*map(ssl.cert_time_to_seconds, (read["notBefore"], read["notAfter"])))
    assert parse_validity(ssl.PEM_cert_to_DER_cert(alone.read_text())) == expected
    settings = TlsSettings(identity=Secret(path.read_text()))
    assert client_certificate_validity(settings) == expected


@pytest.mark.slow
def test_parsing_a_corrupt_certificate_never_raises() -> None:
    """Truncated or altered data gives a validity period or None."""
    whole = ssl.PEM_cert_to_DER_cert(first_certificate(CERTIFICATES[0]))
    dice = random.Random(8)
    for _ in range(2_000):
        data = bytearray(whole[: dice.randrange(len(whole))])
        for _ in range(dice.randrange(4)):
            if data:
                data[dice.randrange(len(data))] = dice.randrange(256)
        parse_validity(bytes(data))
    assert parse_validity(b"") is None
    assert client_certificate_validity(TlsSettings()) is None
    assert client_certificate_validity(TlsSettings(identity=Secret(f"{BEGIN}\n?\n{END}"))) is None


@pytest.mark.parametrize(
    ("days", "left", "is_near"),
    [
        (365, 40, False),
        (365, 20, True),
        (90, 29, False),
        (90, 20, True),
        (1, 0.5, False),
        (1, 0.2, True),
        (9, -1, True),
    ],
)
def test_certificate_expiry_warning_period_is_shorter_for_short_lived_certificates(
    days: float, left: float, is_near: bool
) -> None:
    life = CertificateValidity(NOW - (days - left) * DAY, NOW + left * DAY)
    assert life.is_nearly_over(NOW) is is_near
    assert life.is_over(NOW) is (left < 0)


@pytest.mark.parametrize(
    ("days", "left", "is_urgent"), [(365, 8, False), (365, 6, True), (1, 0.2, False), (1, 0.05, True)]
)
def test_threshold_for_urgent_certificate_expiry_depends_on_the_certificate_lifetime(
    days: float, left: float, is_urgent: bool
) -> None:
    life = CertificateValidity(NOW - (days - left) * DAY, NOW + left * DAY)
    assert life.is_almost_over(NOW) is is_urgent


@pytest.mark.parametrize(
    ("left", "words"),
    [
        (4.9 * DAY, "expires in 4 days, on "),
        (1.5 * DAY, "expires in 36 hours, on "),
        (5_000, "expires in 83 minutes, on "),
        (-1, "expired on "),
        (None, "is not valid before 2026-"),
    ],
)
def test_time_until_certificate_expiry_is_shown_in_days_hours_or_minutes(
    left: float | None, words: str
) -> None:
    life = (
        CertificateValidity(NOW + DAY, NOW + 9 * DAY)
        if left is None
        else CertificateValidity(0.0, NOW + left)
    )
    assert life.describe(NOW).startswith(words)


def test_tls_error_explains_that_the_rejected_client_certificate_is_not_yet_valid(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Servers only report an unknown certificate."""
    security = Security(SecurityProtocol.SSL, tls=TlsSettings(identity=Secret(CLIENT.read_text())))
    monkeypatch.setattr(reasons.time, "time", lambda: 0.0)
    refused = ssl.SSLError()
    refused.reason = "SSLV3_ALERT_CERTIFICATE_UNKNOWN"
    step, (reason, cause) = reasons.describe_connect_error(refused, ConnectStep.TLS, security)
    assert reason.startswith("the server rejected the client certificate, which is not valid before 20")
    advice = connection_advice(step, FailureKind.CLIENT_CERTIFICATE, cause)
    assert advice.startswith("check this machine's clock, or use a certificate")
    life = client_certificate_validity(security.tls)
    assert life is not None
    assert not ClientCertificateCheck(life).is_ok
