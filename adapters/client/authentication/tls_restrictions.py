"""Reads and enforces the properties that restrict TLS: protocol versions, cipher suites and a revocation list."""

import re
import ssl
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.common.errors import ConfigError

_PROTOCOLS: Final = "ssl.enabled.protocols"
_CIPHERS: Final = "ssl.cipher.suites"
_CRL: Final = "ssl.crl.location"
_UNSUPPORTED: Final = ("ssl.curves.list", "ssl.sigalgs.list")
_TLS_1_2 = ssl.TLSVersion.TLSv1_2
_TLS_1_3 = ssl.TLSVersion.TLSv1_3
_VERSIONS: Final = {"TLSV1.2": _TLS_1_2, "TLSV1.3": _TLS_1_3}
_TLS_1_3_SUITES: Final = frozenset(
    {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
)


class TlsRestrictions(NamedTuple):
    """The limits on a TLS connection."""

    versions: frozenset[ssl.TLSVersion]
    ciphers: str
    """An OpenSSL cipher list, which applies only to TLS 1.2."""
    crl: str | None
    unenforced: tuple[tuple[str, str], ...]
    """Each property that Python cannot enforce, with the reason."""

    def apply(self, context: ssl.SSLContext, source: str) -> None:
        """Restrict a context that already has its CAs. Raises ConfigError, which names `source`."""
        if not self.versions:
            raise ConfigError(
                f"{source}: {_CIPHERS} has no suite for the enabled TLS version. Add one, or change {_PROTOCOLS}"
            )
        if len(self.versions) == 1:
            context.minimum_version = context.maximum_version = min(self.versions)
        if self.ciphers:
            context.set_ciphers(self.ciphers)
        if self.crl:
            _load_revocation_list(context, self.crl, f"{source}: {_CRL}")


def parse_restrictions(text_of: Callable[[str], str | None]) -> TlsRestrictions:
    """Build the restrictions from a function that returns a property's value."""
    unenforced = {key: "Python has no such setting" for key in _UNSUPPORTED if text_of(key)}
    names = _split((text_of(_PROTOCOLS) or "").upper())
    versions = {_VERSIONS[name] for name in names if name in _VERSIONS}
    if names and not versions:
        unenforced[_PROTOCOLS] = "ktui supports only TLSv1.2 and TLSv1.3"
    # In Java, ssl.protocol is the newest version that the client offers.
    is_capped = (text_of("ssl.protocol") or "").upper() == "TLSV1.2"
    versions = versions or ({_TLS_1_2} if is_capped else {_TLS_1_2, _TLS_1_3})
    suites = _split(text_of(_CIPHERS) or "")
    ciphers = _cipher_list(suites)
    modern = _TLS_1_3_SUITES.intersection(suites)
    if suites and not (ciphers or modern):
        unenforced[_CIPHERS] = "Python supports none of these suites"
    elif any(
        suite.startswith("TLS_") for suite in suites
    ):  # Unlike librdkafka's list, Java's covers TLS 1.3.
        versions &= {version for version, allowed in ((_TLS_1_2, ciphers), (_TLS_1_3, modern)) if allowed}
        if _TLS_1_3 in versions and modern != _TLS_1_3_SUITES:
            unenforced[_CIPHERS] = "Python can restrict the suites of TLS 1.2, but not those of TLS 1.3"
    return TlsRestrictions(frozenset(versions), ciphers, text_of(_CRL), tuple(unenforced.items()))


def _split(text: str) -> list[str]:
    return re.findall(r"[^\s,:]+", text)


def _cipher_list(suites: Sequence[str]) -> str:
    """Return the OpenSSL list for the TLS 1.2 suites, or an empty string if none is available."""
    names = [_openssl_name(suite) for suite in suites if suite not in _TLS_1_3_SUITES]
    if not names:
        return ""
    # A restriction must not turn off authentication or encryption.
    ciphers = ":".join((*names, "!aNULL", "!eNULL"))
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers(ciphers)
    except ssl.SSLError, ValueError:
        return ""
    return ciphers


def _openssl_name(suite: str) -> str:
    """Translate a suite's IANA name, which Java uses. Other text is returned unchanged."""
    exchange, is_iana, cipher = suite.removeprefix("TLS_").partition("_WITH_")
    if not is_iana:
        return suite
    cipher = cipher.replace("AES_", "AES").replace("_CBC", "").replace("POLY1305_SHA256", "POLY1305")
    return (cipher if exchange == "RSA" else f"{exchange}_{cipher}").replace("_", "-")


def _load_revocation_list(context: ssl.SSLContext, path: str, where: str) -> None:
    """Check servers' certificates against the lists in a PEM file, as librdkafka does. Raises ConfigError."""
    trusted = context.cert_store_stats()["x509"]
    advice = "Use a PEM file that contains only revocation lists"
    try:
        context.load_verify_locations(cafile=Path(path).expanduser())
    except ssl.SSLError, ValueError, RuntimeError:
        raise ConfigError(f"{where}: {path} has no revocation list. {advice}") from None
    except OSError as error:
        raise ConfigError(f"{where}: cannot read {path}: {error.strerror}") from None
    loaded = context.cert_store_stats()
    if loaded["x509"] > trusted or not loaded["crl"]:  # OpenSSL would trust a certificate from this file.
        raise ConfigError(f"{where}: {path} contains a certificate. {advice}")
    context.verify_flags |= ssl.VERIFY_CRL_CHECK_LEAF
