"""A cluster of three brokers with Kafka's default timeouts."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.listeners import GUEST
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec
from tests.support.clusters import factory
from tests.support.production.application_acls import grant_application_acls

DEFAULT_TIMEOUTS: Final = factory.DEFAULT_TIMEOUTS | {
    "group.initial.rebalance.delay.ms": "3000",
    "log.cleaner.backoff.ms": "15000",
    "log.retention.check.interval.ms": "300000",
    "num.io.threads": "8",
}
"""Kafka's defaults for the timeouts and handler threads that the sandbox reduces."""


@contextmanager
def production_cluster(mode: SandboxMode, directory: Path, *, has_acls: bool = False) -> Iterator[Sandbox]:
    """Run the cluster. With `has_acls`, it has an authorizer, and the sandbox's guest has an application's ACLs."""
    spec = SandboxSpec(
        mode,
        directory,
        properties=DEFAULT_TIMEOUTS,
        security=SandboxSecurity.ALL if has_acls else SandboxSecurity.PLAINTEXT,
        is_combined=mode is SandboxMode.KRAFT,
    )
    with factory.running_sandbox(spec, has_faults=True, progress=print) as sandbox:
        if has_acls:
            grant_application_acls(sandbox)
        yield sandbox


def connection_options(sandbox: Sandbox) -> list[str]:
    return ["-b", sandbox.bootstrap_servers, *_zookeeper_options(sandbox)]


def super_user_options(sandbox: Sandbox) -> list[str]:
    return [*_authenticated_options(sandbox, "plain"), *_zookeeper_options(sandbox)]


def application_options(sandbox: Sandbox) -> list[str]:
    """Return no ZooKeeper address, because reading ZooKeeper would bypass the ACLs."""
    return _authenticated_options(sandbox, GUEST)


def _authenticated_options(sandbox: Sandbox, method_name: str) -> list[str]:
    (method,) = (each for each in sandbox.status().ways if each.name == method_name)
    return ["-b", method.bootstrap_servers, "-c", str(method.command_config)]


def _zookeeper_options(sandbox: Sandbox) -> list[str]:
    return ["-z", sandbox.zookeeper] if sandbox.zookeeper else []
