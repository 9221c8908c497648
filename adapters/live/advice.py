"""Suggests fixes for connection failures."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.common.address_advice import advertised_address_advice
from ktui.adapters.common.errors import (
    AdapterError,
    AdvertisedAddressError,
    ConnectError,
    ConnectStep,
    FailureCause,
    FailureDetail,
    FailureKind,
    NoResponseError,
    RequestError,
    WrongClusterError,
    ZooKeeperConnectError,
)
from ktui.adapters.common.open_files import OPEN_FILES_ADVICE

_ADVICE_BY_STEP: Final = {
    ConnectStep.NAME: "check the host name and this machine's DNS settings",
    ConnectStep.CONNECT: "check the port and the firewall, and that the broker is running",
    ConnectStep.TLS: "check security.protocol and the CA certificates (ssl.truststore.*)",
    ConnectStep.PROTOCOL: "check security.protocol, and that this port is a Kafka listener",
    ConnectStep.SASL: "check sasl.mechanism, the username and the password",
    ConnectStep.PERMISSION: "ask an administrator for this permission",
}
_ADVICE_BY_KIND: Final[Mapping[FailureKind, str]] = {
    FailureKind.LOGIN_TIMEOUT: "check the brokers' logs and the service that verifies credentials, such as LDAP",
    FailureKind.TICKET: "run kinit",
    FailureKind.KEYTAB: (
        "replace the keytab with one that has the principal's current key, and check that the account is not locked"
    ),
    FailureKind.SERVICE_PRINCIPAL: (
        "connect with the host name in the broker's principal, not an IP address or alias, and check "
        "sasl.kerberos.service.name"
    ),
    FailureKind.KERBEROS: "check krb5.conf, the connection to the KDC and this machine's clock",
    FailureKind.TOKEN: "check that the token comes from an issuer that the brokers trust",
    FailureKind.TOKEN_FILE: "write a valid token to this file",
    FailureKind.TOKEN_ENDPOINT: "check the token endpoint, the client ID and the client secret",
    FailureKind.TOKEN_SCOPE: "check sasl.oauthbearer.scope, or the scope option in sasl.jaas.config",
}
_HANDSHAKE_TIMEOUT_ADVICE: Final = (
    "check the network, the server's load and security.protocol, or raise --timeout"
)
"""A wrong certificate or password causes a rejection, not a timeout."""
_SILENT_PORT_ADVICE: Final = (
    f"check the network and the server's load. If both are fine, {_ADVICE_BY_STEP[ConnectStep.PROTOCOL]}"
)
"""A hung broker and a tunnel that has lost its link both accept connections, and then send nothing."""
_PROXY_ADVICE: Final = "if this is a proxy or a port forward, check that the node behind it is running"
_CONNECTION_LIMITS_ADVICE: Final = (
    "If the settings are right, check the broker's max.connections.per.ip, and the connection_creation_rate quota "
    "of this host"
)
_PATH_ADVICE: Final[Mapping[FailureCause, str]] = {
    FailureKind.OPEN_FILES: OPEN_FILES_ADVICE,
    FailureKind.TUNNEL_SSH_HOST_KEY: "connect once with ssh to verify and accept the host key",
    FailureKind.TUNNEL_SSH_LOGIN: (
        "restart ktui or set SSH_ASKPASS, because ssh can prompt for a password only at startup"
    ),
    FailureKind.TUNNEL_SSH_CONNECT: "check that you can connect to this host with ssh",
    FailureKind.TUNNEL_TIMEOUT: "check that the --via host or proxy is reachable",
    FailureKind.TUNNEL_SSH_LOST: "ktui will reconnect automatically",
    FailureKind.TUNNEL_PROGRAM: "install the missing program, or use a different --via value",
    FailureKind.TUNNEL_COMMAND: "check the --via command, and that it can reach this address",
    FailureKind.TUNNEL_HOST_NAME: "fix advertised.listeners on this broker",
    FailureKind.TUNNEL_PROXY: "check the --via proxy, and that it is allowed to connect to this address",
}
"""The suggestions for failures on this machine, or of the SSH tunnel, proxy or command in front of the server."""
_ADVICE_BY_CAUSE: Final[Mapping[FailureCause, str]] = {
    **_PATH_ADVICE,
    FailureKind.WRONG_CLUSTER: (
        "check advertised.listeners and any port forwarding, and find out which server listens at "
        "this address"
    ),
    FailureKind.UNKNOWN_ADDRESS: "check the broker ID, and that the broker is running",
    FailureDetail.FUTURE_CLIENT_CERTIFICATE: (
        "check this machine's clock, or use a certificate that is already valid"
    ),
    FailureDetail.REJECTED_CLIENT_CERTIFICATE: (
        "renew the certificate (ssl.keystore.*), or add its CA to the brokers' truststore"
    ),
    FailureKind.CLIENT_CERTIFICATE: "set a client certificate with ssl.keystore.*, or use another listener",
    FailureDetail.EXPIRED_SERVER_CERTIFICATE: "renew the server's certificate, or check this machine's clock",
    FailureDetail.REVOKED_SERVER_CERTIFICATE: "replace the server's certificate",
    FailureDetail.REVOCATION_LIST: (
        "use a current revocation list from the CA that issued the server's certificate"
    ),
    FailureDetail.TLS_RESTRICTIONS: (
        "compare ssl.enabled.protocols, ssl.protocol and ssl.cipher.suites with the server's"
    ),
    FailureDetail.FUTURE_SERVER_CERTIFICATE: "check this machine's clock",
    FailureDetail.SERVER_CERTIFICATE_NAME: "connect with a host name that the certificate covers",
    FailureKind.SERVER_CERTIFICATE: "add the server's CA certificate to the truststore (ssl.truststore.*)",
    FailureKind.TLS_REQUIRED: "set security.protocol to SSL or SASL_SSL",
    FailureKind.NOT_TLS: (
        "use a TLS port, or set security.protocol to PLAINTEXT or SASL_PLAINTEXT to connect "
        "without encryption"
    ),
    FailureDetail.SASL_MECHANISM: "set sasl.mechanism to one of the enabled mechanisms",
    FailureDetail.NOT_SASL: "set security.protocol to SSL or PLAINTEXT, or use another port",
    FailureKind.SASL_REQUIRED: (
        "set security.protocol to SASL_SSL or SASL_PLAINTEXT, with sasl.mechanism and credentials"
    ),
    FailureKind.TOKEN_ENDPOINT: _ADVICE_BY_KIND[FailureKind.TOKEN_ENDPOINT],
    FailureKind.TOKEN: _ADVICE_BY_KIND[FailureKind.TOKEN],
}

_ZOOKEEPER_ADVICE_BY_STEP: Final = {
    ConnectStep.NAME: _ADVICE_BY_STEP[ConnectStep.NAME],
    ConnectStep.CONNECT: "check the port and the firewall, and that ZooKeeper is running",
    ConnectStep.TLS: "check zookeeper.ssl.* in the --zk-config file",
    ConnectStep.PROTOCOL: "check the port, and that a majority of the ZooKeeper servers are running",
    ConnectStep.SASL: "check zookeeper.sasl.jaas.config in the --zk-config file",
    ConnectStep.PERMISSION: (
        "set zookeeper.auth or zookeeper.sasl.jaas.config in the --zk-config file to credentials with read access"
    ),
}
_ZOOKEEPER_ADVICE_BY_CAUSE: Final[Mapping[FailureCause, str]] = {
    **_PATH_ADVICE,
    FailureDetail.CHROOT: (
        "use the chroot from the brokers' zookeeper.connect, which is everything from the first slash"
    ),
    FailureKind.CLIENT_CERTIFICATE: "set zookeeper.ssl.keystore.location in the --zk-config file",
    FailureKind.SERVER_CERTIFICATE: (
        "add the server's CA certificate to zookeeper.ssl.truststore.location in the --zk-config file"
    ),
    FailureKind.TLS_REQUIRED: (
        "check that a majority of the ZooKeeper servers are running, or set "
        "zookeeper.ssl.client.enable=true if this is a secureClientPort"
    ),
    FailureKind.NOT_TLS: (
        "use the secureClientPort, or set zookeeper.ssl.client.enable=false to connect without encryption"
    ),
}


def connection_advice(
    step: ConnectStep,
    kind: FailureKind,
    cause: FailureCause,
    *,
    is_advertised: bool = False,
    address: str = "HOST:PORT",
    also_at: str | None = None,
) -> str:
    """Return a suggested fix for a failed broker connection, as a clause that follows the error.

    Set `is_advertised` if `address` came from the cluster's advertised listeners. `also_at` is a working address of
    the same broker.
    """
    specific = _ADVICE_BY_CAUSE.get(cause)
    if is_advertised and step in (ConnectStep.NAME, ConnectStep.CONNECT):
        return specific or advertised_address_advice(address, also_at)
    if kind is FailureKind.TIMEOUT and step in (ConnectStep.TLS, ConnectStep.SASL):
        return _HANDSHAKE_TIMEOUT_ADVICE
    if kind is FailureKind.TIMEOUT and step is ConnectStep.PROTOCOL:
        return _SILENT_PORT_ADVICE
    if kind is FailureKind.CLOSED:
        # An advertised address comes from a bootstrap server that has accepted the same settings.
        settings = "" if is_advertised else f" Otherwise, {specific or _ADVICE_BY_STEP[step]}."
        return f"{_PROXY_ADVICE}.{settings} {_CONNECTION_LIMITS_ADVICE}"
    return _ADVICE_BY_KIND.get(kind) or specific or _ADVICE_BY_STEP[step]


def controller_advice(step: ConnectStep, kind: FailureKind, cause: FailureCause) -> str:
    """Return a suggested fix for a failed connection to a KRaft controller."""
    if step is ConnectStep.CONNECT:
        return _ADVICE_BY_CAUSE.get(
            cause, "check the port and the firewall, and that the controller is running"
        )
    advice = connection_advice(step, kind, cause)
    if step is ConnectStep.NAME:
        return advice
    return f"{advice}. If the controllers need their own settings, use --controller-command-config"


def zookeeper_advice(error: ZooKeeperConnectError) -> str:
    """Return a suggested fix for a failed ZooKeeper connection."""
    return _ZOOKEEPER_ADVICE_BY_CAUSE.get(error.cause) or _ZOOKEEPER_ADVICE_BY_STEP[error.step]


def with_advice(error: AdapterError) -> str:
    """Return the error message, followed by a suggested fix if it is a known connection failure."""
    if isinstance(error, ZooKeeperConnectError):
        return f"ZooKeeper {error}; {zookeeper_advice(error)}"
    if isinstance(error, AdvertisedAddressError):
        advice = connection_advice(
            error.step,
            error.kind,
            error.cause,
            is_advertised=True,
            address=error.address,
            also_at=error.also_at,
        )
        return f"{error}; {advice}"
    if isinstance(error, ConnectError):
        return f"{error}; {connection_advice(error.step, error.kind, error.cause)}"
    if isinstance(error, RequestError) and error.name == "MISMATCHED_ENDPOINT_TYPE":
        return f"{error}; use -b for a broker's address and --bootstrap-controller for a controller's"
    if isinstance(error, NoResponseError | WrongClusterError) and error.cause in _ADVICE_BY_CAUSE:
        return f"{str(error).rstrip('.')}; {_ADVICE_BY_CAUSE[error.cause]}"
    return str(error)
