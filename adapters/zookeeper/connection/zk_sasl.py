"""A login at ZooKeeper by SASL (DIGEST-MD5), from a JAAS configuration as ZooKeeper's own clients read it.

Either `zookeeper.sasl.jaas.config=MODULE required username="…" password="…";`, or the section `Client` (another one:
`zookeeper.sasl.clientconfig`) of the file that `java.security.auth.login.config` names. Source: ZooKeeper's
`ZKClientConfig` and `DigestLoginModule`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from importlib.util import find_spec
from typing import Final

from ktui.adapters.authentication.jaas import LoginModule, parse_jaas
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.frozen import frozen

INLINE: Final = "zookeeper.sasl.jaas.config"
FILE: Final = "zookeeper.java.security.auth.login.config"
SWITCH: Final = "zookeeper.sasl.client"
SECTION: Final = "zookeeper.sasl.clientconfig"
_MODULES: Final = frozenset({"DigestLoginModule"})
_SECTION: Final = re.compile(r'(?P<name>[\w.-]+)\s*\{(?P<body>(?:[^{}"]|"(?:[^"\\]|\\.)*")*)\}\s*;')
_PACKAGE: Final = "puresasl"
_LARGEST: Final = 1 << 20


@frozen
class ZkSasl:
    """Who logs in."""

    username: str
    password: Secret


def sasl_of(given: Mapping[str, str], what: str) -> ZkSasl | None:
    """The login that was asked for; ConfigError names the key and the reason, never a value of the login."""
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
        text = given[key] if key == INLINE else _section(given[key], given.get(SECTION, "Client"))
        login = _login(parse_jaas(text))
    except ConfigError as error:
        raise ConfigError(f"{what}: {key}: {error}") from error
    if find_spec(_PACKAGE) is None:
        raise ConfigError(
            f"{what}: {key}: SASL for ZooKeeper requires an optional dependency; install "
            "'kafka-ktui[zookeeper-sasl]'"
        )
    return login


def _login(module: LoginModule) -> ZkSasl:
    if module.short_name not in _MODULES:
        raise ConfigError(f"{module.short_name} is not supported; use DigestLoginModule (DIGEST-MD5)")
    username, password = module.options.get("username"), module.options.get("password")
    if not username or not password:
        raise ConfigError("the login module requires a username and a password")
    return ZkSasl(username, Secret(password))


def _section(path: str, wanted: str) -> str:
    for section in _SECTION.finditer(read_text(path, largest=_LARGEST)):
        if section["name"] == wanted:
            return section["body"]
    raise ConfigError(f"{path} has no section {wanted}")
