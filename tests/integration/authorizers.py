"""Authorizer settings for KRaft and ZooKeeper clusters."""

from typing import Final

import pytest

from ktui.adapters.sandbox.spec import SandboxMode

AUTHORIZERS: Final = {
    SandboxMode.KRAFT: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    SandboxMode.ZOOKEEPER: "kafka.security.authorizer.AclAuthorizer",
}
KINDS: Final = [
    pytest.param(SandboxMode.KRAFT, marks=pytest.mark.kraft, id="kraft"),
    pytest.param(SandboxMode.ZOOKEEPER, marks=pytest.mark.zookeeper, id="zookeeper"),
]
CLUSTER: Final = "kafka-cluster"
