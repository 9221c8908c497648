"""The security files of a secured sandbox: its CA, certificates, passwords and client properties."""

import base64
import json
import os
import secrets
import shutil
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.listeners import ADMIN, DIRECTORY, GUEST, MECHANISMS, listener_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.security.authority import CertificateAuthority, CertificateSpec
from ktui.adapters.sandbox.spec import HOST, ConnectionMethod, Role, SandboxSecurity
from ktui.adapters.sandbox.state import SandboxState

_PASSWORDS_FILE: Final = "passwords.json"
"""The file that is written last, so its presence shows that the directory is complete."""
_LOCAL_HOSTS: Final = (f"IP:{HOST}", "DNS:localhost")
_CERTIFICATES: Final = (
    CertificateSpec("server", "server", _LOCAL_HOSTS),
    CertificateSpec("ending", "server", _LOCAL_HOSTS, first_day=-60, last_day=5),
    CertificateSpec("expired", "server", _LOCAL_HOSTS, first_day=-60, last_day=-2),
    CertificateSpec("misnamed", "elsewhere.example", ("DNS:elsewhere.example",)),
    CertificateSpec("client", ADMIN),
    CertificateSpec("client-expired", ADMIN, first_day=-60, last_day=-2),
)
_LISTENER_BY_METHOD: Final = {
    "tls": "TLS",
    "mtls": "MTLS",
    "plain": "SASL",
    "scram-sha-256": "SASL",
    "scram-sha-512": "SASL",
    "oauthbearer": "SASL",
    "guest": "SASL",
}
"""The listener that each client properties file connects to, by the file's name."""
_TOKEN_LIFETIME_S: Final = 10 * 365 * 86_400


def ensure_security_files(data_dir: Path, state: SandboxState) -> None:
    """Create a secured sandbox's CA, certificates, passwords and client properties, unless they exist.

    Raises SandboxError if the certificates cannot be created.
    """
    directory = data_dir / DIRECTORY
    if state.security is SandboxSecurity.PLAINTEXT or (directory / _PASSWORDS_FILE).exists():
        return
    shutil.rmtree(directory, ignore_errors=True)
    authority = CertificateAuthority(directory)
    authority.create()
    for leaf in _CERTIFICATES:
        authority.issue(leaf)
    passwords = {name: secrets.token_urlsafe(12) for name in (ADMIN, GUEST)}
    _write_private_file(directory / f"{ADMIN}.jwt", unsecured_token(ADMIN, _TOKEN_LIFETIME_S))
    for method in _LISTENER_BY_METHOD:
        _write_private_file(
            directory / f"{method}.properties",
            properties_text(_client_settings(directory, method, passwords)),
        )
    _write_private_file(directory / _PASSWORDS_FILE, json.dumps(passwords))


def read_passwords(data_dir: Path, state: SandboxState) -> dict[str, str]:
    """Return the passwords by user name, or an empty dict for an unsecured sandbox. Raises SandboxError if they
    cannot be read.
    """
    if state.security is SandboxSecurity.PLAINTEXT:
        return {}
    try:
        passwords: dict[str, str] = json.loads((data_dir / DIRECTORY / _PASSWORDS_FILE).read_bytes())
    except (OSError, ValueError) as error:
        raise SandboxError(f"the passwords of the sandbox in {data_dir} cannot be read: {error}") from error
    return passwords


def connection_methods(data_dir: Path, state: SandboxState) -> tuple[ConnectionMethod, ...]:
    """Return the ways in which clients can connect, other than PLAINTEXT."""
    if state.security is SandboxSecurity.PLAINTEXT:
        return ()
    return tuple(
        ConnectionMethod(
            name, listener_addresses(state, listener), data_dir / DIRECTORY / f"{name}.properties"
        )
        for name, listener in _LISTENER_BY_METHOD.items()
    )


def listener_addresses(state: SandboxState, listener: str) -> str:
    """Return the addresses of one listener on all brokers, as `host:port,host:port`."""
    return ",".join(
        f"{HOST}:{listener_ports(state, node)[listener]}" for node in state.nodes_with_role(Role.BROKER)
    )


def unsecured_token(subject: str, life_s: float) -> str:
    """Return an unsigned JSON Web Token. Kafka brokers accept these unless they are configured to validate tokens."""
    now = time.time()
    parts: tuple[Mapping[str, Any], ...] = (
        {"alg": "none"},
        {"sub": subject, "iat": int(now) - 1, "exp": int(now + life_s)},
    )
    encoded = (base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)
    return ".".join((*encoded, ""))


def _client_settings(directory: Path, method: str, passwords: Mapping[str, str]) -> dict[str, str]:
    """Return the client properties for a connection method such as `mtls` or `scram-sha-512`."""
    settings = {
        "security.protocol": "SSL" if method.endswith("tls") else "SASL_SSL",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(directory / "authority.pem"),
    }
    if method == "mtls":
        settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(directory / "client.pem")}
    if settings["security.protocol"] == "SSL":
        return settings
    user = GUEST if method == GUEST else ADMIN
    mechanism = "PLAIN" if method == GUEST else next(name for name in MECHANISMS if name.lower() == method)
    settings |= {
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": _jaas_config(mechanism, user, passwords[user]),
    }
    if mechanism == "OAUTHBEARER":
        settings["sasl.oauthbearer.token.endpoint.url"] = (directory / f"{ADMIN}.jwt").as_uri()
    return settings


def _jaas_config(mechanism: str, user: str, password: str) -> str:
    """Return a client's `sasl.jaas.config` value for a SASL mechanism."""
    modules = "org.apache.kafka.common.security"
    if mechanism == "OAUTHBEARER":
        return f"{modules}.oauthbearer.OAuthBearerLoginModule required;"
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    return f'{modules}.{module} required username="{user}" password="{password}";'


def _write_private_file(path: Path, text: str) -> None:
    """Write an ASCII file that only its owner can read."""
    with os.fdopen(
        os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="ascii"
    ) as file:
        file.write(text)
