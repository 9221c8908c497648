"""Shared helpers for tests of share groups and streams groups."""

import base64
import json

from tests.integration.real import Real


def port(real: Real) -> int:
    return int(real.cluster.bootstrap_servers.rpartition(":")[2])


def id_of(real: Real, topic: str) -> bytes:
    (reported,) = json.loads(real.done("topic", "describe", topic, "--json"))["topics"]
    return base64.urlsafe_b64decode(reported["id"] + "==")
