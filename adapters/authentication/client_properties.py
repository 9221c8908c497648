"""A Java `client.properties` file to `Security`. Keys that are not about security are ignored."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from ktui import old_names_of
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
    """Raises ConfigError that names the file, the line, the key and the reason, and never a secret."""
    entries, as_java = read_both_ways(path)
    security = replace(security_from(_values(entries, str(path))), reread=partial(read_security, path))
    if as_java is None or not isinstance(security.login, PasswordLogin):
        return security
    try:
        other = login_of(_values(as_java, str(path)))
    except ConfigError:
        return security
    if other == security.login or not isinstance(other, PasswordLogin):
        return security
    return replace(security, login=replace(security.login, other=other))


def security_of(text: str, what: str) -> Security:
    """The same from text; `what` names it in messages."""
    return security_from(_values(parse_properties(text, what), what))


def _values(entries: Mapping[str, PropertyEntry], what: str) -> PropertyValues:
    return PropertyValues(with_java_names(entries, what), what)


def security_from(properties: PropertyValues) -> Security:
    """The same from entries that were read."""
    protocol = properties.one_of("security.protocol", SecurityProtocol, SecurityProtocol.PLAINTEXT)
    return Security(
        protocol=protocol,
        login=login_of(properties) if protocol.has_sasl else None,
        tls=tls_of(properties) if protocol.has_tls else TlsSettings(reread=partial(tls_of, properties)),
    )


def read_rack(path: str | Path) -> str | None:
    """`client.rack`: where this client stands, so that brokers can offer a near replica to read from. ConfigError."""
    return PropertyValues(read_properties(path), str(path)).text("client.rack")


__getattr__ = old_names_of(__name__)
