"""Reads what a client properties file says besides its security settings: its brokers, and what to warn about."""

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.client_properties import kafka_opts_login
from ktui.adapters.client.authentication.config_providers import PLACEHOLDER, PROVIDERS, USUAL_ALIASES
from ktui.adapters.client.authentication.file_formats import misread_reason, read_client_properties
from ktui.adapters.client.authentication.jaas_file import kafka_opts_jaas_file
from ktui.adapters.client.authentication.property_aliases import FILE_PROPERTIES, with_java_names
from ktui.adapters.client.authentication.property_uses import PropertyUse, classify_properties
from ktui.adapters.client.authentication.property_values import PropertyValues
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import normalize_key
from ktui.adapters.common.text_files import is_read_once

_ADDRESS_KEYS: Final = ("bootstrap.servers", "metadata.broker.list", "bootstrap-servers")


class ClientFile:
    """A file that was given as client properties. Its keystores are not opened."""

    def __init__(self, path: str) -> None:
        """Read the file. Raises ConfigError if it is unreadable or invalid, or if reading would use it up."""
        if is_read_once(Path(path)):
            raise ConfigError(
                f"{path} can be read only once, so it cannot supply the brokers. Add -b HOST:PORT"
            )
        self._path = path
        self._written = read_client_properties(path)
        # Rename the key and certificate settings here, so that their files, which may be pipes, are not read.
        entries = {
            FILE_PROPERTIES.get(normalize_key(key), key): entry for key, entry in self._written.items()
        }
        self._entries = with_java_names(entries, path)
        self._properties = PropertyValues(self._entries, path)
        self._wrong_format_reason = misread_reason(self._entries)

    def bootstrap_servers(self) -> tuple[Address, ...]:
        """Return the brokers that the file names. Raises ConfigError with the reason if there are none."""
        if self._wrong_format_reason:
            raise ConfigError(f"{self._path} {self._wrong_format_reason}")
        for key in _ADDRESS_KEYS:
            if text := self._properties.text(key):
                return parse_addresses(text, self._properties.where(key))
        raise ConfigError(f"no cluster specified: {self._path} has no bootstrap.servers. Add -b HOST:PORT")

    def property_uses(self) -> tuple[PropertyUse, ...]:
        """Return the use of each property, or nothing for a file that is not a client's, which has its own note."""
        return () if self._wrong_format_reason else classify_properties(self._written)

    def notes(self) -> Iterator[str]:
        """Yield a message for each way in which the connection may differ from what the user expects."""
        if self._wrong_format_reason:
            yield f"Connecting with PLAINTEXT: {self._path} {self._wrong_format_reason}."
        if (module := kafka_opts_login(self._properties)) is not None:
            yield f"Authenticating as {module.principal}, from {kafka_opts_jaas_file()} (KAFKA_OPTS)."
        for key, entry in self._entries.items():
            aliases = {match["alias"] for match in PLACEHOLDER.finditer(entry.value)} & USUAL_ALIASES.keys()
            if aliases and PROVIDERS not in self._entries and key.startswith(("sasl.", "ssl.")):
                yield (
                    f"{self._properties.where(key)}: the ${{…}} placeholder is used as literal text. "
                    f"To resolve it, add {PROVIDERS}={','.join(sorted(aliases))}."
                )
