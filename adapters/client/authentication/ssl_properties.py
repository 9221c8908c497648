"""Parses the `ssl.*` properties of a client.properties file."""

from functools import partial
from typing import Final

from ktui.adapters.client.authentication.key_stores import (
    LoadedStore,
    StoreOptions,
    StorePurpose,
    normalize_pem,
    read_store,
    validate_pem,
)
from ktui.adapters.client.authentication.property_aliases import SYSTEM_CAS
from ktui.adapters.client.authentication.property_values import PropertyValues
from ktui.adapters.client.authentication.security import CONNECT_HOST_CHECK, REGISTRY_HOST_CHECK, TlsSettings
from ktui.adapters.client.authentication.tls_restrictions import parse_restrictions
from ktui.adapters.common.secret import Secret

_HOST_CHECK: Final = "ssl.endpoint.identification.algorithm"
_CHAIN: Final = "ssl.keystore.certificate.chain"
_KEY: Final = "ssl.keystore.key"
_TRUSTSTORE: Final = "ssl.truststore.location"
_PAIRS: Final = (
    (_CHAIN, _KEY),
    ("ssl.certificate.location", "ssl.key.location"),
    ("ssl.certificate.pem", "ssl.key.pem"),
)
"""The names of a certificate and its key, in Java and in librdkafka."""


def parse_tls_settings(properties: PropertyValues) -> TlsSettings:
    """Build the TLS settings from the `ssl.*` properties.

    Raises ConfigError if a property is invalid or a store cannot be read.
    """
    trusted = _load_trusted_certificates(properties)
    identity = _load_client_identity(properties, trusted)
    return TlsSettings(
        trusted=trusted,
        identity=identity.pem if identity else None,
        key_choice=identity.key_choice if identity else "",
        key_password=_password(properties, "ssl.key.password")
        or _password(properties, "ssl.keystore.password"),
        checks_host_name=_should_verify_host_name(properties),
        source=properties.what,
        reread=partial(reload_tls_settings, properties),
        restrictions=parse_restrictions(properties.text),
        disabled_host_checks=frozenset(
            filter(properties.is_empty, (REGISTRY_HOST_CHECK, CONNECT_HOST_CHECK))
        ),
    )


def reload_tls_settings(properties: PropertyValues) -> TlsSettings:
    """Build the TLS settings from the current content of the files that the properties name."""
    return parse_tls_settings(properties.with_current_files())


def _should_verify_host_name(properties: PropertyValues) -> bool:
    """Return whether host name verification is enabled. An empty algorithm disables it."""
    if properties.is_empty(_HOST_CHECK):
        return False
    algorithm = properties.text(_HOST_CHECK) or "https"
    if algorithm.lower() != "https":
        raise properties.error(_HOST_CHECK, f"must be https or empty, not {algorithm!r}")
    return True


def _load_trusted_certificates(properties: PropertyValues) -> str | None:
    """Return the inline CA certificates or the trust store as PEM, or None if neither is configured."""
    inline = properties.text("ssl.truststore.certificates")
    if inline is not None:
        return validate_pem(inline, properties.where("ssl.truststore.certificates"), StorePurpose.TRUST)
    if (properties.written_name(_TRUSTSTORE), properties.text(_TRUSTSTORE)) == SYSTEM_CAS:
        return None
    options = StoreOptions("ssl.truststore", partial(_password, properties, "ssl.truststore.password"))
    store = _read_store(properties, StorePurpose.TRUST, options)
    return store.pem.reveal() if store else None


def _load_client_identity(properties: PropertyValues, trusted: str | None) -> LoadedStore | None:
    """Return the client's private key and certificate chain as PEM, or None if they are not configured."""
    chain = properties.text(_CHAIN)
    key = properties.text(_KEY)
    if chain is None and key is None:
        options = StoreOptions(
            "ssl.keystore",
            partial(_password, properties, "ssl.keystore.password"),
            key_password=_password(properties, "ssl.key.password"),
            alias=properties.text("ssl.keystore.alias"),
            trusted=trusted,
        )
        return _read_store(properties, StorePurpose.IDENTITY, options)
    if chain is None or key is None:
        given = properties.written_name(_KEY if chain is None else _CHAIN)
        missing = next(name for pair in _PAIRS if given in pair for name in pair if name != given)
        raise properties.error(missing, f"required when {given} is set")
    key_pem = normalize_pem(key, properties.where(_KEY))
    return LoadedStore(Secret(key_pem + validate_pem(chain, properties.where(_CHAIN), StorePurpose.TRUST)))


def _read_store(properties: PropertyValues, role: StorePurpose, options: StoreOptions) -> LoadedStore | None:
    """Read the store at `<prefix>.location`, or return None if that property is not set."""
    key = f"{options.prefix}.location"
    location = properties.text(key)
    if location is None:
        return None
    return read_store(
        location, properties.where(key), role, options, properties.text(f"{options.prefix}.type")
    )


def _password(properties: PropertyValues, key: str) -> Secret | None:
    """Return a password property, or None if it is not set."""
    text = properties.text(key)
    return Secret(text) if text else None
