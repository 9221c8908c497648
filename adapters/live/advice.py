"""What to try when a connection fails."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.errors import (
    AdapterError,
    AdvertisedNameFailed,
    ConnectFailed,
    ConnectStep,
    NoResponseError,
    RequestError,
    WrongCluster,
    ZooKeeperFailed,
)

_BY_STEP: Final = {
    ConnectStep.NAME: "check the name, or the name server of this machine",
    ConnectStep.CONNECT: "check the port, the firewall, and that the broker runs",
    ConnectStep.TLS: "check security.protocol and the trusted certificates (ssl.truststore.*, PEM)",
    ConnectStep.PROTOCOL: "check that this is a Kafka listener, and security.protocol",
    ConnectStep.SASL: "check sasl.mechanism, the name and the password",
    ConnectStep.PERMISSION: "ask for the right that is named",
}
_OF_ROUTES: Final = (
    (
        "Host key verification failed",
        "connect there once with ssh itself, which asks whether you know the host",
    ),
    (
        "Permission denied (",
        "start ktui anew: ssh asks for passwords only before the first screen, or by SSH_ASKPASS",
    ),
    ("no ssh connection to", "reach the same host with ssh itself"),
    ("no answer through", "check that what --via names is there"),
    ("the ssh connection to", "wait a moment: ktui connects again by itself"),
    ("cannot be started", "install it, or another way with --via"),
    ("ended with", "check what --via names, and that it reaches this address"),
    ("ended by", "check what --via names"),
    ("no plain name of a host", "have advertised.listeners of this broker mended"),
    ("the proxy", "check what --via names, and that the proxy may connect there"),
)
"""Where the hop before the server failed."""
_ADVERTISED: Final = (
    "where only the cluster's own network reaches it, go through a host there: --via ssh:HOST"
)
_BY_WORDS: Final = (
    *_OF_ROUTES,
    ("belongs to cluster", "check what listens at this address, any port forward, and advertised.listeners"),
    ("its address is not known", "check the id, and that this broker runs"),
    ("not valid before", "set the clock of this machine, or ask for a certificate that is valid by now"),
    ("the client certificate", "renew it, or have its authority trusted by the brokers (ssl.keystore.*)"),
    ("client certificate", "name one with ssl.keystore.* (PEM), or another listener"),
    ("has expired", "have the server's certificate renewed, or set the clock of this machine"),
    ("not yet valid", "set the clock of this machine"),
    ("is not valid for", "use a name that the certificate was made for"),
    ("certificate is refused", "trust the authority of the server's certificate (ssl.truststore.*, PEM)"),
    ("speaks TLS", "SSL or SASL_SSL as security.protocol"),
    (
        "does not speak TLS",
        "a TLS port; PLAINTEXT or SASL_PLAINTEXT as security.protocol would connect unencrypted",
    ),
    ("is not offered there", "one of those that are offered as sasl.mechanism"),
    ("takes no login", "SSL or PLAINTEXT as security.protocol, or another port"),
    ("a login is wanted", "SASL_SSL or SASL_PLAINTEXT as security.protocol, with sasl.mechanism and a login"),
    ("no token", "check the token's endpoint, the client's id and its secret"),
    ("token", "check that the token is of the issuer that the brokers trust"),
)
"""Pairs of words in a reason and what helps then; the first match counts."""


_ZOOKEEPER_BY_STEP: Final = {
    ConnectStep.NAME: _BY_STEP[ConnectStep.NAME],
    ConnectStep.CONNECT: "check the port, the firewall, and that ZooKeeper runs",
    ConnectStep.TLS: "check zookeeper.ssl.* in the file of --zk-config",
    ConnectStep.PROTOCOL: "check the port, and that most servers of the ensemble run",
    ConnectStep.SASL: "check zookeeper.sasl.jaas.config in the file of --zk-config",
    ConnectStep.PERMISSION: "a login that may read it: zookeeper.auth or zookeeper.sasl.jaas.config, by --zk-config",
}
_ZOOKEEPER_BY_WORDS: Final = (
    *_OF_ROUTES,
    ("chroot", "the folder that brokers have at the end of zookeeper.connect"),
    ("client certificate", "name one with zookeeper.ssl.keystore.location (PEM), by --zk-config"),
    (
        "certificate is refused",
        "trust its authority with zookeeper.ssl.truststore.location (PEM), by --zk-config",
    ),
    (
        "wants TLS",
        "check that most servers run; for their secureClientPort, zookeeper.ssl.client.enable=true",
    ),
    (
        "does not speak TLS",
        "the servers' secureClientPort; zookeeper.ssl.client.enable=false would connect unencrypted",
    ),
)


def advice(step: ConnectStep, reason: str, *, is_advertised: bool = False) -> str:
    """The end of a sentence that begins with "try:", for a connection to a broker.

    `is_advertised`: the address is what the cluster says of itself.
    """
    if is_advertised and step in (ConnectStep.NAME, ConnectStep.CONNECT):
        return _by_words(reason) or _ADVERTISED
    return _by_words(reason) or _BY_STEP[step]


def zookeeper_advice(error: ZooKeeperFailed) -> str:
    """What to try when the connection to ZooKeeper failed."""
    return _by_words(error.reason, _ZOOKEEPER_BY_WORDS) or _ZOOKEEPER_BY_STEP[error.step]


def with_advice(error: AdapterError) -> str:
    """The error's sentence, and for a connection that failed what to try."""
    if isinstance(error, ZooKeeperFailed):
        return f"ZooKeeper {error}; try: {zookeeper_advice(error)}"
    if isinstance(error, ConnectFailed):
        is_advertised = isinstance(error, AdvertisedNameFailed)
        return f"{error}; try: {advice(error.step, error.reason, is_advertised=is_advertised)}"
    if isinstance(error, RequestError) and error.name == "MISMATCHED_ENDPOINT_TYPE":
        return f"{error}; try: a broker's address with -b, a controller's with --bootstrap-controller"
    helps = _by_words(str(error)) if isinstance(error, NoResponseError | WrongCluster) else None
    return f"{str(error).rstrip('.')}; try: {helps}" if helps else str(error)


def _by_words(reason: str, known: Sequence[tuple[str, str]] = _BY_WORDS) -> str | None:
    return next((what for words, what in known if words in reason), None)
