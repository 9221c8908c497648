"""The servers' properties files, tuned for a small footprint, fast startup and fast failure detection."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import controller_servers, is_quorum_dynamic, node_data_dir, role_addresses
from ktui.adapters.sandbox.listeners import LISTENERS, authorizer_settings, listener_ports, listener_settings
from ktui.adapters.sandbox.metrics_agents import reporter_settings
from ktui.adapters.sandbox.spec import HOST, Role, SandboxSecurity
from ktui.adapters.sandbox.state import Node, SandboxState

MANAGED_PROPERTIES: Final = frozenset({
    "process.roles", "node.id", "broker.id", "listeners", "advertised.listeners", "controller.listener.names",
    "listener.security.protocol.map", "log.dirs", "log.dir", "metadata.log.dir", "zookeeper.connect",
    "controller.quorum.voters", "controller.quorum.bootstrap.servers",
})  # fmt: skip
"""The properties that connect the nodes to each other. Users cannot override them."""

_SESSION_TIMEOUT_MS: Final = 2_000
_ZOOKEEPER_TICK_MS: Final = 500

_FAILURE_DETECTION: Final = {
    "broker.heartbeat.interval.ms": 300,
    "broker.session.timeout.ms": _SESSION_TIMEOUT_MS,
    "controller.quorum.fetch.timeout.ms": 1_000,
    "controller.quorum.election.timeout.ms": 500,
    "controller.quorum.election.backoff.max.ms": 300,
    "controller.quorum.request.timeout.ms": 1_000,
    "replica.lag.time.max.ms": 2_000,
    "initial.broker.registration.timeout.ms": 20_000,
}
_SMALL_FOOTPRINT: Final = {
    "num.network.threads": 1,
    "num.io.threads": 2,
    "background.threads": 2,
    "num.recovery.threads.per.data.dir": 1,
    "log.cleaner.dedupe.buffer.size": 2_097_152,
    "log.index.size.max.bytes": 1_048_576,
    "log.segment.bytes": 67_108_864,
    "log.initial.task.delay.ms": 100,
    "log.segment.delete.delay.ms": 1_000,
    "log.retention.check.interval.ms": 2_000,
    "log.cleaner.backoff.ms": 2_000,
    "group.initial.rebalance.delay.ms": 0,
    "auto.create.topics.enable": "false",
}
_NO_PASSWORDS: Final[Mapping[str, str]] = frozendict()
_SMALL_FOOTPRINT_KRAFT: Final = {
    "group.coordinator.threads": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "share.coordinator.state.topic.min.isr": 1,
}


def server_properties(
    data_dir: Path, state: SandboxState, node: Node, passwords: Mapping[str, str] = _NO_PASSWORDS
) -> str:
    """Return the text of the properties file for a broker or KRaft controller.

    `passwords` holds the user passwords of a secured sandbox.
    """
    settings: dict[str, object] = {
        **_SMALL_FOOTPRINT,
        **_internal_topic_settings(len(state.nodes_with_role(Role.BROKER))),
    }
    settings |= authorizer_settings(state, node)
    if state.uses_kraft(node):
        settings |= _FAILURE_DETECTION | _SMALL_FOOTPRINT_KRAFT | _kraft_settings(state, node)
        settings["share.coordinator.state.topic.replication.factor"] = settings[
            "offsets.topic.replication.factor"
        ]
    else:
        settings |= _zookeeper_broker_settings(state, node)
    if state.is_migrating and not node.is_migrated:
        settings |= _FAILURE_DETECTION | _migration_settings(state)
    settings["log.dirs"] = node_data_dir(data_dir, node)
    if node.role is Role.BROKER:
        settings["broker.rack"] = f"r{(node.id - 1) % 3 + 1}"
        settings |= listener_settings(data_dir, state, passwords)
        settings |= reporter_settings(node)
    return properties_text(
        {**{name: str(value) for name, value in settings.items()}, **state.overrides(node)}
    )


def zookeeper_properties(data_dir: Path, state: SandboxState, node: Node) -> str:
    """Return the text of the properties file for a ZooKeeper server."""
    settings: dict[str, object] = {
        "dataDir": node_data_dir(data_dir, node),
        "clientPort": node.port,
        "clientPortAddress": HOST,
        "tickTime": _ZOOKEEPER_TICK_MS,
        "maxSessionTimeout": 40_000,  # As with the usual tick, so that brokers can have their default session.
        "initLimit": 40,
        "syncLimit": 10,
        "maxClientCnxns": 0,
        "admin.enableServer": "false",
        "4lw.commands.whitelist": "*",
        "autopurge.snapRetainCount": 3,
        "autopurge.purgeInterval": 1,
    }
    ensemble = state.nodes_with_role(Role.ZOOKEEPER)
    if len(ensemble) > 1:
        settings |= {f"server.{peer.id}": ":".join((HOST, *map(str, peer.peer_ports))) for peer in ensemble}
    return properties_text({name: str(value) for name, value in settings.items()})


def properties_text(settings: Mapping[str, str]) -> str:
    """Format settings as a Java properties file in plain ASCII."""
    return "".join(f"{_escape(name)}={_escape(value)}\n" for name, value in settings.items())


def check_properties(given: Mapping[str, str]) -> None:
    """Raise SandboxError if `given` overrides a property that the sandbox manages."""
    for name in given:
        if name in MANAGED_PROPERTIES:
            raise SandboxError(f"the property {name} is managed by the sandbox and cannot be overridden")


def _internal_topic_settings(brokers: int) -> dict[str, object]:
    """Return the settings for single-partition offsets and transaction topics with up to three replicas."""
    replicas = min(3, brokers)
    return {
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": replicas,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": 1,
    }


def _kraft_settings(state: SandboxState, node: Node) -> dict[str, object]:
    """Return the role, listener and quorum settings of a KRaft node."""
    listeners = {Role.BROKER: _format_listeners(state, node)} if node.role is Role.BROKER else {}
    if port := state.voters.get(node):
        listeners[Role.CONTROLLER] = f"CONTROLLER://{HOST}:{port}"
    return {
        "process.roles": ",".join(listeners),
        "node.id": node.id,
        "listeners": ",".join(listeners.values()),
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": f"CONTROLLER:PLAINTEXT,{_format_protocol_map(state)}",
        **_quorum_settings(state),
    }


def _quorum_settings(state: SandboxState) -> dict[str, object]:
    """Return the setting that locates the controllers: bootstrap servers for a dynamic quorum, or static voters."""
    if is_quorum_dynamic(state):
        return {"controller.quorum.bootstrap.servers": controller_servers(state)}
    return {"controller.quorum.voters": _format_voters(state)}


def _format_voters(state: SandboxState) -> str:
    """Return the value of `controller.quorum.voters`."""
    return ",".join(f"{voter.id}@{HOST}:{port}" for voter, port in state.voters.items())


def _zookeeper_broker_settings(state: SandboxState, node: Node) -> dict[str, object]:
    """Return the ID, listener and ZooKeeper settings of a broker in ZooKeeper mode."""
    return {
        "broker.id": node.id,
        "listeners": _format_listeners(state, node),
        **(
            {}
            if state.security is SandboxSecurity.PLAINTEXT
            else {"listener.security.protocol.map": _format_protocol_map(state)}
        ),
        "zookeeper.connect": role_addresses(state, Role.ZOOKEEPER),
        "zookeeper.session.timeout.ms": _SESSION_TIMEOUT_MS,
        "zookeeper.connection.timeout.ms": 60_000,
        "controlled.shutdown.retry.backoff.ms": 500,
        "replica.lag.time.max.ms": _FAILURE_DETECTION["replica.lag.time.max.ms"],
    }


def _migration_settings(state: SandboxState) -> dict[str, object]:
    """Return the settings of a broker or controller during a migration from ZooKeeper to KRaft."""
    return {
        "zookeeper.metadata.migration.enable": "true",
        "zookeeper.connect": role_addresses(state, Role.ZOOKEEPER),
        "controller.quorum.voters": _format_voters(state),
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": f"CONTROLLER:PLAINTEXT,{_format_protocol_map(state)}",
    }


def _format_listeners(state: SandboxState, node: Node) -> str:
    """Return a broker's client listeners as a value for `listeners`."""
    ports = {"PLAINTEXT": node.port, **listener_ports(state, node)}
    return ",".join(f"{name}://{HOST}:{port}" for name, port in ports.items())


def _format_protocol_map(state: SandboxState) -> str:
    """Return the broker listeners' entries for `listener.security.protocol.map`."""
    others = (f"{listener.name}:{listener.protocol}" for listener in LISTENERS[state.security])
    return ",".join(("PLAINTEXT:PLAINTEXT", *others))


def _escape(text: str) -> str:
    """Escape text so that java.util.Properties reads it correctly from a Latin-1 file."""
    plain = text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r").replace("=", "\\=")
    utf_16 = plain.encode("utf-16-be", "surrogatepass")
    units = (int.from_bytes(utf_16[at : at + 2]) for at in range(0, len(utf_16), 2))
    return "".join(chr(unit) if 32 <= unit < 127 else f"\\u{unit:04x}" for unit in units)
