"""The configuration of the sandbox's Connect workers."""

from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.layout import node_data_dir, role_addresses
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, Role
from ktui.adapters.sandbox.state import Node, SandboxState

RELEASE: Final = "connect-4.3.0"
"""The Connect release for brokers of every version. It is separate because the file connectors are not
published for 4.4.0.
"""
_MAX_REPLICAS: Final = 3
_SHORT_TIMEOUTS: Final = {
    "offset.flush.interval.ms": 2_000,
    "task.shutdown.graceful.timeout.ms": 2_000,
    "session.timeout.ms": 6_000,
    "heartbeat.interval.ms": 1_000,
    "scheduled.rebalance.max.delay.ms": 15_000,
    "consumer.metadata.max.age.ms": 2_000,
}
"""The timeouts that make workers react quickly. `scheduled.rebalance.max.delay.ms` is how long a departed
worker's tasks stay unassigned.
"""


def worker_properties(data_dir: Path, state: SandboxState, node: Node) -> str:
    """Return the text of a Connect worker's properties file. Keys and values default to JSON."""
    settings: dict[str, object] = {
        "bootstrap.servers": role_addresses(state, Role.BROKER),
        "group.id": "connect",
        "listeners": f"http://{HOST}:{node.port}",
        "rest.advertised.host.name": HOST,
        "plugin.discovery": "SERVICE_LOAD",
        "offset.storage.partitions": 1,
        "status.storage.partitions": 1,
        "config.providers": "file",
        "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
        "config.providers.file.param.allowed.paths": connector_files_dir(data_dir, state),
        **_SHORT_TIMEOUTS,
    }
    for kind in ("offset", "config", "status"):
        settings[f"{kind}.storage.topic"] = f"connect-{kind}"
        settings[f"{kind}.storage.replication.factor"] = connect_replication_factor(state)
    for part in ("key", "value"):
        settings[f"{part}.converter"] = "org.apache.kafka.connect.json.JsonConverter"
        settings[f"{part}.converter.schemas.enable"] = "false"
    return properties_text({name: str(value) for name, value in settings.items()})


def connect_replication_factor(state: SandboxState) -> int:
    """Return the replication factor for Connect's topics: the number of brokers, up to three."""
    return min(_MAX_REPLICAS, len(state.nodes_with_role(Role.BROKER)))


def connector_files_dir(data_dir: Path, state: SandboxState) -> Path:
    """Return the directory of the files that connectors read and write. All workers share it."""
    return node_data_dir(data_dir, state.nodes_with_role(Role.CONNECT)[0])
