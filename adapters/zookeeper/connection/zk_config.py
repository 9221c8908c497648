"""Reads ZooKeeper credentials from a file in the format of Kafka's `zookeeper-client.properties`.

Both the spelling of Kafka's `--zk-tls-config-file` (`zookeeper.ssl.keystore.location`, …) and ZooKeeper's own
(`zookeeper.ssl.keyStore.location`) are accepted. Digest authentication uses
`zookeeper.auth=digest:USER:PASSWORD`. For SASL, see `zk_sasl.py`.
"""

import ssl
from collections.abc import Callable, Mapping
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.jaas import LoginModule, format_jaas
from ktui.adapters.client.authentication.key_stores import StoreOptions, StorePurpose, read_store
from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.client.authentication.tls_restrictions import TlsRestrictions, parse_restrictions
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import (
    PropertyEntry,
    normalize_key,
    normalize_value,
    read_properties,
)
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.adapters.zookeeper.connection.zk_sasl import INLINE, ZkSasl, parse_zk_sasl, unusable_reason
from ktui.frozen import frozen
lazy from ktui.adapters.client.authentication.server_properties import ServerProperties
lazy from ktui.adapters.client.connections.config import ConnectionConfig

_TRUE: Final = frozenset({"true"})
_TRUST_STORE: Final = "zookeeper.ssl.truststore.location"
_KEY_STORE: Final = "zookeeper.ssl.keystore.location"
_KEY_PASSWORD: Final = "zookeeper.ssl.keystore.password"
_MAX_SECRET_BYTES: Final = 1 << 16
_REVOCATION_KEYS: Final = ("zookeeper.ssl.crl.enable", "zookeeper.ssl.ocsp.enable")


@frozen
class ZkTls:
    """The TLS settings for ZooKeeper. Without `trusted`, the system's CAs are used."""

    trusted: str | None = None
    """The path of the truststore: a PEM, JKS or PKCS12 file."""
    identity: str | None = None
    """The path of the keystore: a PEM, JKS or PKCS12 file."""
    key_password: Secret | None = None
    """The password of both the keystore and its key. ZooKeeper does not allow the two to differ."""
    checks_host_name: bool = True
    read_trust_password: Callable[[], Secret | None] = field(default=lambda: None, repr=False, compare=False)
    alias: str | None = None
    """The key to use if the keystore has several."""
    restrictions: TlsRestrictions | None = field(default=None, kw_only=True, repr=False, compare=False)

    def context(self) -> ssl.SSLContext:
        """Create a client SSL context. Raises ConfigError if a file cannot be used."""
        trusted = identity = None
        if self.trusted:
            options = StoreOptions("zookeeper.ssl.truststore", self.read_trust_password)
            trusted = read_store(self.trusted, _TRUST_STORE, StorePurpose.TRUST, options).pem.reveal()
        if self.identity:
            options = StoreOptions(
                "zookeeper.ssl.keystore",
                lambda: self.key_password,
                key_password=self.key_password,
                key_password_name=_KEY_PASSWORD,
                alias=self.alias,
                trusted=trusted,
            )
            identity = read_store(self.identity, _KEY_STORE, StorePurpose.IDENTITY, options).pem
        settings = TlsSettings(
            trusted=trusted,
            identity=identity,
            key_password=self.key_password,
            checks_host_name=self.checks_host_name,
            key_password_name=_KEY_PASSWORD,
            source=self.identity or self.trusted or "zookeeper.ssl",
            restrictions=self.restrictions,
        )
        return create_ssl_context(settings)


@frozen
class ZkConfig:
    """The authentication, TLS, timeout and tunnel settings for connecting to ZooKeeper."""

    digest: Secret | None = None
    """The USER:PASSWORD credentials for the digest scheme."""
    tls: ZkTls | None = None
    session_timeout_s: float = 10.0
    sasl: ZkSasl | None = None
    via: Tunnel | None = None
    """The tunnel to the servers, or None to connect directly."""


NO_ZK_CONFIG: Final = ZkConfig()


def load_zk_config(path: str | Path | None, via: Tunnel | None) -> ZkConfig:
    """Return the settings in the file at `path`, or the defaults without a path, with `via` as the tunnel.

    Raises ConfigError if the file is invalid.
    """
    return replace(read_zk_config(path) if path else NO_ZK_CONFIG, via=via)


def load_target_zk_config(target: ConnectionConfig) -> ZkConfig:
    """Return the settings from `--zk-config`, or else from `--server-config`. Raises ConfigError."""
    if target.zk_config or not target.server_config:
        return load_zk_config(target.zk_config, target.via)

    server = ServerProperties(target.server_config)
    entries = server.zookeeper_tls()
    module = server.zookeeper_login()
    if module is not None and unusable_reason(module) is None:
        entries[INLINE] = PropertyEntry(format_jaas(LoginModule("DigestLoginModule", module.options)), 0)
    return replace(_build_config(entries, server.path), via=target.via)


def read_zk_config(path: str | Path) -> ZkConfig:
    """Read ZooKeeper settings from a properties file. Raises ConfigError with the file, the key and the reason."""
    return _build_config(read_properties(path), str(path))


def _build_config(entries: Mapping[str, PropertyEntry], label: str) -> ZkConfig:
    """Build a `ZkConfig` from parsed properties. Raises ConfigError for invalid or unsupported settings."""
    properties = {
        _normalize_key(key): normalize_value(entry, f"{label}: line {entry.line}: {key}")
        for key, entry in entries.items()
    }
    for key in _REVOCATION_KEYS:
        if properties.get(key, "").lower() in _TRUE:
            raise ConfigError(f"{label}: {key}: ktui cannot fetch revocation data; remove this property")
    sasl = parse_zk_sasl(properties, label)
    return ZkConfig(
        _parse_digest(properties, label),
        _parse_tls(properties, label),
        _session_timeout_s(properties, label),
        sasl,
    )


def _normalize_key(key: str) -> str:
    """Return the key in lower case with the prefix `zookeeper.`, which ZooKeeper's own files may omit."""
    normalized = normalize_key(key)
    return normalized if normalized.startswith("zookeeper.") else f"zookeeper.{normalized}"


def _parse_digest(properties: Mapping[str, str], label: str) -> Secret | None:
    """Return the USER:PASSWORD in `zookeeper.auth`, or None if it is unset. Raises ConfigError if it is invalid."""
    text = properties.get("zookeeper.auth", "")
    if not text:
        return None
    scheme, _, credentials = text.partition(":")
    if scheme != "digest" or not all(credentials.partition(":")):
        raise ConfigError(
            f"{label}: zookeeper.auth: expected digest:USER:PASSWORD; other schemes are not supported"
        )
    return Secret(credentials)


def _parse_tls(properties: Mapping[str, str], label: str) -> ZkTls | None:
    """Return the TLS settings, or None if TLS is off. Raises ConfigError if the stores cannot be loaded."""
    enabled = properties.get("zookeeper.ssl.client.enable", properties.get("zookeeper.client.secure"))
    stores = [
        key for key in properties if key.startswith(("zookeeper.ssl.keystore.", "zookeeper.ssl.truststore."))
    ]
    if enabled is None and not stores:
        return None
    if enabled is not None and enabled.lower() not in _TRUE:
        return None
    tls = ZkTls(
        trusted=properties.get(_TRUST_STORE) or None,
        identity=properties.get(_KEY_STORE) or None,
        key_password=_store_password(properties, "keystore", label),
        checks_host_name=_checks_host_name(properties),
        read_trust_password=partial(_store_password, properties, "truststore", label),
        alias=properties.get("zookeeper.ssl.keystore.alias") or None,
        restrictions=parse_restrictions(partial(_ssl_property, properties)),
    )
    try:
        tls.context()
    except ConfigError as error:
        raise ConfigError(f"{label}: {error}") from None
    return tls


def _ssl_property(properties: Mapping[str, str], key: str) -> str | None:
    """Return a property under Kafka's name, such as `ssl.cipher.suites`, or under ZooKeeper's, `ssl.ciphersuites`."""
    joined = key.removeprefix("ssl.").replace(".", "")
    return properties.get(f"zookeeper.{key}") or properties.get(f"zookeeper.ssl.{joined}")


def _checks_host_name(properties: Mapping[str, str]) -> bool:
    """Return whether the properties leave TLS host name verification enabled."""
    algorithm = properties.get("zookeeper.ssl.endpoint.identification.algorithm", "https")
    return (
        bool(algorithm.strip())
        and properties.get("zookeeper.ssl.hostnameverification", "true").lower() in _TRUE
    )


def _store_password(properties: Mapping[str, str], store: str, label: str) -> Secret | None:
    """Return a store's password from the properties or from the file that they name, or None if there is none."""
    text = properties.get(f"zookeeper.ssl.{store}.password")
    path = properties.get(f"zookeeper.ssl.{store}.passwordpath")
    if text is None and path:
        try:
            text = read_text(path, largest=_MAX_SECRET_BYTES).strip("\n")
        except ConfigError as error:
            raise ConfigError(f"{label}: zookeeper.ssl.{store}.passwordPath: {error}") from None
    return Secret(text) if text else None


def _session_timeout_s(properties: Mapping[str, str], label: str) -> float:
    """Return the session timeout in seconds, or the default. Raises ConfigError unless it is from 1 to 300 s."""
    text = properties.get("zookeeper.session.timeout.ms")
    if text is None:
        return NO_ZK_CONFIG.session_timeout_s
    if not text.isascii() or not text.isdigit() or not 1_000 <= int(text) <= 300_000:
        raise ConfigError(
            f"{label}: zookeeper.session.timeout.ms: {text!r} is not a number from 1000 to 300000"
        )
    return int(text) / 1000
