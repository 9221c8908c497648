"""Reads SASL (DIGEST-MD5) credentials for ZooKeeper from a JAAS configuration, as ZooKeeper's clients do.

The configuration is either `zookeeper.sasl.jaas.config=MODULE required username="…" password="…";` or a section
of the file named by `java.security.auth.login.config`. That section is `Client` unless
`zookeeper.sasl.clientconfig` names another. Source: ZooKeeper's `ZKClientConfig` and `DigestLoginModule`.
"""

from collections.abc import Mapping
from importlib.util import find_spec
from typing import Final

from ktui.adapters.client.authentication.jaas import LoginModule, parse_jaas
from ktui.adapters.client.authentication.jaas_file import read_login_module
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

INLINE: Final = "zookeeper.sasl.jaas.config"
FILE: Final = "zookeeper.java.security.auth.login.config"
SWITCH: Final = "zookeeper.sasl.client"
SECTION: Final = "zookeeper.sasl.clientconfig"
_MODULES: Final = frozenset({"DigestLoginModule"})
_PACKAGE: Final = "puresasl"


@frozen
class ZkSasl:
    """The SASL username and password for ZooKeeper."""

    username: str
    password: Secret


def parse_zk_sasl(given: Mapping[str, str], what: str) -> ZkSasl | None:
    """Return the SASL credentials configured in the properties `given`, or None if SASL is not used.

    Raises ConfigError with the key and the reason, but never with a credential.
    """
    if given.get(SWITCH, "true").lower() == "false":
        return None
    key = next((key for key in (INLINE, FILE) if given.get(key)), None)
    if key is None:
        if SWITCH in given:
            raise ConfigError(
                f"{what}: {SWITCH}: authentication requires {INLINE} or java.security.auth.login.config"
            )
        return None
    try:
        module = (
            parse_jaas(given[key])
            if key == INLINE
            else _read_jaas_section(given[key], given.get(SECTION, "Client"))
        )
        credentials = _extract_credentials(module)
    except ConfigError as error:
        raise ConfigError(f"{what}: {key}: {error}") from error
    if not _is_installed():
        raise ConfigError(f"{what}: {key}: SASL for ZooKeeper {requires_extra('zookeeper-sasl')}")
    return credentials


def _extract_credentials(module: LoginModule) -> ZkSasl:
    """Return the credentials in a JAAS login module. Raises ConfigError if it is unsupported or incomplete."""
    if module.short_name not in _MODULES:
        raise ConfigError(f"{module.short_name} is not supported; use DigestLoginModule (DIGEST-MD5)")
    username = module.options.get("username")
    password = module.options.get("password")
    if not username or not password:
        raise ConfigError("the login module requires a username and a password")
    return ZkSasl(username, Secret(password))


def _is_installed() -> bool:
    return find_spec(_PACKAGE) is not None


def unusable_reason(module: LoginModule) -> str | None:
    """Return why ktui cannot authenticate with a broker's own login module, or None if it can."""
    # ZooKeeper's client uses DIGEST-MD5 with any module that has a password. Brokers often name PlainLoginModule.
    if "password" not in module.options:
        return f"{module.short_name} is not supported there"
    return None if _is_installed() else "the zookeeper-sasl extra is not installed"


def _read_jaas_section(path: str, name: str) -> LoginModule:
    """Return the login module in a section of a JAAS file. Raises ConfigError if there is no such section."""
    module = read_login_module(path, [name], "DigestLoginModule")
    if module is None:
        raise ConfigError(f"{path} has no section {name}")
    return module
