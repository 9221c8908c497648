"""Reads `Security` settings, including the `sasl.*` properties, from a Java `client.properties` file.

Properties unrelated to security are ignored.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from ktui.adapters.authentication.client_login import login_of
from ktui.adapters.authentication.client_stores import tls_of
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
    read_both_ways,
    read_properties,
)


def read_security(path: str | Path) -> Security:
    """Read the TLS and SASL settings from a client.properties file.

    Raises ConfigError with the file, line, key and reason. The message never contains a secret.
    """
    entries, as_java = read_both_ways(path)
    security = replace(security_from(_java_values(entries, str(path))), reread=partial(read_security, path))
    if as_java is None or not isinstance(security.login, PasswordLogin):
        return security
    try:
        other = login_of(_java_values(as_java, str(path)))
    except ConfigError:
        return security
    if other == security.login or not isinstance(other, PasswordLogin):
        return security
    return replace(security, login=replace(security.login, other=other))


def security_of(text: str, what: str) -> Security:
    """Parse TLS and SASL settings from properties text. `what` names the source in error messages."""
    return security_from(_java_values(parse_properties(text, what), what))


def _java_values(entries: Mapping[str, PropertyEntry], what: str) -> PropertyValues:
    """Translate the entries to Java's property names, and wrap them for typed access."""
    return PropertyValues(with_java_names(entries, what), what)


def security_from(properties: PropertyValues) -> Security:
    """Build the TLS and SASL settings from parsed properties. Raises ConfigError if they are invalid."""
    protocol = properties.one_of("security.protocol", SecurityProtocol, SecurityProtocol.PLAINTEXT)
    return Security(
        protocol=protocol,
        login=login_of(properties) if protocol.has_sasl else None,
        tls=tls_of(properties) if protocol.has_tls else TlsSettings(reread=partial(tls_of, properties)),
    )


def read_rack(path: str | Path) -> str | None:
    """Return the `client.rack` property of a file, or None if it is not set.

    Brokers use the rack to offer a nearby replica to fetch from. Raises ConfigError if the file cannot be read.
    """
    return PropertyValues(read_properties(path), str(path)).text("client.rack")
