"""Reads `Security` settings, including the `sasl.*` properties, from a Java `client.properties` file.

Properties unrelated to security are ignored.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from ktui.adapters.authentication.client_login import parse_sasl_login
from ktui.adapters.authentication.client_stores import parse_tls_settings
from ktui.adapters.authentication.other_names import with_java_names
from ktui.adapters.authentication.property_values import PropertyValues
from ktui.adapters.authentication.security import (
    PasswordLogin,
    Security,
    SecurityProtocol,
    TlsSettings,
)
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import (
    PropertyEntry,
    parse_properties,
    read_properties,
    read_properties_variants,
)


def read_security(path: str | Path) -> Security:
    """Read the TLS and SASL settings from a client.properties file.

    Raises ConfigError with the file, line, key and reason. The message never contains a secret.
    """
    entries, as_java = read_properties_variants(path)
    security = replace(
        security_from_properties(_java_values(entries, str(path))), reread=partial(read_security, path)
    )
    if as_java is None or not isinstance(security.login, PasswordLogin):
        return security
    try:
        other = parse_sasl_login(_java_values(as_java, str(path)))
    except ConfigError:
        return security
    if other == security.login or not isinstance(other, PasswordLogin):
        return security
    return replace(security, login=replace(security.login, other=other))


def parse_security(text: str, what: str) -> Security:
    """Parse TLS and SASL settings from properties text. `what` names the source in error messages."""
    return security_from_properties(_java_values(parse_properties(text, what), what))


def _java_values(entries: Mapping[str, PropertyEntry], what: str) -> PropertyValues:
    """Translate the entries to Java's property names, and wrap them for typed access."""
    return PropertyValues(with_java_names(entries, what), what)


def security_from_properties(properties: PropertyValues) -> Security:
    """Build the TLS and SASL settings from parsed properties. Raises ConfigError if they are invalid."""
    protocol = properties.one_of("security.protocol", SecurityProtocol, SecurityProtocol.PLAINTEXT)
    return Security(
        protocol=protocol,
        login=parse_sasl_login(properties) if protocol.has_sasl else None,
        tls=parse_tls_settings(properties)
        if protocol.has_tls
        else TlsSettings(reread=partial(parse_tls_settings, properties)),
    )


def read_rack(path: str | Path) -> str | None:
    """Return the `client.rack` property of a file, or None if it is not set.

    Brokers use the rack to offer a nearby replica to fetch from. Raises ConfigError if the file cannot be read.
    """
    return PropertyValues(read_properties(path), str(path)).text("client.rack")
