"""The broker listeners of a secured sandbox: one for each way to connect, and some that a client must reject."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity
from ktui.adapters.sandbox.state import Node, SandboxState
from ktui.frozen import frozen

ADMIN: Final = "admin"
"""The name of the super user. Unauthenticated clients are super users too."""
GUEST: Final = "guest"
"""The name of a user who has no permissions except those that ACLs grant."""
DIRECTORY: Final = "security"
SESSION_MS: Final = 3_000
MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")


@frozen
class Listener:
    """The security settings of a listener that every broker has."""

    name: str
    protocol: str
    mechanisms: tuple[str, ...] = ()
    certificate: str = "server"
    wants_certificate: bool = False
    session_ms: int = 0
    """The time after which clients must re-authenticate (KIP-368), or 0 for never."""


LISTENERS: Final[Mapping[SandboxSecurity, Sequence[Listener]]] = {
    SandboxSecurity.PLAINTEXT: (),
    SandboxSecurity.ALL: (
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
"""The listeners of every broker in addition to PLAINTEXT, which is the inter-broker listener."""

_AUTHORIZERS: Final = {
    SandboxMode.KRAFT: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    SandboxMode.ZOOKEEPER: "kafka.security.authorizer.AclAuthorizer",
}
_SECURITY_PACKAGE: Final = "org.apache.kafka.common.security"


def listener_ports(state: SandboxState, node: Node) -> dict[str, int]:
    """Return a broker's ports by listener name, in the order of `LISTENERS`. PLAINTEXT is not included."""
    return {
        listener.name: port
        for listener, port in zip(LISTENERS[state.security], node.listener_ports, strict=True)
    }


def authorizer_settings(state: SandboxState, node: Node | None = None) -> dict[str, str]:
    """Return the authorizer properties for brokers and KRaft controllers. An unsecured sandbox has none.

    During a migration, the authorizer depends on the `node`.
    """
    if state.security is SandboxSecurity.PLAINTEXT:
        return {}
    mode = SandboxMode.KRAFT if node is not None and state.uses_kraft(node) else state.mode
    return {
        "authorizer.class.name": _AUTHORIZERS[mode],
        "super.users": f"User:ANONYMOUS;User:{ADMIN}",
    }


def listener_settings(data_dir: Path, state: SandboxState, passwords: Mapping[str, str]) -> dict[str, str]:
    """Return a broker's TLS and SASL properties, without `listeners` and the security protocol map."""
    if state.security is SandboxSecurity.PLAINTEXT:
        return {}
    security_dir = data_dir / DIRECTORY
    settings = {
        "ssl.keystore.type": "PEM",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(security_dir / "authority.pem"),
        "ssl.principal.mapping.rules": "RULE:^CN=([^,]*).*$/$1/,DEFAULT",
        "sasl.enabled.mechanisms": ",".join(MECHANISMS),
    }
    for listener in LISTENERS[state.security]:
        prefix = f"listener.name.{listener.name.lower()}"
        if listener.protocol.endswith("SSL"):
            settings[f"{prefix}.ssl.keystore.location"] = str(security_dir / f"{listener.certificate}.pem")
            settings[f"{prefix}.ssl.client.auth"] = "required" if listener.wants_certificate else "none"
        if listener.mechanisms:
            settings[f"{prefix}.sasl.enabled.mechanisms"] = ",".join(listener.mechanisms)
        for mechanism in listener.mechanisms:
            mechanism_prefix = f"{prefix}.{mechanism.lower()}"
            settings[f"{mechanism_prefix}.sasl.jaas.config"] = _jaas_config(mechanism, passwords)
            if listener.session_ms:
                settings[f"{mechanism_prefix}.connections.max.reauth.ms"] = str(listener.session_ms)
    return settings


def _jaas_config(mechanism: str, passwords: Mapping[str, str]) -> str:
    """Return the broker's `sasl.jaas.config` value for a SASL mechanism."""
    if mechanism == "PLAIN":
        users = " ".join(f'user_{name}="{password}"' for name, password in passwords.items())
        return f"{_SECURITY_PACKAGE}.plain.PlainLoginModule required {users};"
    if mechanism == "OAUTHBEARER":
        module = f"{_SECURITY_PACKAGE}.oauthbearer.OAuthBearerLoginModule"
        return f'{module} required unsecuredLoginStringClaim_sub="{ADMIN}";'
    return f"{_SECURITY_PACKAGE}.scram.ScramLoginModule required;"
