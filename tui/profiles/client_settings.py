"""Parses a profile's `client` table, which uses Java or librdkafka property names and refers to external secrets."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.authentication.property_aliases import (
    FILE_PROPERTIES,
    HOST_CHECK,
    JAVA_NAMES,
    KEYTAB,
    SYSTEM_CAS,
    merge_sasl_credentials,
)
from ktui.adapters.client.authentication.property_values import PropertyValues
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry
from ktui.adapters.common.text_files import read_pem_text
from ktui.tui.profiles.secret_sources import SOURCES, read_secret
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.toml_lines import find_setting_line
lazy from ktui.adapters.client.authentication.client_properties import security_from_properties
lazy from ktui.adapters.client.authentication.property_uses import classify_properties

SECRETS: Final = frozenset({
    "sasl.password", "sasl.jaas.config", "ssl.key.password", "ssl.keystore.password", "ssl.keystore.key",
    "ssl.key.pem", "ssl.truststore.password", "sasl.oauthbearer.client.secret",
    "sasl.oauthbearer.client.credentials.client.secret",
})  # fmt: skip
_SOURCED_SETTINGS: Final = SECRETS | {"sasl.username"}
"""The settings for which a nested table names the value's source and is not part of a dotted name."""
_MAX_DOTS: Final = 8


def parse_client_security(
    table: ConfigTable, *, takes_inline_secrets: bool, may_ask: bool = True
) -> Security:
    """Build the TLS and SASL settings from a `client` table, resolving its secrets.

    Raises ConfigError with the file, line and setting. The message never contains a secret.
    """
    entries: dict[str, PropertyEntry] = {}
    as_written: dict[str, PropertyEntry] = {}
    table = with_dotted_names(table)
    for name in table.values:
        _reject_inline_secret(table, name, takes_inline_secrets)
        value = _resolve_value(table, name, may_ask)
        java_name = JAVA_NAMES.get(name) or FILE_PROPERTIES.get(name) or name
        written = table.values[name]
        path = (
            str(table.resolve_path(written)) if name in FILE_PROPERTIES and isinstance(written, str) else None
        )
        entries[java_name] = as_written[name] = PropertyEntry(
            value, find_setting_line(table.text, (*table.path, name)) or 0, path, name=name
        )
        if name == "ssl.ca.location":
            entries["ssl.truststore.type"] = PropertyEntry("PEM", entries[java_name].line)
    merge_sasl_credentials(entries, table.error)
    security = security_from_properties(PropertyValues(entries, table.file))
    return replace(security, properties=classify_properties(as_written, supplies_brokers=False))


def secret_sources(table: ConfigTable) -> set[str]:
    """Return the kinds of secret source that the table uses: env, file, command or prompt."""
    values = with_dotted_names(table).values.values()
    return {kind for value in values if isinstance(value, dict) for kind in value}


def with_dotted_names(table: ConfigTable) -> ConfigTable:
    """Return the table with its nested tables flattened into dotted property names.

    TOML parses an unquoted `security.protocol = …` as a nested table, but users mean one name.
    """
    return replace(table, values=dict(_flatten("", table.values)))


def _flatten(prefix: str, values: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
    """Yield a (dotted name, value) pair for each setting in nested tables, leaving secret sources intact."""
    for key, value in values.items():
        name = f"{prefix}{key}"
        is_name = name in _SOURCED_SETTINGS or name.count(".") > _MAX_DOTS
        if isinstance(value, dict) and not is_name and not value.keys() & set(SOURCES):
            yield from _flatten(f"{name}.", value)
        else:
            yield name, value


def _reject_inline_secret(table: ConfigTable, name: str, takes_inline_secrets: bool) -> None:
    """Raise ConfigError if a secret is written directly in the file and `inline_secrets` is off."""
    if name in SECRETS and isinstance(table.values[name], str) and not takes_inline_secrets:
        raise table.error(
            name,
            'secrets cannot be stored in this file. Use { env = "NAME" }, { file = "PATH" }, { '
            "command = [...] } or { prompt = true }, or set inline_secrets = true at the top of the "
            "file",
        )


def _resolve_value(table: ConfigTable, name: str, can_prompt: bool) -> str:
    """Return a setting as the text of a Java property, resolving secret sources, file contents and relative paths."""
    value = table.values[name]
    if isinstance(value, dict):
        return read_secret(table, name, may_ask=can_prompt).reveal()
    if not isinstance(value, str | bool | int):
        raise table.error(name, "must be a string, a number or a boolean")
    text = str(value).lower() if isinstance(value, bool) else str(value)
    if name in FILE_PROPERTIES:
        return _read_referenced_file(table, name, text)
    normalize = _NORMALIZERS.get(name)
    if normalize is not None:
        return normalize(text)
    if (name.endswith(".location") and (name, text) != SYSTEM_CAS) or name == KEYTAB:
        return str(table.resolve_path(text))
    return text


def _read_referenced_file(table: ConfigTable, name: str, text: str) -> str:
    """Return the text of the file that a setting names. Raises ConfigError if it cannot be read."""
    try:
        return read_pem_text(table.resolve_path(text))
    except ConfigError as error:
        raise table.error(name, str(error)) from None


_NORMALIZERS: Final[Mapping[str, Callable[[str], str]]] = {
    "security.protocol": str.upper,
    HOST_CHECK: lambda text: "" if text.lower() == "none" else text,
}
