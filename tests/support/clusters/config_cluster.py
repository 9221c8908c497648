"""Extends the in-memory brokers with broker configs that topics inherit, replica sizes and shrunken ISRs."""

from __future__ import annotations

from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import NoResponseError
from tests.support.clusters.admin_cluster import AdminCluster, Values

DAY_MS: Final = 86_400_000
_TOPIC_RESOURCE: Final = 2
_TOPIC = 1
_BROKER = 2
_CLUSTER = 3
_STATIC = 4
_DEFAULT = 5
_DELETE: Final = 1
_INHERITED: Final = {
    "retention.ms": ("log.retention.ms", str(7 * DAY_MS)),
    "retention.bytes": ("log.retention.bytes", "-1"),
    "local.retention.ms": ("log.local.retention.ms", "-2"),
    "cleanup.policy": ("log.cleanup.policy", "delete"),
    "min.insync.replicas": ("min.insync.replicas", "1"),
    "unclean.leader.election.enable": ("unclean.leader.election.enable", "false"),
    "segment.index.bytes": ("log.index.size.max.bytes", "10485760"),
    "max.message.bytes": ("message.max.bytes", "1048588"),
}
"""The broker config and the default of each topic config."""
_BROKER_DEFAULTS: Final = {
    **dict(_INHERITED.values()),
    "max.connections": "2147483647",
    "max.connections.per.ip": "2147483647",
    "max.connection.creation.rate": "2147483647",
    "advertised.listeners": "INTERNAL://a:9092,EXTERNAL://a:9093",
    "listeners": "INTERNAL://:9092,EXTERNAL://:9093",
    "ssl.keystore.location": "/etc/kafka/keystore",
}


class ConfigCluster(AdminCluster):
    """Three KRaft brokers, whose configs can be changed."""

    def __init__(self) -> None:
        super().__init__()
        self.versions[ApiKey.DESCRIBE_LOG_DIRS] = VersionRange(3, 3)
        self.versions[ApiKey.INCREMENTAL_ALTER_CONFIGS] = VersionRange(1, 1)
        self.dynamic: dict[str, dict[str, str]] = {name: {} for name in ("", *map(str, self.brokers))}
        """The dynamic configs of each broker, and the cluster-wide defaults under the empty name."""
        self.static: dict[int, dict[str, str]] = {broker: {} for broker in self.brokers}
        self.isr: dict[str, tuple[int, ...]] = {}
        self.record_bytes = 1000
        self.may_read_sizes = True
        self.hidden: set[str] = set()
        """The topics without the Describe permission."""
        self.silent_configs: set[int] = set()
        """The brokers that do not respond when their own configs are requested."""

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        if api == ApiKey.DESCRIBE_CONFIGS:
            return {"results": [self._resource(broker, one) for one in request.resources]}
        if api == ApiKey.INCREMENTAL_ALTER_CONFIGS:
            return {"responses": [self._alter(one) for one in request.resources]}
        if api == ApiKey.DESCRIBE_LOG_DIRS:
            return self._log_dirs()
        return await super().respond(broker, api, request, timeout_s)

    def _metadata(self, request: Any) -> Values:
        metadata = super()._metadata(request)
        return {**metadata, "topics": [one for one in metadata["topics"] if one["name"] not in self.hidden]}

    def _describe(self, name: str) -> Values:
        topic = super()._describe(name)
        if name not in self.isr:
            return topic
        return {**topic, "partitions": [{**row, "isr_nodes": self.isr[name]} for row in topic["partitions"]]}

    def _broker_values(self, broker: int, key: str) -> list[tuple[str, str, int]]:
        """Return a broker config's name, value and source on each level that has it, in order of precedence."""
        levels = (
            (self.dynamic[str(broker)], _BROKER),
            (self.dynamic[""], _CLUSTER),
            (self.static[broker], _STATIC),
            (_BROKER_DEFAULTS, _DEFAULT),
        )
        return [(key, values[key], source) for values, source in levels if key in values]

    def _resource(self, broker: int, resource: Any) -> Values:
        name = resource.resource_name
        if resource.resource_type == _TOPIC_RESOURCE:
            levels = {key: self._broker_values(broker, parent) for key, (parent, _) in _INHERITED.items()}
            levels["remote.storage.enable"] = [("remote.storage.enable", "false", _DEFAULT)]
            for key, value in self.configs[name].items():
                levels.setdefault(key, []).insert(0, (key, value, _TOPIC))
        elif not name:
            levels = {key: [(key, value, _CLUSTER)] for key, value in self.dynamic[""].items()}
        elif broker in self.silent_configs:
            raise NoResponseError(f"broker {broker} did not respond")
        else:
            keys = {*_BROKER_DEFAULTS, *self.dynamic[""], *self.dynamic[name]}
            levels = {key: self._broker_values(broker, key) for key in sorted(keys)}
        configs = [
            {
                "name": key,
                "value": values[0][1],
                "config_source": values[0][2],
                "synonyms": [dict(zip(("name", "value", "source"), one, strict=True)) for one in values],
            }
            for key, values in levels.items()
        ]
        return {"resource_type": resource.resource_type, "resource_name": name, "configs": configs}

    def _alter(self, resource: Any) -> Values:
        owners = self.configs if resource.resource_type == _TOPIC_RESOURCE else self.dynamic
        for config in resource.configs:
            if config.config_operation == _DELETE:
                owners[resource.resource_name].pop(config.name, None)
            else:
                owners[resource.resource_name][config.name] = config.value
        return {"resource_type": resource.resource_type, "resource_name": resource.resource_name}

    def _log_dirs(self) -> Values:
        if not self.may_read_sizes:
            return {"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED}
        topics = [
            {
                "name": name,
                "partitions": [
                    {"partition_index": index, "partition_size": log.high_watermark * self.record_bytes}
                    for index, log in enumerate(logs)
                ],
            }
            for name, logs in self.topics.items()
        ]
        return {"results": [{"log_dir": "/data", "topics": topics}]}
