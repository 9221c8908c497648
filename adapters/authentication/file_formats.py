"""Recognizes files that are mistaken for client properties. Almost any text parses as Java properties."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

_SERVER_KEYS: Final = frozenset({
    "process.roles", "node.id", "broker.id", "log.dirs", "log.dir", "advertised.listeners",
    "inter.broker.listener.name", "security.inter.broker.protocol", "listener.security.protocol.map",
})  # fmt: skip
_PASTE: Final = "Use Java or librdkafka properties, or run ktui without options and paste the settings"
_FORMATS: Final = (
    (r"-----BEGIN ", "a PEM file", "Name it in ssl.truststore.location or ssl.keystore.location"),
    (
        r"[\w.]++\s*+\{",
        "a JAAS file",
        "Name it in KAFKA_OPTS, and set security.protocol in a properties file",
    ),
    (r"\{", "JSON", _PASTE),
    (r"<", "XML", "Use Java or librdkafka properties"),
    (r"\[", "TOML or INI", _PASTE),
    (r"[\w-]++: *+$|- ", "YAML", _PASTE),
    (r"(?:export )?[A-Z]++_[A-Z_]++=", "an environment file", _PASTE),
)
"""The start of a typical line in each format, the format's name, and what to do instead."""
_UNDOTTED_CLIENT_KEYS: Final = frozenset({"acks", "retries", "debug"})


def is_server_config(keys: Collection[str]) -> bool:
    """Return whether lowercase property names are those of a broker or controller."""
    return not _SERVER_KEYS.isdisjoint(keys) or ("zookeeper.connect" in keys and "listeners" in keys)


def misread_reason(text: str, keys: Collection[str]) -> str | None:
    """Explain why a file that yields PLAINTEXT was probably not meant to, or return None.

    `keys` are the file's lowercase property names. The result continues a sentence that starts with the file.
    """
    if "security.protocol" in keys:
        return None
    if is_server_config(keys):
        return "is a broker's configuration, not client properties. Use --server-config instead of -c"
    if "bootstrap.servers" not in keys:
        for pattern, name, advice in _FORMATS:
            if re.search(rf"^[ \t]*+(?:{pattern})", text, re.MULTILINE):
                return f"looks like {name}, which ktui does not read as client properties. {advice}"
    if any("sasl" in key or key.startswith("ssl.key") for key in keys):
        return "has credentials but no security.protocol. Set it to SASL_SSL, SASL_PLAINTEXT or SSL"
    if keys and not any("." in key or key in _UNDOTTED_CLIENT_KEYS for key in keys):
        return "has no Kafka client properties, such as security.protocol"
    return None
