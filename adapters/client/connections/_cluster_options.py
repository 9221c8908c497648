"""The options with which a suggested command reaches the same cluster."""

from __future__ import annotations

from ktui.adapters.client.connections.config import ConnectionConfig


def cluster_options(target: ConnectionConfig) -> list[str]:
    """Return the ktui options that select the same profile or cluster. They contain no secret."""
    if target.name:
        return ["--profile", target.name, *target.typed_words]
    args = [*target.typed_words]
    if target.bootstrap_servers:
        args += ["--bootstrap-server", ",".join(str(address) for address in target.bootstrap_servers)]
    elif target.zookeeper:
        args += ["--zookeeper", target.zookeeper]
    elif target.bootstrap_controllers:
        args += ["--bootstrap-controller", ",".join(map(str, target.bootstrap_controllers))]
    if target.command_config:
        args += ["--command-config", target.command_config]
    return args
