"""Stub brokers and a ZooKeeper server that can fail."""

import struct
from contextlib import asynccontextmanager, suppress

from ktui.adapters.client.connections.blocking.policy import (
    DeniedByPolicyError,
    Purpose,
    Role,
    sending_as,
)
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.lanes import lane_for
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.live.broker_lookup import create_broker_lookup
from ktui.adapters.zookeeper.connection import attempts, srvr
from ktui.tui.cli.doctor.ensemble import discovered_ensemble_lines
from tests.adapters.client.connections.blocking.zookeeper_brokers import text
from tests.support.patience import PROCESS_PATIENCE_S

MIN_ISR = "min.insync.replicas"
FROM_ZNODES = 2
FROM_BROKER = 7
WITHHELD = "withheld"


class Lab:
    """Brokers whose response for a topic differs from their default, so that a value reveals its source."""

    def __init__(self, cluster, zookeeper):
        self.cluster = cluster
        self.zookeeper = zookeeper
        self.configs = {MIN_ISR: str(FROM_ZNODES), "zookeeper.connect": str(zookeeper.ensemble)}
        self.topic_configs = {MIN_ISR: str(FROM_BROKER)}
        self.blocking_requests = 0
        self._respond = cluster._response
        cluster._response = self._response

    def _response(self, api, version, body):
        if api != ApiKey.DESCRIBE_CONFIGS:
            return self._respond(api, version, body)
        is_topic = body[4] == 2
        self.blocking_requests += is_topic
        configs = self.topic_configs if is_topic else self.configs
        head = struct.pack(">iihhb", 0, 1, 0 if configs else 31, -1, body[4]) + text("orders")
        entries = (text(key) + text(value) + b"\0\x05\0" + bytes(4) for key, value in configs.items())
        return head + struct.pack(">i", len(configs)) + b"".join(entries)

    @asynccontextmanager
    async def process(self, role, *, is_job=False, needs_discovery=False, **options):
        """Run a process. A command needs the configs, as `config get` does, unless it `is_job`, as `produce` is."""
        lookup = create_broker_lookup(ConnectionConfig((self.cluster.addresses[1],), **options))
        lookup.pool.guard.policy.role = role
        lookup.pool.guard.policy.needs_configs = role is Role.COMMAND and not is_job
        lookup.pool.guard.policy.needs_discovery = needs_discovery
        try:
            yield lookup
        finally:
            await lookup.close()

    async def run(self, role, **options):
        async with self.process(role, **options) as lookup:
            return await min_isr(lookup)

    async def doctor(self, **options):
        async with self.process(Role.COMMAND) as lookup:
            return "\n".join(await discovered_ensemble_lines(lookup.pool, lookup.target, **options))

    async def request(self):
        """Read as a console's form does."""
        with sending_as(Purpose.REQUESTED):
            return await self.run(Role.CONSOLE)


async def min_isr(lookup):
    link = lookup.pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
    settings, errors = await fetch_topic_settings(link, ["orders"], [MIN_ISR])
    return settings["orders"].min_isr if settings else errors["orders"].kind


async def is_sent(lab, lookup, api):
    """Send a request with an arbitrary body, and return whether it has reached a broker."""
    before = lab.cluster.count(api)
    link = lookup.pool.bootstrap_link(lane_for(api), timeout_s=PROCESS_PATIENCE_S)
    with suppress(DeniedByPolicyError):
        await link.request(api, 0, text("orders"), is_flexible=False)
    return lab.cluster.count(api) > before


def inject(fault, lab, monkeypatch):
    def dropped(*_, **__):
        raise TimeoutError

    def refused(*_, **__):
        raise ConnectionRefusedError

    match fault:
        case "refused":
            monkeypatch.setattr(srvr, "dial", refused)
            monkeypatch.setattr(srvr, "check_port", refused)
        case "sasl":
            monkeypatch.setattr(lab.zookeeper, "requires_sasl", True)
        case "tls":
            monkeypatch.setattr(lab.zookeeper, "_srvr", lambda: b"\x15\x03\x03\0\x02\x02\x46")
        case "tls only":
            lab.configs["zookeeper.ssl.client.enable"] = "true"
        case "hung":
            lab.zookeeper.is_silent = True
            monkeypatch.setattr(attempts, "CONNECT_TIMEOUT_S", 0.2)
            monkeypatch.setattr(srvr, "_TLS_REACTION_S", 0.01)
        case "no quorum":
            monkeypatch.setattr(
                lab.zookeeper, "_srvr", lambda: b"This instance is not currently serving requests"
            )
        case "firewall":
            monkeypatch.setattr(srvr, "dial", dropped)
            monkeypatch.setattr(srvr, "check_port", dropped)
        case "other cluster":
            lab.zookeeper.tree.put("/cluster/id", {"version": "1", "id": "other"})
        case "hidden znode":
            lab.zookeeper.tree.hidden.add("/config/topics/orders")
        case "denied":
            lab.configs = {}
        case "off":
            monkeypatch.setenv("KTUI_DISCOVER_ZOOKEEPER", "0")
