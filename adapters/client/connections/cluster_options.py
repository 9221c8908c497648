"""The options with which a suggested command reaches the same cluster."""

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.suggestions import CONNECT_OPTION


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


def options_for_changes(target: ConnectionConfig) -> list[str]:
    """Return the options of a suggested change. They repeat `--allow-writes`, but never add it."""
    is_given = target.allows_writes and not target.profile_allows_writes
    return [*_cluster_and_zookeeper_options(target), *(["--allow-writes"] if is_given else [])]


def _cluster_and_zookeeper_options(target: ConnectionConfig) -> list[str]:
    """Return `cluster_options` and the ZooKeeper options, without which a change may not notice an outage."""
    args = cluster_options(target)
    if target.zookeeper and not target.name and "--server-config" not in args:
        args += ["--zookeeper", target.zookeeper] if target.bootstrap_servers else []
        args += ["--zk-config", target.zk_config] if target.zk_config else []
    return args


def options_with_zookeeper(target: ConnectionConfig) -> list[str]:
    """Return the cluster, ZooKeeper and Connect options, which the commands for a problem may need."""
    args = _cluster_and_zookeeper_options(target)
    if target.connect_is_typed:
        args += [CONNECT_OPTION, ",".join(worker.url for worker in target.connect)]
    return args
