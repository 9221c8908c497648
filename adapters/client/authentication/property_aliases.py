"""Translates librdkafka's property names to Java's, and rejects settings with framework prefixes or in JSON or YAML."""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from ktui.adapters.client.authentication.config_providers import ConfigProviders
from ktui.adapters.client.authentication.file_formats import CREDENTIAL_KEYS, is_server_config, misread_reason
from ktui.adapters.client.authentication.jaas import LoginModule, format_jaas
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry, java_trim, normalize_key
from ktui.adapters.common.text_files import read_pem_text

JAVA_NAMES: Final = {
    "sasl.mechanisms": "sasl.mechanism",
    "ssl.ca.location": "ssl.truststore.location",
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.pem": "ssl.keystore.key",
    "sasl.oauthbearer.client.id": "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
}
"""The Java name of each librdkafka property that differs only in name."""
FILE_PROPERTIES: Final = {
    "ssl.certificate.location": "ssl.keystore.certificate.chain",
    "ssl.key.location": "ssl.keystore.key",
}
"""The librdkafka properties that name a file, each with the Java property that takes the file's content."""
HOST_CHECK: Final = "ssl.endpoint.identification.algorithm"
_PROTOCOL: Final = "security.protocol"
_PROTOCOL_KEY_PATTERN: Final = re.compile(r"security[._]protocol(?!\.map)")
"""The pattern of `security.protocol` within a longer key. It excludes a broker's listener map, which does not
apply to clients.
"""
_PLAINTEXT_VALUE: Final = re.compile(r"\W*PLAINTEXT\W*", re.IGNORECASE)
_CA_LOCATION: Final = "ssl.ca.location"
SYSTEM_CAS: Final = (_CA_LOCATION, "probe")
"""The property and value with which librdkafka uses the system's CAs."""
KEYTAB: Final = "sasl.kerberos.keytab"
_PRINCIPAL: Final = "sasl.kerberos.principal"
_SERVICE: Final = "sasl.kerberos.service.name"
_MODULES: Final = {"PLAIN": "plain.PlainLoginModule"}


def with_java_names(entries: Mapping[str, PropertyEntry], what: str) -> Mapping[str, PropertyEntry]:
    """Return the entries under Java's property names. `what` names the file in errors.

    Raises ConfigError if an entry is invalid, or if the security protocol is set under a misspelled key, which
    would silently disable encryption.
    """
    normalized = {
        normalize_key(key): PropertyEntry(java_trim(entry.value), entry.line)
        for key, entry in entries.items()
    }

    def bad(key: str, reason: str) -> ConfigError:
        return ConfigError(f"{what}: line {normalized[key].line}: {key}: {reason}")

    _reject_misnamed_protocol(normalized, what, bad)
    java = dict(normalized)
    for name, entry in normalized.items():
        if name in FILE_PROPERTIES:
            try:
                path = ConfigProviders(normalized).resolve(entry.value)
                entry = PropertyEntry(read_pem_text(path), entry.line, path)
            except ConfigError as error:
                raise bad(name, str(error)) from None
        if (java_name := JAVA_NAMES.get(name) or FILE_PROPERTIES.get(name)) is not None:
            del java[name]
            java.setdefault(java_name, replace(entry, name=name))
    if _CA_LOCATION in normalized:
        java.setdefault("ssl.truststore.type", PropertyEntry("PEM", normalized[_CA_LOCATION].line))
    if HOST_CHECK in java and java[HOST_CHECK].value.lower() == "none":
        java[HOST_CHECK] = PropertyEntry("", java[HOST_CHECK].line)
    merge_sasl_credentials(java, bad)
    if (
        "sasl.mechanisms" in normalized
        and java["sasl.mechanism"].value.upper() == "GSSAPI"
        and "sasl.jaas.config" not in java
    ):
        java.setdefault(_SERVICE, PropertyEntry("kafka", 0))
    return java


def _reject_misnamed_protocol(
    entries: Mapping[str, PropertyEntry], what: str, bad: Callable[[str, str], ConfigError]
) -> None:
    """Raise ConfigError if a protocol other than PLAINTEXT is set only under a longer key."""
    if _PROTOCOL in entries:
        return
    for key, entry in entries.items():
        if _PROTOCOL_KEY_PATTERN.search(key) and not _PLAINTEXT_VALUE.fullmatch(entry.value):
            if is_server_config(entries):  # The key belongs to a plugin, such as a metrics reporter.
                raise ConfigError(f"{what} {misread_reason(entries)}")
            advice = f"Write each property on its own line, as in {_PROTOCOL}=…"
            raise bad(key, f"property names must have no prefix. {advice}")


def merge_sasl_credentials(entries: dict[str, PropertyEntry], bad: Callable[[str, str], ConfigError]) -> None:
    """Replace librdkafka's password or Kerberos settings in `entries` with an equivalent `sasl.jaas.config`.

    `bad` builds the error to raise if only one of `sasl.username` and `sasl.password` is set.
    """
    user, password = (entries.pop(name, None) for name in CREDENTIAL_KEYS)
    if "sasl.jaas.config" in entries:
        return
    if user is None and password is None:
        _merge_kerberos_settings(entries)
        return
    is_used = entries.get(_PROTOCOL, PropertyEntry("", 0)).value.upper().startswith(("SASL", "${"))
    if user is None or password is None:
        if not is_used:
            return
        missing, given = CREDENTIAL_KEYS if user is None else reversed(CREDENTIAL_KEYS)
        raise bad(given, f"{missing} must also be set")
    mechanism = entries.get("sasl.mechanism", PropertyEntry("PLAIN", user.line))
    entries.setdefault("sasl.mechanism", mechanism)
    module = _MODULES.get(mechanism.value.upper(), "scram.ScramLoginModule")
    providers = ConfigProviders(entries if is_used else {})
    options = {}
    for name, entry in (("username", user), ("password", password)):
        try:  # Resolve first, so that quotes in a secret are escaped.
            options[name] = providers.resolve(entry.value)
        except ConfigError as error:
            raise bad(f"sasl.{name}", str(error)) from None
    login_module = LoginModule(f"org.apache.kafka.common.security.{module}", options)
    entries["sasl.jaas.config"] = PropertyEntry(
        format_jaas(login_module), password.line, name=" and ".join(CREDENTIAL_KEYS)
    )


def _merge_kerberos_settings(entries: dict[str, PropertyEntry]) -> None:
    """Translate librdkafka's keytab and principal, with its defaults. Without a keytab, it uses the current ticket."""
    keytab = entries.get(KEYTAB)
    principal = entries.get(_PRINCIPAL)
    given = keytab or principal
    if (
        given is None
        or entries.setdefault("sasl.mechanism", PropertyEntry("GSSAPI", 0)).value.upper() != "GSSAPI"
    ):
        return
    options = {"useKeyTab": "true", "keyTab": keytab.value} if keytab else {"useTicketCache": "true"}
    if keytab and principal:
        options["principal"] = principal.value
    entries.setdefault(_SERVICE, PropertyEntry("kafka", 0))
    entries["sasl.jaas.config"] = PropertyEntry(
        format_jaas(LoginModule("Krb5LoginModule", options)),
        given.line,
        name=KEYTAB if keytab else _PRINCIPAL,
    )
