"""The listeners of a secured sandbox's brokers: one for each way to connect, and some that a client must refuse."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import Mode, Security
from ktui.adapters.sandbox.state import Node, SandboxState
from ktui.frozen import frozen

ADMIN: Final = "admin"
"""May do everything, as everybody may who comes without a login."""
GUEST: Final = "guest"
"""May do nothing but what access rules allow."""
FOLDER: Final = "security"
SESSION_MS: Final = 3_000
MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")


@frozen
class Listener:
    """One port of every broker."""

    name: str
    protocol: str
    mechanisms: tuple[str, ...] = ()
    certificate: str = "server"
    wants_certificate: bool = False
    session_ms: int = 0
    """How long a login lasts (KIP-368); 0: for ever."""


LISTENERS: Final[Mapping[Security, Sequence[Listener]]] = {
    Security.PLAINTEXT: (),
    Security.ALL: (
        Listener("TLS", "SSL"),
        Listener("MTLS", "SSL", wants_certificate=True),
        Listener("SASL", "SASL_SSL", MECHANISMS),
        Listener("SCRAM", "SASL_PLAINTEXT", ("SCRAM-SHA-512",)),
        Listener("SHORT", "SASL_SSL", MECHANISMS, session_ms=SESSION_MS),
        Listener("ENDING", "SSL", certificate="ending"),
        Listener("EXPIRED", "SSL", certificate="expired"),
        Listener("MISNAMED", "SSL", certificate="misnamed"),
    ),
}
"""What every broker listens on besides PLAINTEXT, which brokers use among themselves."""

_AUTHORIZERS: Final = {
    Mode.KRAFT: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    Mode.ZOOKEEPER: "kafka.security.authorizer.AclAuthorizer",
}
_MODULES: Final = "org.apache.kafka.common.security"


def listens_on(state: SandboxState, node: Node) -> dict[str, int]:
    """The ports of a broker by the listener's name, in the order of the table; PLAINTEXT is not among them."""
    return {
        each.name: port for each, port in zip(LISTENERS[state.security], node.listener_ports, strict=True)
    }


def authorizer_settings(state: SandboxState) -> dict[str, str]:
    """For brokers and KRaft controllers alike."""
    if state.security is Security.PLAINTEXT:
        return {}
    return {
        "authorizer.class.name": _AUTHORIZERS[state.mode],
        "super.users": f"User:ANONYMOUS;User:{ADMIN}",
    }


def listener_settings(data_dir: Path, state: SandboxState, passwords: Mapping[str, str]) -> dict[str, str]:
    """Of a broker, without `listeners` and the map of their protocols."""
    if state.security is Security.PLAINTEXT:
        return {}
    folder = data_dir / FOLDER
    settings = {
        "ssl.keystore.type": "PEM",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(folder / "authority.pem"),
        "ssl.principal.mapping.rules": "RULE:^CN=([^,]*).*$/$1/,DEFAULT",
        "sasl.enabled.mechanisms": ",".join(MECHANISMS),
    }
    for each in LISTENERS[state.security]:
        prefix = f"listener.name.{each.name.lower()}"
        if each.protocol.endswith("SSL"):
            settings[f"{prefix}.ssl.keystore.location"] = str(folder / f"{each.certificate}.pem")
            settings[f"{prefix}.ssl.client.auth"] = "required" if each.wants_certificate else "none"
        if each.mechanisms:
            settings[f"{prefix}.sasl.enabled.mechanisms"] = ",".join(each.mechanisms)
        for mechanism in each.mechanisms:
            own = f"{prefix}.{mechanism.lower()}"
            settings[f"{own}.sasl.jaas.config"] = _login_module(mechanism, passwords)
            if each.session_ms:
                settings[f"{own}.connections.max.reauth.ms"] = str(each.session_ms)
    return settings


def _login_module(mechanism: str, passwords: Mapping[str, str]) -> str:
    if mechanism == "PLAIN":
        users = " ".join(f'user_{name}="{password}"' for name, password in passwords.items())
        return f"{_MODULES}.plain.PlainLoginModule required {users};"
    if mechanism == "OAUTHBEARER":
        module = f"{_MODULES}.oauthbearer.OAuthBearerLoginModule"
        return f'{module} required unsecuredLoginStringClaim_sub="{ADMIN}";'
    return f"{_MODULES}.scram.ScramLoginModule required;"
