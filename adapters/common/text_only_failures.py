"""Classifies failures that come without a `FailureKind`, such as those of older recordings.

These patterns describe messages that were already released. New code passes a kind instead of extending them.
"""

from __future__ import annotations

import re
from typing import Final

_DENIAL: Final = re.compile(
    r"not authorized|(?:needs|requires) (?:Read|Write|Create|Delete|Alter|Describe|ClusterAction|IdempotentWrite)"
)
_UNSUPPORTED: Final = (
    "the server does not support ",
    "the server does not report this setting",
    "the brokers do not report whether the cluster uses KRaft or ZooKeeper",
)
_PATH_CAUSES: Final = {
    "too many open files": "open-files",
    "Host key verification failed": "tunnel-ssh-host-key",
    "Permission denied (": "tunnel-ssh-login",
    "cannot open an SSH connection to": "tunnel-ssh-connect",
    "no response through": "tunnel-timeout",
    "the SSH connection to": "tunnel-ssh-lost",
    "cannot be started": "tunnel-program",
    "exited with status": "tunnel-command",
    "was killed by signal": "tunnel-command",
    "is not a valid host name, so": "tunnel-host-name",
    "the proxy": "tunnel-proxy",
}
_BROKER_CAUSES: Final = {
    **_PATH_CAUSES,
    "belongs to cluster": "wrong-cluster",
    "its address is unknown": "unknown-address",
    "rejected: certificate revoked": "revoked-certificate",
    "ssl.crl.location": "revocation-list",
    "no TLS version or cipher suite": "tls-restrictions",
    "not valid before": "future-client-certificate",
    "the client certificate": "rejected-client-certificate",
    "client certificate": "client-certificate",
    "has expired": "expired-server-certificate",
    "not yet valid": "future-server-certificate",
    "is not valid for": "server-certificate-name",
    "certificate was rejected": "server-certificate",
    "uses TLS": "tls-required",
    "does not use TLS": "not-tls",
    "is not enabled on this listener": "sasl-mechanism",
    "does not use SASL": "not-sasl",
    "may require authentication": "sasl-required",
    "cannot get a token": "token-endpoint",
    "token": "token",
}
_ZOOKEEPER_CAUSES: Final = {
    **_PATH_CAUSES,
    "chroot": "chroot",
    "client certificate": "client-certificate",
    "certificate was rejected": "server-certificate",
    "requires TLS": "tls-required",
    "does not use TLS": "not-tls",
}


def reported_cause(reason: str, *, is_zookeeper: bool) -> str | None:
    """Return the value of a `FailureKind`, or a finer cause, for the first known fragment in the text."""
    causes = _ZOOKEEPER_CAUSES if is_zookeeper else _BROKER_CAUSES
    return next((cause for fragment, cause in causes.items() if fragment in reason), None)


def reports_unsupported(reason: str) -> bool:
    """Return whether the text says that the server lacks a feature."""
    return any(phrase in reason for phrase in _UNSUPPORTED)


def reports_refusal(reason: str) -> bool:
    """Return whether the text says that a connection was refused."""
    return "refused" in reason


def reports_denial(reason: str) -> bool:
    """Return whether the text says that the principal lacks a permission."""
    return _DENIAL.match(reason) is not None
