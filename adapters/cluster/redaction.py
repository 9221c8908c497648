"""Masks sensitive config values, for sources that read configs directly from storage, including passwords."""

from typing import Final

from ktui.adapters.cluster.events import SENSITIVE

_SECRET_WORDS: Final = (
    "password", "secret", "jaas", "keystore", "truststore", "credential", "token", "private", "scram",
)  # fmt: skip
_KNOWN_BROKER_PREFIXES: Final = (
    "advertised.", "background.", "compression.", "connection", "controller.", "cordoned.", "delete.", "fetch.",
    "follower.", "group.", "leader.", "listener", "log.", "max.", "message.", "metadata.", "metric", "min.",
    "num.", "offset", "principal.", "producer.", "queued.", "quota", "remote.", "replica", "request.", "sasl.",
    "share.", "socket.", "ssl.", "transaction", "unclean.",
)  # fmt: skip
"""The prefixes of Kafka's own broker configs. Any other config could contain a secret."""


def is_sensitive(resource_type: str, name: str) -> bool:
    """Return whether a config holds a secret, or is a broker config that Kafka does not define, such as a plugin's."""
    lower = name.lower()
    if any(word in lower for word in _SECRET_WORDS):
        return True
    return resource_type == "broker" and not lower.startswith(_KNOWN_BROKER_PREFIXES)


def redact_value(resource_type: str, name: str, value: str | None) -> str | None:
    """Return SENSITIVE if the config is sensitive, otherwise its value. None, for a removed config, is unchanged."""
    return SENSITIVE if value is not None and is_sensitive(resource_type, name) else value
