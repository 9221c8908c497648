"""Applies `--server-config`: the addresses and credentials in a broker's own `server.properties`."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.client.authentication.security import KerberosLogin, PasswordLogin, Security
from ktui.adapters.client.authentication.server_properties import ServerProperties
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.connection.zk_sasl import unusable_reason


def with_server_config(target: ConnectionConfig, path: str) -> ConnectionConfig:
    """Fill in the addresses and security settings that the target lacks. Raises ConfigError.

    The result is read-only unless the target allows writes, because brokers are usually super users.
    """
    server = ServerProperties(path)
    target = replace(
        target,
        server_config=path,
        bootstrap_servers=target.bootstrap_servers or server.broker_addresses(),
        bootstrap_controllers=target.bootstrap_controllers or server.controller_addresses(),
        zookeeper=target.zookeeper or server.zookeeper(),
        security=None if target.command_config else server.broker_security(),
        is_read_only=target.is_read_only or not target.allows_writes,
        typed_words=(*target.typed_words, "--server-config", path),
    )
    if not target.bootstrap_controllers or target.controller_command_config:
        return target
    try:
        return replace(target, controller_security=server.controller_security())
    except ConfigError as error:
        raise ConfigError(
            f"{error}. To use other settings for the controllers, add --controller-command-config FILE"
        ) from None


def server_config_notes(target: ConnectionConfig, path: str) -> Iterator[str]:
    """Yield messages that say whose credentials the target uses, and whether it can make changes."""
    mode = "Read-only without --allow-writes" if target.is_read_only else "Changes are allowed"
    used = _describe_credentials(target.security)
    if used == "settings" and (other := _describe_credentials(target.controller_security)) != used:
        used = f"controller {other}"
    yield f"Using the broker's own {used} from {path}. {mode}."
    if target.zookeeper and not target.zk_config:
        module = ServerProperties(path).zookeeper_login()
        if module is not None and (reason := unusable_reason(module)):
            yield f"Reading ZooKeeper without SASL, because {reason}."


def _describe_credentials(security: Security | None) -> str:
    match security:
        case Security(login=PasswordLogin(username=name) | KerberosLogin(principal=str(name))):
            return f"credentials ({name})"
        case Security(principal=None):
            return "credentials"
    return "settings"
