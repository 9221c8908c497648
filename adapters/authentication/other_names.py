"""Translates librdkafka's property names to Java's, and rejects settings with framework prefixes or in JSON or YAML."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry, plain_key, trimmed
from ktui.adapters.common.text_files import read_text

RENAMED: Final = {
    "sasl.mechanisms": "sasl.mechanism",
    "ssl.ca.location": "ssl.truststore.location",
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.pem": "ssl.keystore.key",
    "sasl.oauthbearer.client.id": "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
}
"""The Java name of each librdkafka property that differs only in name."""
FILES: Final = {
    "ssl.certificate.location": "ssl.keystore.certificate.chain",
    "ssl.key.location": "ssl.keystore.key",
}
"""The librdkafka properties that name a file, each with the Java property that takes the file's content."""
HOST_CHECK: Final = "ssl.endpoint.identification.algorithm"
_PROTOCOL: Final = "security.protocol"
_AS_PROTOCOL: Final = re.compile(r"security[._]protocol(?!\.map)")
"""The pattern of `security.protocol` within a longer key. It excludes a broker's listener map, which does not
apply to clients.
"""
_WITHOUT_ENCRYPTION: Final = re.compile(r"\W*PLAINTEXT\W*", re.IGNORECASE)
_AUTHORITY: Final = "ssl.ca.location"
_NAME_AND_PASSWORD: Final = ("sasl.username", "sasl.password")
_MODULES: Final = {"PLAIN": "plain.PlainLoginModule"}


def with_java_names(entries: Mapping[str, PropertyEntry], what: str) -> Mapping[str, PropertyEntry]:
    """Return the entries under Java's property names. `what` names the file in errors.

    Raises ConfigError if an entry is invalid, or if the security protocol is set under a misspelled key, which
    would silently disable encryption.
    """
    found = {
        plain_key(key): PropertyEntry(trimmed(entry.value), entry.line) for key, entry in entries.items()
    }

    def bad(key: str, reason: str) -> ConfigError:
        return ConfigError(f"{what}: line {found[key].line}: {key}: {reason}")

    stray = next(
        (
            key
            for key, entry in found.items()
            if _AS_PROTOCOL.search(key) and not _WITHOUT_ENCRYPTION.fullmatch(entry.value)
        ),
        None,
    )
    if stray is not None and _PROTOCOL not in found:
        raise bad(stray, f"property names must have no prefix, with one property per line: {_PROTOCOL}=…")
    java = dict(found)
    for name, entry in found.items():
        if name in FILES:
            try:
                entry = PropertyEntry(read_text(entry.value, otherwise="latin-1"), entry.line)
            except ConfigError as error:
                raise bad(name, str(error)) from None
        if (meant := RENAMED.get(name) or FILES.get(name)) is not None:
            del java[name]
            java.setdefault(meant, entry)
    if _AUTHORITY in found:
        java.setdefault("ssl.truststore.type", PropertyEntry("PEM", found[_AUTHORITY].line))
    if HOST_CHECK in java and java[HOST_CHECK].value.lower() == "none":
        java[HOST_CHECK] = PropertyEntry("", java[HOST_CHECK].line)
    join_login(java, bad)
    return java


def join_login(entries: dict[str, PropertyEntry], bad: Callable[[str, str], ConfigError]) -> None:
    """Replace librdkafka's `sasl.username` and `sasl.password` in `entries` with an equivalent `sasl.jaas.config`.

    `bad` builds the error to raise if only one of the two is set.
    """
    user, password = (entries.pop(name, None) for name in _NAME_AND_PASSWORD)
    if "sasl.jaas.config" in entries or (user is None and password is None):
        return
    if user is None or password is None:
        if not entries.get(_PROTOCOL, PropertyEntry("", 0)).value.upper().startswith("SASL"):
            return
        missing, given = _NAME_AND_PASSWORD if user is None else reversed(_NAME_AND_PASSWORD)
        raise bad(given, f"{missing} must also be set")
    mechanism = entries.get("sasl.mechanism", PropertyEntry("PLAIN", user.line))
    entries.setdefault("sasl.mechanism", mechanism)
    module = _MODULES.get(mechanism.value.upper(), "scram.ScramLoginModule")
    options = f'username="{_quoted(user.value)}" password="{_quoted(password.value)}"'
    text = f"org.apache.kafka.common.security.{module} required {options};"
    entries["sasl.jaas.config"] = PropertyEntry(text, password.line)


def _quoted(text: str) -> str:
    """Escape backslashes and double quotes for use in a quoted JAAS value."""
    return text.replace("\\", "\\\\").replace('"', '\\"')
