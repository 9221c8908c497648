"""Extracts connection form values from pasted text: a client.properties file, its path, YAML or a command line.

Anything that does not belong in a form field is discarded.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.config_providers import (
    PLACEHOLDER,
    PROVIDERS,
    USUAL_ALIASES,
    ConfigProviders,
)
from ktui.adapters.client.authentication.file_formats import CREDENTIAL_KEYS, is_server_config
from ktui.adapters.client.authentication.security import PasswordLogin
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry
from ktui.adapters.common.text_files import read_text
from ktui.tui.connect.tool_credentials import tool_credentials

MAX_FILE_BYTES: Final = 1 << 20
"""The maximum size of a properties file."""
_SURROUNDING_CHARACTERS: Final = " \t\r\n\"'`“”[](){}<>,;"
_SETTING: Final = re.compile(
    r"""^[\s\-{,]*(?:export\s+|set\s+)?["']?(?P<name>[A-Za-z][\w.\-]*)["']?\s*(?:=|:(?=[\s"'\[]|$))\s*(?P<value>.*?),?\s*$"""
)
_ITEM: Final = re.compile(r"^\s*-\s+(?P<value>\S.*)$")
_COMMENT: Final = re.compile(r"(?:^|\s)#")
_OPTION: Final = re.compile(r"(?:^|\s)(?:--bootstrap-servers?|--broker-list|-b)[= ]\s*(?P<value>\S+)")
_BOOTSTRAP_SUFFIXES: Final = ("bootstrapservers", "bootstrapserver", "brokerlist", "brokers")
"""The endings of setting names that hold broker addresses, such as `spring.kafka.bootstrap-servers`, without
punctuation.
"""
_SECURITY_SETTING: Final = re.compile(r"(?:^|\.)(?P<name>(?:security\.protocol|(?:sasl|ssl)\.[\w.]+))$")
_MODULE: Final = re.compile(r"\b(?P<name>Plain|Scram)LoginModule\b")
_LINE_CONTINUATION: Final = re.compile(
    rf"(?m)(^[ \t]*(?:{'|'.join(map(re.escape, CREDENTIAL_KEYS))})[ \t]*=.*)|(?<!\\)((?:\\\\)*)\\(?:\r\n?|\n)"
)
"""A backslash that continues a line, in a properties file or in a shell. Credentials have no escapes."""
_HTTP_URL: Final = re.compile(r"^https?://(?P<place>[^/]+)/.*$")
_URL_CREDENTIALS: Final = re.compile(r"(?:^\W*+(?>(?P<web>https?://)?)|(?<=@)(?P<place>[^\s,;@]++))[^@]*@")
"""The credentials before an `@`, with any address that precedes them. A password may contain any address separator."""
_STORE_SETTINGS: Final = {
    "ca": ("ssl.ca.location", "ssl.truststore.location"),
    "truststore_password": ("ssl.truststore.password",),
    "certificate": ("ssl.keystore.location",),
    "alias": ("ssl.keystore.alias",),
    "keystore_password": ("ssl.keystore.password",),
    "key_password": ("ssl.key.password",),
    "protocols": ("ssl.enabled.protocols",),
    "ciphers": ("ssl.cipher.suites",),
    "crl": ("ssl.crl.location",),
}


class ConsentRequiredError(ConfigError):
    """Pasted settings use config providers. Their author chose both the files to read and where to send them."""

    def __init__(self, address: str, sources: list[str], resolve: Callable[[], Mapping[str, str]]) -> None:
        super().__init__("the settings use config providers, which ktui reads only after you confirm")
        self.address = address
        self.sources = sources
        self.resolve = resolve
        """A function that reads the sources and returns the form values. It raises ConfigError."""


def is_plain_address(text: str) -> bool:
    """Return whether the text is just an address or path, or part of one, and so cannot contain a secret."""
    is_one_line = len(text.splitlines()) <= 1
    has_settings = "=" in text or "@" in text or _SETTING.match(text) or _OPTION.search(text)
    return is_one_line and not has_settings


def existing_file(text: str) -> Path | None:
    """Return the path of the existing file that the text names, or None if there is no such file."""
    name = text.strip(_SURROUNDING_CHARACTERS).removeprefix("file://")
    if "/" not in name and "." not in name:
        return None
    try:
        file = Path(name).expanduser()
        return file if file.is_file() else None
    except OSError, RuntimeError, ValueError:
        return None


def looks_like_server_config(text: str) -> bool:
    """Return whether the text has the settings of a broker's server.properties."""
    names = {setting["name"].lower() for setting in map(_SETTING.match, text.splitlines()) if setting}
    return is_server_config(names) and "bootstrap.servers" not in names


def parse_connection_text(text: str) -> Mapping[str, str]:
    """Extract form values, by field key, from an address, a file path, settings or a command line.

    Raises ConfigError if a file cannot be read, the settings are invalid, or no broker address is found.
    Raises ConsentRequiredError instead of resolving a config provider.
    """
    if (file := existing_file(text)) is not None:
        content = read_text(file, largest=MAX_FILE_BYTES)
        values = _parse_settings(content)
        if "address" not in values:
            options = "--server-config" if looks_like_server_config(content) else "-b HOST:PORT -c"
            raise ConfigError(f"address: {file} has no bootstrap.servers. Use ktui {options} {file}")
        return values
    if (option := _OPTION.search(text)) is not None:
        return {"address": _normalize_addresses(option["value"])}
    values = _parse_settings(text)
    if values:
        return values
    if looks_like_server_config(text):
        raise ConfigError("the pasted text has no bootstrap.servers. Use ktui --server-config FILE")
    address = _normalize_addresses(text)
    if "=" in address or any(map(_SETTING.match, text.splitlines())):
        # The text may contain a password, which the address field would show.
        raise ConfigError("the pasted text has no broker addresses. Include the bootstrap.servers line")
    return {"address": address}


def _parse_settings(text: str) -> dict[str, str]:
    """Extract form values from properties, YAML or environment lines. The result is empty if none describes a
    cluster.
    """
    client: dict[str, str] = {}
    settings: dict[str, str] = {}
    lists: list[list[str]] = []
    is_list = False
    for line in _LINE_CONTINUATION.sub(r"\1\2", text).splitlines():
        setting = _SETTING.match(line)
        if setting is None:
            item = _ITEM.match(line) if is_list else None
            is_list = item is not None
            if item is not None:
                lists[-1] += _parse_brokers(item["value"])
            continue
        name = setting["name"]
        value = setting["value"].strip()
        settings[name.lower()] = _strip_quotes(value)
        is_list = False
        if re.sub(r"[^a-z]", "", name.lower()).endswith(_BOOTSTRAP_SUFFIXES):
            lists.append(_parse_brokers(value))
            is_list = not lists[-1]
        elif (security_match := _SECURITY_SETTING.search(name.lower())) is not None:
            client[security_match["name"]] = _strip_quotes(value)
    clusters = list({frozenset(brokers): ",".join(brokers) for brokers in lists if brokers}.values())
    if len(clusters) > 1:  # If the lists were merged, one cluster would get the other's password.
        raise ConfigError(
            f"address: found two clusters, {clusters[0]} and {clusters[1]}. Paste only one cluster's settings"
        )
    if client.keys().isdisjoint(("sasl.jaas.config", "sasl.username")):
        client = _with_tool_credentials(client, text)
    return _form_values(clusters[0] if clusters else "", client, _pasted_providers(settings, client))


def _with_tool_credentials(client: dict[str, str], text: str) -> dict[str, str]:
    """Add another tool's credentials if they are valid. The address is useful without them."""
    merged = client | tool_credentials(text)
    try:
        dict(_security_fields(merged))
    except ConfigError:
        return client
    return merged


def _pasted_providers(settings: Mapping[str, str], client: Mapping[str, str]) -> ConfigProviders:
    """Return the declared providers. An excerpt often lacks the declaration, so the usual aliases imply it."""
    declared = {name[name.index(PROVIDERS) :]: value for name, value in settings.items() if PROVIDERS in name}
    aliases = {match["alias"] for value in client.values() for match in PLACEHOLDER.finditer(value)}
    if not aliases.isdisjoint(USUAL_ALIASES):
        declared.setdefault(PROVIDERS, ",".join(USUAL_ALIASES))
    return ConfigProviders({name: PropertyEntry(value, 0) for name, value in declared.items()})


def _form_values(address: str, client: Mapping[str, str], providers: ConfigProviders) -> dict[str, str]:
    """Return the form values for the client settings. Raises ConsentRequiredError if they use a provider."""

    def resolve() -> dict[str, str]:
        resolved = {name: providers.resolve(value) for name, value in client.items()}
        return ({"address": address} if address else {}) | dict(_security_fields(resolved))

    try:
        sources = [f"{source} (for {name})" for name in client for source in providers.sources(client[name])]
    except ConfigError:  # An unsupported provider: read nothing, and let the user replace the placeholders.
        return _form_values(address, client, ConfigProviders({}))
    if sources:
        raise ConsentRequiredError(address, sources, resolve)
    return resolve()


def _parse_brokers(value: str) -> list[str]:
    """Return the broker addresses in a setting's value, ignoring a trailing YAML or shell comment."""
    return list(filter(None, _normalize_addresses(_COMMENT.split(value)[0]).split(",")))


def _security_fields(client: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the (field key, value) pairs for the certificates and credentials in the client settings."""
    for field, names in _STORE_SETTINGS.items():
        if value := next((client[name] for name in names if client.get(name)), ""):
            yield field, value
    sasl = {name: value for name, value in client.items() if name.startswith("sasl.")}
    if not sasl:
        return
    if (module := _MODULE.search(sasl.get("sasl.jaas.config", ""))) and "sasl.mechanism" not in sasl:
        # The cluster reports later which SCRAM mechanism it supports.
        sasl["sasl.mechanism"] = "PLAIN" if module["name"] == "Plain" else "SCRAM-SHA-512"
    escapes = str.maketrans({"\\": r"\\", "\n": r"\n", "\r": r"\r"})
    lines = "\n".join(f"{name}={value.translate(escapes)}" for name, value in sasl.items())
    try:
        credentials = parse_security(f"security.protocol=SASL_PLAINTEXT\n{lines}", "pasted text").login
    except ConfigError as error:  # Its line numbers refer to the generated text, not the pasted one.
        raise ConfigError(re.sub(r"line \d+: ", "", str(error), count=1)) from None
    if isinstance(credentials, PasswordLogin):
        yield "user", credentials.username
        yield "password", credentials.password.reveal()
        yield "mechanism", credentials.mechanism.value


def _strip_quotes(text: str) -> str:
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] and text[0] in "\"'" else text


def _normalize_addresses(text: str) -> str:
    """Reduce text to comma-separated addresses for `parse_addresses`: `ops:secret@b1:9092` becomes `b1:9092`."""
    without_credentials = _URL_CREDENTIALS.sub(
        lambda login: f"{login['place']}," if login["place"] else login["web"] or "", text
    )
    parts = re.split(r"[\s,;]+", without_credentials.replace("\\:", ":"))
    return ",".join(
        _HTTP_URL.sub(r"\g<place>", address) for part in parts if (address := _strip_punctuation(part))
    )


def _strip_punctuation(address: str) -> str:
    """Strip quotes and list brackets from an address, but keep the brackets of an IPv6 address such as `[::1]:9092`."""
    stripped = address.strip(_SURROUNDING_CHARACTERS)
    return f"[{stripped}" if "]:" in stripped and "[" not in stripped else stripped
