"""Recognizes files that are mistaken for client properties."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.common.java_properties import PropertyEntry, read_properties
lazy from ktui.adapters.common.other_formats import JAAS, PEM

_SERVER_KEYS: Final = frozenset({
    "process.roles", "node.id", "broker.id", "log.dirs", "log.dir", "advertised.listeners",
    "inter.broker.listener.name", "security.inter.broker.protocol", "listener.security.protocol.map",
})  # fmt: skip
_CLIENT_KEYS: Final = ("security.protocol", "bootstrap.servers")
CREDENTIAL_KEYS: Final = ("sasl.username", "sasl.password")
"""Only librdkafka has these properties, and its files have no escapes."""
_UNDOTTED_CLIENT_KEYS: Final = frozenset({"acks", "retries", "debug"})


def read_client_properties(path: str | Path) -> Mapping[str, PropertyEntry]:
    """Read the entries of a client's file. Raises ConfigError if it is unreadable or in another format."""
    return read_properties(path, known=_CLIENT_KEYS, literal=CREDENTIAL_KEYS, advise=_advice)


def _advice(format_name: str) -> str:
    if format_name == PEM:
        return "Name it in ssl.truststore.location or ssl.keystore.location"
    if format_name == JAAS:
        return "Name it in KAFKA_OPTS, and set security.protocol in a properties file"
    return "Use Java or librdkafka properties, or run ktui without options and paste the settings"


def is_server_config(keys: Collection[str]) -> bool:
    """Return whether lowercase property names are those of a broker or controller."""
    return not _SERVER_KEYS.isdisjoint(keys) or ("zookeeper.connect" in keys and "listeners" in keys)


def misread_reason(keys: Collection[str]) -> str | None:
    """Explain why a file that yields PLAINTEXT was probably not meant to, or return None.

    `keys` are the file's lowercase property names. The result continues a sentence that starts with the file.
    """
    if "security.protocol" in keys:
        return None
    if is_server_config(keys):
        return "is a broker's configuration, not client properties. Use --server-config instead of -c"
    if any("sasl" in key or key.startswith("ssl.key") for key in keys):
        return "has credentials but no security.protocol. Set it to SASL_SSL, SASL_PLAINTEXT or SSL"
    if keys and not any("." in key or key in _UNDOTTED_CLIENT_KEYS for key in keys):
        return "has no Kafka client properties, such as security.protocol"
    return None
