"""Derives client settings from a broker's `server.properties`: those with which the broker reaches its peers.

Source: Kafka's `KafkaConfig`, `ChannelBuilders` and `JaasContext`.
"""

import os
import re
import socket
import stat
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.client_properties import login_module_name, security_from_properties
from ktui.adapters.client.authentication.config_providers import PROVIDERS
from ktui.adapters.client.authentication.file_formats import is_server_config
from ktui.adapters.client.authentication.jaas import LoginModule, format_jaas
from ktui.adapters.client.authentication.jaas_file import (
    LOGIN_CONFIG,
    kafka_opts_jaas_file,
    read_login_module,
    system_properties,
)
from ktui.adapters.client.authentication.key_stores import StorePasswordError
from ktui.adapters.client.authentication.property_values import PropertyValues
from ktui.adapters.client.authentication.security import Security, SecurityProtocol
from ktui.adapters.common.addresses import Address, parse_addresses, split_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import (
    PropertyEntry,
    normalize_key,
    read_broker_properties,
)

_JAAS: Final = "sasl.jaas.config"
_PROTOCOL_MAP: Final = "listener.security.protocol.map"
_CONTROLLER_LISTENERS: Final = "controller.listener.names"
_WILDCARD_HOSTS: Final = ("", "0.0.0.0", "[::]")
_USUAL_JAAS_FILE: Final = "kafka_server_jaas.conf"
"""The name in Kafka's documentation. An operator's shell rarely has the `KAFKA_OPTS` of the broker's service."""
_USUAL_DIRECTORIES: Final = (
    "/etc/kafka", "/etc/kafka/conf", "/opt/kafka/config", "/usr/local/kafka/config", "/opt/bitnami/kafka/config",
)  # fmt: skip
_GENERATED_FILES: Final = {
    "/etc/kafka/kafka.properties": "/etc/kafka",
    "/tmp/strimzi.properties": "/opt/kafka/config",
}
"""The files that Confluent's and Strimzi's images run, each with the directory that then holds only samples."""
_USE_CLIENT_FILE: Final = (
    "Leave the broker's file as it is. Instead of --server-config, use -b with a client listener and -c FILE"
)
_HOME_VARIABLES: Final = {"KAFKA_HOME": "config", "CONFLUENT_HOME": "etc/kafka"}


def find_server_configs() -> list[str]:
    """Return the paths of broker configurations in the usual places. A `server.properties` is not read."""
    generated = {path: sample for path, sample in _GENERATED_FILES.items() if _is_generated_config(path)}
    homes = [
        f"{os.environ[name]}/{inside}" for name, inside in _HOME_VARIABLES.items() if os.environ.get(name)
    ]
    samples = set(map(os.path.realpath, generated.values()))
    paths = (
        f"{directory}/{name}"
        for directory in (*homes, *_USUAL_DIRECTORIES)
        if os.path.realpath(directory) not in samples
        for name in ("server.properties", "kraft/server.properties")
    )
    return list(
        {os.path.realpath(path): path for path in (*generated, *filter(os.path.isfile, paths))}.values()
    )


def _is_generated_config(path: str) -> bool:
    """Return whether a file configures a broker and belongs to this user or root. Anyone can write to /tmp."""
    try:
        status = os.lstat(path)
        is_trusted = stat.S_ISREG(status.st_mode) and status.st_uid in (0, os.geteuid())
        return is_trusted and is_server_config([*map(normalize_key, read_broker_properties(path))])
    except OSError, ConfigError:
        return False


class _BrokerValues(PropertyValues):
    """A broker's settings as client properties. Errors never advise an edit, which could break the broker."""

    def __init__(
        self, entries: Mapping[str, PropertyEntry], path: str, in_file: Mapping[str, PropertyEntry]
    ) -> None:
        """`in_file` has the same entries under their full names, with any listener prefix."""
        super().__init__(entries, path)
        self._names = {entry.line: key for key, entry in in_file.items()}

    def where(self, key: str) -> str:
        entry = self._entries.get(key)
        if entry is None or entry.line not in self._names:
            return super().where(key)
        return f"{self.what}: line {entry.line}: {self._names[entry.line]}"

    def error(self, key: str, reason: str) -> ConfigError:
        return super().error(key, f"{reason}. {_USE_CLIENT_FILE}")

    def advised_error(self, key: str, problem: str, advice: str) -> ConfigError:
        return self.error(key, problem)

    def security(self) -> Security:
        """Return the TLS and SASL settings. Raises ConfigError."""
        try:
            return security_from_properties(self)
        except StorePasswordError as error:
            if self.text(error.setting):
                raise
            if self.text(generator := f"{error.setting}.generator"):
                raise self.error(generator, "ktui cannot run password generators") from None
            raise self.error(error.setting, "not in the file, so the store cannot be opened") from None


class ServerProperties:
    """The configuration of a broker or controller. Every method raises ConfigError if a setting is unusable."""

    def __init__(self, path: str) -> None:
        entries = read_broker_properties(path)
        self.path = path
        self._entries = {normalize_key(key): entry for key, entry in entries.items()}
        self._values = _BrokerValues(self._entries, path, self._entries)
        if not is_server_config(self._entries):
            raise ConfigError(
                f"{path} is not a broker's configuration: it has no node.id, broker.id or log.dirs. "
                "For client properties, use -c"
            )
        self._roles = [role.lower() for role in self._list("process.roles")]
        self._is_migrating = self._values.flag("zookeeper.metadata.migration.enable")

    def broker_addresses(self) -> tuple[Address, ...]:
        """Return the inter-broker listener's advertised address, which its certificate and principal are for."""
        if self._roles == ["controller"]:
            raise ConfigError(
                f"{self.path} configures only a controller, so it names no broker. Add -b HOST:PORT, and -c FILE "
                "if the brokers need other credentials"
            )
        listener = self._broker_listener()
        for key in ("advertised.listeners", "listeners"):
            for name, _, address in (endpoint.partition("://") for endpoint in self._list(key)):
                if name.upper() == listener:
                    host, _, port = address.rpartition(":")
                    return self._local_address(host, port, key)
        if self._list("listeners") or listener != "PLAINTEXT":
            raise self._values.error("listeners", f"the inter-broker listener {listener} is missing")
        text = self._values.text  # These settings predate listeners, and were removed in Kafka 3.0.
        host = text("advertised.host.name") or text("host.name") or ""
        return self._local_address(host, text("advertised.port") or text("port") or "9092", "port")

    def controller_addresses(self) -> tuple[Address, ...]:
        """Return the addresses of the KRaft controllers, if the node uses any."""
        for key in ("controller.quorum.bootstrap.servers", "controller.quorum.voters"):
            if (self._roles or self._is_migrating) and (voters := self._list(key)):
                addresses = ",".join(voter.rpartition("@")[2] for voter in voters)
                return parse_addresses(addresses, self._values.where(key))
        return ()

    def zookeeper(self) -> str | None:
        """Return the ZooKeeper connect string, unless it is only left over from a migration."""
        return self._values.text("zookeeper.connect") if self._is_migrating or not self._roles else None

    def broker_security(self) -> Security:
        """Return the settings with which the node connects to brokers."""
        entries = self._client_entries(self._broker_listener(), "sasl.mechanism.inter.broker.protocol")
        if (
            _BrokerValues(entries, self.path, self._entries).text("ssl.client.auth") or "none"
        ).lower() == "none":
            # The broker's private key is not needed, and the user may not be allowed to read it.
            entries = {key: entry for key, entry in entries.items() if not key.startswith("ssl.key")}
        security = _BrokerValues(entries, self.path, self._entries).security()
        return replace(security, reread=lambda: ServerProperties(self.path).broker_security())

    def controller_security(self) -> Security:
        """Return the settings with which the node connects to controllers."""
        listener = next(iter(self._list(_CONTROLLER_LISTENERS)), "CONTROLLER").upper()
        entries = self._client_entries(listener, "sasl.mechanism.controller.protocol")
        security = _BrokerValues(entries, self.path, self._entries).security()
        return replace(security, reread=lambda: ServerProperties(self.path).controller_security())

    def zookeeper_tls(self) -> dict[str, PropertyEntry]:
        """Return the resolved `zookeeper.ssl.*` properties, or nothing if TLS to ZooKeeper is off."""
        if not self._values.flag("zookeeper.ssl.client.enable"):
            return {}
        return {
            key: replace(entry, value=self._values.text(key) or "")
            for key, entry in self._entries.items()
            if key.startswith("zookeeper.ssl.")
        }

    def zookeeper_login(self) -> LoginModule | None:
        """Return the login module with which the node authenticates to ZooKeeper, or None."""
        file = self._jaas_file()
        defined = system_properties()
        if file is None or defined.get("zookeeper.sasl.client", "").lower() == "false":
            return None
        return read_login_module(file, [defined.get("zookeeper.sasl.clientconfig", "Client")])

    def _list(self, key: str) -> list[str]:
        return split_addresses(self._values.text(key) or "")

    def _local_address(self, host: str, port: str, key: str) -> tuple[Address, ...]:
        host = socket.getfqdn() if host in _WILDCARD_HOSTS else host
        return parse_addresses(f"{host}:{port}", self._values.where(key))

    def _broker_listener(self) -> str:
        name = self._values.text("inter.broker.listener.name")
        return (name or self._values.text("security.inter.broker.protocol") or "PLAINTEXT").upper()

    def _protocol(self, listener: str) -> SecurityProtocol:
        """Return a listener's security protocol. Without a map, a controller listener defaults to PLAINTEXT."""
        text = (self._values.text(_PROTOCOL_MAP) or "").upper()
        name = dict(re.findall(r"([^\s,:]+)\s*:\s*(\w+)", text)).get(listener, listener)
        if name in SecurityProtocol.__members__:
            return SecurityProtocol(name)
        if not text and listener in map(str.upper, self._list(_CONTROLLER_LISTENERS)):
            return SecurityProtocol.PLAINTEXT
        raise self._values.error(_PROTOCOL_MAP, f"the listener {listener} has no valid security protocol")

    def _client_entries(self, listener: str, mechanism_key: str) -> dict[str, PropertyEntry]:
        """Return a listener's settings as client properties. The longest prefix wins."""
        protocol = self._protocol(listener)
        mechanism = (self._values.text(mechanism_key) or "GSSAPI").upper()
        listener_prefix = f"listener.name.{listener.lower()}."
        mechanism_prefix = f"{listener_prefix}{mechanism.lower()}."
        entries = {
            key.removeprefix(prefix): entry
            for prefix in ("", listener_prefix, mechanism_prefix)
            for key, entry in self._entries.items()
            if key.startswith((f"{prefix}ssl.", f"{prefix}sasl.", PROVIDERS))
        }
        entries["security.protocol"] = PropertyEntry(protocol, 0)
        entries["sasl.mechanism"] = PropertyEntry(mechanism, 0)
        if protocol.has_sasl and mechanism_prefix + _JAAS not in self._entries:
            file = self._jaas_file()
            sections = (f"{listener.lower()}.KafkaServer", "KafkaServer")
            module = read_login_module(file, sections, login_module_name(mechanism)) if file else None
            if module is None:
                found = f"{file} has no KafkaServer section" if file else "no JAAS file was found"
                advice = f"Name the broker's JAAS file with KAFKA_OPTS=-D{LOGIN_CONFIG}=FILE"
                raise ConfigError(
                    f"{self._values.where(mechanism_prefix + _JAAS)}: not set, and {found}. {advice}"
                )
            entries[_JAAS] = PropertyEntry(format_jaas(module), 0)
        return entries

    def _jaas_file(self) -> str | None:
        beside = Path(self.path).expanduser().with_name(_USUAL_JAAS_FILE)
        return kafka_opts_jaas_file() or (str(beside) if beside.is_file() else None)
